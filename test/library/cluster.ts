/** Nodes with a user's own state machine on virtual time, in one process. */

import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import {
  LocalNetwork,
  type NodeOptions,
  type RaftNode,
  startNode,
} from '../../src/library/index.ts';

/** A state machine that sums numbers. It throws on the command 666 and the query 'nonsense'. */
export class Sum {
  total = 0;

  apply(amount: number): number {
    if (amount === 666) throw new RangeError('no such number');
    this.total += amount;
    return this.total;
  }

  query(query: 'sum' | 'nonsense'): number {
    if (query === 'nonsense') throw new RangeError('no such question');
    return this.total;
  }

  snapshot(): number {
    return this.total;
  }

  restore(total: number): void {
    this.total = total;
  }
}

export type SumNode = RaftNode<number, 'sum' | 'nonsense', number>;
export type SumOptions = NodeOptions<number, 'sum' | 'nonsense', number, number>;

export interface SumCluster {
  readonly clock: VirtualClock;
  readonly network: LocalNetwork;
  readonly nodes: SumNode[];
  readonly start: (id: string, overrides?: Partial<SumOptions>) => Promise<SumNode>;
}

export async function startSumCluster(
  overrides: Partial<SumOptions> = {},
  overridesOf: (id: string) => Partial<SumOptions> = () => ({}),
): Promise<SumCluster> {
  const clock = new VirtualClock();
  const network = new LocalNetwork({ delayMs: 1 });
  const names = ['a', 'b', 'c'];
  let seed = 1;
  const start: SumCluster['start'] = (id, more = {}) =>
    startNode({
      id,
      nodes: names,
      machine: () => new Sum(),
      storage: 'memory',
      network,
      clock,
      seed: seed++,
      ...overrides,
      ...overridesOf(id),
      ...more,
    });
  const nodes = await Promise.all(names.map((id) => start(id)));
  return { clock, network, nodes, start };
}

/** Advances virtual time until a promise settles. */
export async function advanceUntilSettled<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  promise.then(settle, settle);
  for (let step = 0; step < 3000 && !isSettled; step++) await clock.advance(10);
  if (!isSettled) throw new Error('the promise did not settle within 30 s of virtual time');
  return await promise;
}

export function leaderOf({ nodes }: Pick<SumCluster, 'nodes'>): SumNode {
  const leader = nodes.find((node) => node.status().role === 'leader');
  if (leader === undefined) throw new Error('no node is the leader');
  return leader;
}

/**
 * The lin-kv workload as in Maelstrom: reads, writes and compare-and-sets of small numbers. Each
 * group of clients uses one key at a time.
 *
 * A group has twice as many clients as there are nodes. One half reads, the other half writes and
 * compares-and-sets, and each half covers every node. After enough operations with an unknown
 * outcome, the group moves to a new key, so that the history of each key stays easy to check.
 */

import type { Body } from '../../../maelstrom/message.ts';
import type { Rng } from '../../model/rng.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import type { Protocol, Workload } from '../../model/workload/workload.ts';
import { checkHistory, describeResult } from '../checker/index.ts';
import { asCheckerHistory } from './checker-history.ts';
import { isInvalidOnlyByErrors, onlyErrorsNote } from './maelstrom-difference.ts';
import { strictProtocol } from './strict-protocol.ts';
import type {
  CheckContext,
  ClientEvent,
  WorkloadDefinition,
  WorkloadResult,
} from './workload-definition.ts';

/** A lin-kv operation. `value` is the new value for a write, `[from, to]` for a cas, and null for a read. */
export interface Operation extends ClientOperation {
  readonly f: 'read' | 'write' | 'cas';
  readonly key: number;
  readonly value: number | readonly [from: number, to: number] | null;
}

/** Values are from 0 to 4, so that a compare-and-set succeeds from time to time. */
const valueCount = 5;

/**
 * The number of client processes after which a key is retired. Each operation with an unknown outcome adds a process.
 */
const processesPerKey = 20;

interface Group {
  key: number;
  processes: number;
}

export class LinKvWorkload implements Workload<Operation> {
  readonly #rng: Rng;
  readonly #groupSize: number;
  readonly #groups: Group[];
  #nextKey = 0;

  /** @param concurrency the number of clients, a multiple of twice the number of nodes */
  constructor(nodeCount: number, concurrency: number, rng: Rng) {
    this.#rng = rng;
    this.#groupSize = 2 * nodeCount;
    this.#groups = Array.from({ length: concurrency / this.#groupSize }, () => this.#newGroup());
  }

  /** The next operation of one of the clients, numbered from 0. */
  next(client: number): Operation {
    const { key } = this.#groupOf(client);
    const isReader = client % this.#groupSize < this.#groupSize / 2;
    if (isReader) return { f: 'read', key, value: null };
    const randomValue = (): number => this.#rng.below(valueCount);
    // Two compare-and-sets for each write.
    return this.#rng.below(3) === 0
      ? { f: 'write', key, value: randomValue() }
      : { f: 'cas', key, value: [randomValue(), randomValue()] };
  }

  /**
   * Called when a client gets a new process ID after an indeterminate operation. After too many of these, its group
   * moves to a new key.
   */
  replaceProcess(client: number): void {
    const group = this.#groupOf(client);
    group.processes++;
    if (group.processes > Math.max(processesPerKey, 2 * this.#groupSize)) {
      Object.assign(group, this.#newGroup());
    }
  }

  #groupOf(client: number): Group {
    const group = this.#groups[Math.floor(client / this.#groupSize)];
    if (group === undefined) throw new Error(`no group for client ${client}`);
    return group;
  }

  #newGroup(): Group {
    return { key: this.#nextKey++, processes: this.#groupSize };
  }
}

export const linKvProtocol: Protocol<ClientOperation, Completion, Body> = strictProtocol({
  read: {
    toRequest: ({ key }) => ({ type: 'read', key }),
    reply: 'read_ok',
    result: 'value',
    isReadOnly: true,
  },
  write: { toRequest: ({ key, value }) => ({ type: 'write', key, value }), reply: 'write_ok' },
  cas: {
    toRequest({ key, value }) {
      const [from, to] = value as Operation['value'] & object;
      return { type: 'cas', key, from, to };
    },
    reply: 'cas_ok',
  },
});

function check(
  events: readonly ClientEvent[],
  { lineOf }: Pick<CheckContext, 'lineOf'>,
): WorkloadResult {
  if (events.length === 0) return { verdict: 'valid', reasons: [], figures: {} };
  const checked = checkHistory(asCheckerHistory(events, lineOf));
  const { verdict } = checked;
  const reasons = verdict === 'valid' ? [] : [describeResult(checked)];
  if (isInvalidOnlyByErrors(checked)) reasons.push(onlyErrorsNote);
  return { verdict, reasons, figures: {}, linearizability: checked };
}

export const linKv: WorkloadDefinition = {
  name: 'lin-kv',
  functions: ['read', 'write', 'cas'],
  concurrencyUnit: (nodeCount) => 2 * nodeCount,
  consistencyModels: ['linearizable'],
  claim: () => 'the history is linearizable',
  validWord: 'linearizable',
  reusesClients: true,
  create: ({ nodes, concurrency, rng }) => new LinKvWorkload(nodes.length, concurrency, rng),
  protocol: linKvProtocol,
  check,
};

/** Sends reads and writes, and checks that their history is linearizable. */

import { checkHistory, describeResult } from '../../../src/lab/check/checker/index.ts';
import { asCheckerHistory } from '../../../src/lab/check/workloads/checker-history.ts';
import type { ClientEvent } from '../../../src/lab/model/history/history.ts';
import type { Outcome } from '../../../src/library/index.ts';
import type { Audit } from './audit.ts';
import type { Action, Command, Result } from './machine.ts';
import type { SimulatedNode } from './server.ts';
import type { World } from './world.ts';

/** The cluster that a request is sent to. */
interface Target {
  readonly options: { readonly cluster: string };
  readonly audit: Audit;
  readonly version: number;
}

/** Keeps the history of each key short enough to check. */
const operationsPerKey = 30;

const eventTypes = { done: 'ok', refused: 'fail', unknown: 'info' } as const;

export class Clients {
  readonly #world: World;
  readonly #events: ClientEvent[] = [];
  #lastId = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get acknowledged(): number {
    return this.#events.filter(({ type }) => type === 'ok').length;
  }

  command(action: Action): Command {
    return { id: ++this.#lastId, ...action };
  }

  async send(
    f: 'read' | 'write',
    node: SimulatedNode,
    { options, audit, version }: Target,
  ): Promise<void> {
    const id = ++this.#lastId;
    // A restore may lose writes, so each cluster has its own keys.
    const key = `${options.cluster}/${Math.floor(id / operationsPerKey)}`;
    const record = (type: ClientEvent['type'], read: number | null): void => {
      const time = Math.round(this.#world.clock.now() * 1e6);
      this.#events.push({ time, process: id, type, f, key, value: f === 'write' ? id : read });
    };
    const minCount = audit.committedCount;
    record('invoke', null);
    audit.recordSent(id, version);
    const outcome: Outcome<Result> = await node.submit(
      f === 'read'
        ? { kind: 'query', query: key }
        : { kind: 'command', command: { kind: 'write', id, key, value: id } },
    );
    record(eventTypes[outcome.kind], outcome.kind === 'done' ? outcome.result.value : null);
    if (outcome.kind !== 'done') return;
    const { count } = outcome.result;
    this.#world.check(
      'linearizable',
      count >= minCount,
      `${node.id} responds from a state with ${count} applied commands, expected at least ${minCount}`,
    );
    if (f === 'write') audit.acknowledged.push({ id, index: outcome.index, count });
  }

  checkLinearizability(): void {
    if (this.#events.length === 0) return;
    const result = checkHistory(asCheckerHistory(this.#events));
    this.#world.check('linearizable', result.verdict === 'valid', describeResult(result));
  }
}

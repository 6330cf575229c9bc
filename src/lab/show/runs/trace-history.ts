/** Converts the operations of a trace to a history, for the statistics and the checker. */

import type { Json } from '../../../machine/json.ts';
import type { TraceEvent } from '../../../observe/trace/format.ts';
import type { ClientEvent } from '../../model/history/history.ts';

/** Builds a history of client operations from trace events, which must be passed in time order. */
export class TraceHistory {
  readonly #functions: readonly string[];
  readonly #nodeCount: number;
  readonly #concurrency: number;
  readonly #events: ClientEvent[] = [];
  readonly #open = new Map<number, { readonly client: string; readonly invocation: ClientEvent }>();
  /** The current process number of each client. */
  readonly #processes = new Map<string, number>();

  /**
   * @param nodes the cluster's nodes; the first `nodes.length` client IDs are used only for `init`
   * @param concurrency the number of clients
   * @param functions the operations to include
   */
  constructor(nodes: readonly string[], concurrency: number, functions: readonly string[]) {
    this.#functions = functions;
    this.#nodeCount = nodes.length;
    this.#concurrency = concurrency;
  }

  get events(): readonly ClientEvent[] {
    return this.#events;
  }

  record(event: TraceEvent): void {
    const time = Math.round(event.timeMs * 1e6);
    if (event.kind === 'invoke') {
      const { f, key, value, client, final } = event;
      if (!this.#functions.includes(f)) return;
      const process = this.#processes.getOrInsertComputed(client, () =>
        this.#firstProcessOf(client),
      );
      const phase = final === undefined ? {} : { final };
      const invocation = { time, process, type: 'invoke', f, key, value, ...phase } as ClientEvent;
      this.#open.set(event.operation, { client, invocation });
      this.#events.push(invocation);
    } else if (event.kind === 'complete') {
      const open = this.#open.get(event.operation);
      if (open === undefined) return;
      this.#open.delete(event.operation);
      const { process, f, key } = open.invocation;
      const { type } = event;
      const value = type === 'ok' ? (event.value as Json) : open.invocation.value;
      // After an operation with an unknown outcome, the client continues as another process.
      if (type === 'info') this.#processes.set(open.client, process + this.#concurrency);
      const phase = open.invocation.final === undefined ? {} : { final: open.invocation.final };
      const completion = { time, process, type, f, key, value, ...phase };
      this.#events.push(type === 'ok' ? completion : { ...completion, error: event.error as Json });
    }
  }

  #firstProcessOf(client: string): number {
    const number = Number(/[0-9]+$/.exec(client)?.[0] ?? 0);
    return Math.max(0, number - this.#nodeCount);
  }
}

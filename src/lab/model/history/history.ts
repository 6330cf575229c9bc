/** The history of a test run: client operations and fault events in time order, for the checker and the report. */

import type { Json } from '../../../machine/json.ts';
import type { FaultEvent } from '../faults/nemesis.ts';
import type { PartitionShape } from '../faults/partitions.ts';
import type { Target } from '../faults/targets.ts';
import type { ClientOperation, Completion } from '../workload/client-operation.ts';
import type { Recorder } from '../workload/load.ts';

export interface ClientEvent {
  /** Nanoseconds since the load began. */
  readonly time: number;
  readonly process: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  /** Null where the workload has no keys. */
  readonly key: Json;
  /** The value sent in the request or, in an `ok` event, the operation's result. */
  readonly value: Json;
  readonly error?: Json;
  /** Set if the operation was invoked after the faults ended and the recovery period passed. */
  readonly final?: true;
}

/** A fault in the form in which histories record it. */
export type FaultRecord =
  | {
      readonly f: 'start-partition';
      readonly value: {
        /** A `PartitionShape` or `leader`. Partitions chosen by another tool may have other shape names. */
        readonly shape: PartitionShape | (string & {});
        /** For each receiver, the senders whose messages it does not get. */
        readonly grudge: { readonly [node: string]: readonly string[] };
      };
    }
  | { readonly f: 'stop-partition'; readonly value: null }
  | {
      readonly f: 'kill' | 'pause';
      readonly value: {
        readonly target: Target | (string & {});
        readonly nodes: readonly string[];
      };
    }
  | { readonly f: 'start' | 'resume'; readonly value: { readonly nodes: readonly string[] } }
  | { readonly f: 'restarted'; readonly value: { readonly node: string; readonly ms: number } }
  | { readonly f: 'silenced'; readonly value: { readonly node: string; readonly why: string } };

export type NemesisEvent = FaultRecord & {
  readonly time: number;
  readonly process: 'nemesis';
  readonly type: 'info';
};

export type HistoryEvent = ClientEvent | NemesisEvent;

export class History implements Recorder<ClientOperation, Completion> {
  readonly #events: HistoryEvent[] = [];

  get events(): readonly HistoryEvent[] {
    return this.#events;
  }

  invoke(timeMs: number, process: number, operation: ClientOperation): void {
    const { f, key, value } = operation;
    const time = toNs(timeMs);
    this.#events.push({ time, process, type: 'invoke', f, key, value, ...phaseOf(operation) });
  }

  complete(
    timeMs: number,
    process: number,
    operation: ClientOperation,
    completion: Completion,
  ): void {
    const { f, key } = operation;
    const { type } = completion;
    const time = toNs(timeMs);
    const phase = phaseOf(operation);
    if (completion.type === 'ok') {
      const { value = operation.value } = completion;
      this.#events.push({ time, process, type, f, key, value, ...phase });
    } else {
      const { value } = operation;
      const { error } = completion;
      this.#events.push({ time, process, type, f, key, value, error, ...phase });
    }
  }

  fault(timeMs: number, event: FaultEvent): void {
    const time = toNs(timeMs);
    this.#events.push({ time, process: 'nemesis', type: 'info', ...recordOf(event) });
  }
}

function phaseOf({ final }: ClientOperation): { readonly final?: true } {
  return final === undefined ? {} : { final };
}

/** Returns the nodes whose output the harness ignored because they had sent a message to a closed client. */
export function silencedIn(
  events: readonly HistoryEvent[],
): readonly { readonly node: string; readonly why: string }[] {
  return events.flatMap((event) =>
    event.process === 'nemesis' && event.f === 'silenced' ? [event.value] : [],
  );
}

function recordOf(event: FaultEvent): FaultRecord {
  switch (event.f) {
    case 'start-partition': {
      const { f, shape } = event;
      const grudge = Array.from(event.grudge, ([node, ignored]) => [node, [...ignored]] as const);
      return { f, value: { shape, grudge: Object.fromEntries(grudge) } };
    }
    case 'stop-partition':
      return { f: event.f, value: null };
    case 'kill':
    case 'pause':
      return { f: event.f, value: { target: event.target, nodes: event.nodes } };
    case 'start':
    case 'resume':
      return { f: event.f, value: { nodes: event.nodes } };
    case 'restarted': {
      const { f, node, tookMs } = event;
      return { f, value: { node, ms: Math.round(tookMs * 1000) / 1000 } };
    }
    case 'silenced':
      return { f: event.f, value: { node: event.node, why: event.why } };
  }
}

function toNs(timeMs: number): number {
  return Math.round(timeMs * 1e6);
}

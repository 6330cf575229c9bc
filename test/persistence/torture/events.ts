/** The events that the writer process prints, one per line, as it writes to a log store. */

import type {
  ExpectedWrites,
  PendingWrite,
} from '../../../src/persistence/conformance/expected-writes.ts';
import type { StoredState, StoreWrite } from '../../../src/persistence/log-store.ts';
import type { SnapshotMeta } from '../../../src/raft/index.ts';

export type StoreEvent =
  | { readonly kind: 'loaded'; readonly state: StoredState<string> }
  | { readonly kind: 'write'; readonly id: number; readonly write: StoreWrite<string> }
  | {
      readonly kind: 'save';
      readonly id: number;
      readonly meta: SnapshotMeta;
      readonly data: Uint8Array;
    }
  | { readonly kind: 'reported'; readonly id: number; readonly failure: string | null };

export function encodeEvent(event: StoreEvent): string {
  return JSON.stringify(event, function (key, value) {
    // `toJSON` has already converted a Buffer, so inspect the original value.
    const original: unknown = this[key];
    if (!(original instanceof Uint8Array)) return value;
    return { base64: Buffer.from(original).toString('base64') };
  });
}

export function decodeEvent(line: string): StoreEvent {
  return JSON.parse(line, (_, value) =>
    typeof value?.base64 === 'string' ? new Uint8Array(Buffer.from(value.base64, 'base64')) : value,
  );
}

export interface RunSummary {
  /** The first contract violation of the process. */
  readonly fault: string | null;
  /** Why a write failed, if one did. */
  readonly failure: string | null;
  readonly acknowledgements: number;
}

/** Replays the writer process's output into `expected`, to determine what the store must contain. */
export function recordEvents(expected: ExpectedWrites, lines: readonly string[]): RunSummary {
  const writes = new Map<number, PendingWrite>();
  const saves = new Map<number, ReturnType<ExpectedWrites['submitSnapshot']>>();
  let fault: string | null = null;
  let failure: string | null = null;
  let acknowledgements = 0;
  for (const event of lines.map(decodeEvent)) {
    if (event.kind === 'loaded') fault ??= expected.checkLoaded(event.state);
    else if (event.kind === 'write') writes.set(event.id, expected.submit(event.write));
    else if (event.kind === 'save') {
      saves.set(event.id, expected.submitSnapshot(event.meta, event.data));
    } else {
      const write = writes.get(event.id);
      const saved = saves.get(event.id);
      if (event.failure !== null) {
        if (write !== undefined) failure ??= event.failure;
        continue;
      }
      acknowledgements++;
      if (write !== undefined) {
        if (failure !== null) fault ??= `write ${event.id} was reported durable after a failure`;
        if (!expected.acknowledge(write)) fault ??= `write ${event.id} was reported out of order`;
      } else if (saved !== undefined) expected.acknowledgeSnapshot(saved);
    }
  }
  return { fault, failure, acknowledgements };
}

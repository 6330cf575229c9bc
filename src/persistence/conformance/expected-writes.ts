/** Tracks submitted and acknowledged writes, to determine which states a log store may return after a restart. */

import type { StoredState, StoreWrite } from '../log-store.ts';
import { partsOf, StoredContents } from '../stored-contents.ts';
import { loadMismatch, type Snapshot } from './load-mismatch.ts';

/** A write that was submitted to the store but not yet acknowledged. */
export interface PendingWrite {
  readonly parts: readonly StoreWrite<string>[];
}

export class ExpectedWrites {
  /** The state after all acknowledged writes, which the log store must still contain after a restart. */
  #acknowledged = new StoredContents<string>();
  /** The unacknowledged writes, oldest first. */
  #pending: PendingWrite[] = [];
  readonly #saving = new Set<Snapshot>();

  get acknowledged(): StoredContents<string> {
    return this.#acknowledged;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0 || this.#saving.size > 0;
  }

  submit(write: StoreWrite<string>): PendingWrite {
    const { snapshotChunk: chunk } = write;
    // Copy the chunk, so that a faulty store cannot alter the expected data by modifying its input.
    const snapshotChunk = chunk && { ...chunk, data: chunk.data.slice() };
    const pending = { parts: partsOf({ ...write, snapshotChunk }) };
    this.#pending.push(pending);
    return pending;
  }

  /** Records that a write was acknowledged. Returns false if an earlier write is still unacknowledged. */
  acknowledge(pending: PendingWrite): boolean {
    const isNext = this.#pending[0] === pending;
    this.#pending = this.#pending.filter((other) => other !== pending);
    for (const part of pending.parts) this.#acknowledged.write(part);
    return isNext;
  }

  submitSnapshot(meta: Snapshot['meta'], data: Uint8Array): Snapshot {
    const snapshot = { meta, data: data.slice() };
    this.#saving.add(snapshot);
    return snapshot;
  }

  acknowledgeSnapshot(snapshot: Snapshot): void {
    this.#saving.delete(snapshot);
    this.#acknowledged.saveSnapshot(snapshot.meta, snapshot.data);
  }

  /**
   * Checks a loaded state: it must contain all acknowledged writes, and may contain a prefix of the unacknowledged
   * ones. A valid state counts as acknowledged from then on. Returns a description of the mismatch, or null.
   */
  checkLoaded(state: StoredState<string>): string | null {
    let firstMismatch: string | null = null;
    for (const candidate of this.#candidates()) {
      candidate.restart();
      const problem = loadMismatch(candidate, state);
      if (problem === null) {
        this.#acknowledged = candidate;
        this.#pending = [];
        this.#saving.clear();
        return null;
      }
      firstMismatch ??= problem;
    }
    const prefix = 'no prefix of the unacknowledged writes matches; ';
    return this.hasPending ? prefix + firstMismatch : firstMismatch;
  }

  /** Yields the acknowledged state, extended by each prefix of the unacknowledged writes. */
  *#candidates(): Generator<StoredContents<string>> {
    const parts = this.#pending.flatMap((pending) => pending.parts);
    for (const saved of subsets([...this.#saving])) {
      const candidate = this.#acknowledged.copy();
      for (const { meta, data } of saved) candidate.saveSnapshot(meta, data);
      yield candidate.copy();
      for (const part of parts) {
        candidate.write(part);
        yield candidate.copy();
      }
    }
  }
}

function subsets<Item>(items: readonly Item[]): Item[][] {
  const [first, ...rest] = items;
  if (first === undefined) return [[]];
  return subsets(rest).flatMap((subset) => [subset, [first, ...subset]]);
}

/**
 * A disk that can be slow, fail, and lose pending writes.
 *
 * A write consists of parts, in the order that the storage contract defines: term and vote, a snapshot chunk, the
 * truncation, then each entry. After a crash, any prefix of the pending parts may be on disk. The chunks of an
 * incomplete snapshot are useless after a crash.
 */

import type { StoreWrite } from '../../../persistence/log-store.ts';
import { partsOf } from '../../../persistence/stored-contents.ts';
import type { Entry, HardState } from '../../../raft/index.ts';
import { type DiskWork, DrivenDisk, type StoredSnapshot } from './driver.ts';
import type { Command } from './notation.ts';
import { ensure } from './script-error.ts';

export type DiskMode = 'instant' | 'slow' | 'failing' | 'slowSnapshots';

export const diskModes: readonly DiskMode[] = ['instant', 'slow', 'failing', 'slowSnapshots'];

export class Disk extends DrivenDisk<Command> {
  mode: DiskMode = 'instant';
  readonly #onDurable: (part: StoreWrite<Command>) => void;

  /** @param onDurable called for each part of a write that is on disk */
  constructor(
    hardState: HardState,
    entries: readonly Entry<Command>[],
    snapshot: StoredSnapshot | null,
    onDurable: (part: StoreWrite<Command>) => void,
  ) {
    super();
    this.#onDurable = onDurable;
    this.hardState = hardState;
    this.entries = [...entries];
    this.snapshot = snapshot;
  }

  /** Whether a new disk operation of this kind completes immediately in the current mode. */
  isInstant(work: DiskWork): boolean {
    if (work !== 'persist') return this.mode === 'instant' || this.mode === 'failing';
    return (this.mode === 'instant' || this.mode === 'slowSnapshots') && this.pending.length === 0;
  }

  override write(write: StoreWrite<Command>): void {
    for (const part of partsOf(write)) this.#writePart(part);
  }

  /** Discards the pending writes, except for their first `kept` parts, such as the hard state or single entries. */
  crash(kept: number): void {
    const parts = this.pending.splice(0).flatMap((write) => partsOf(write));
    ensure(
      kept <= parts.length,
      `cannot keep ${kept} parts: the pending writes have only ${parts.length} parts`,
    );
    for (const part of parts.slice(0, kept)) this.#writePart(part);
    this.restart();
  }

  #writePart(part: StoreWrite<Command>): void {
    const { snapshotChunk, entries } = part;
    if (snapshotChunk !== null && snapshotChunk.offset > 0) {
      const isNext = this.receivedBytes === snapshotChunk.offset;
      ensure(isNext, 'the core writes snapshot chunks out of order');
    }
    for (const { index } of entries) {
      const next = this.lastIndex + 1;
      ensure(index === next, `the core writes entry ${index}, but the next log index is ${next}`);
    }
    super.write(part);
    this.#onDurable(part);
  }
}

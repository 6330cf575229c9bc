/**
 * Models a node's disk. The specification keeps one model for the durable state, and one that includes pending writes.
 */

import type { History } from './history.ts';
import type { Log } from './log.ts';
import type { WriteView } from './step-view.ts';
import type { ChunkView, SnapshotView } from './view.ts';

/** A partly received snapshot: the next expected offset, and the term of the leader that is sending it. */
interface PartialSnapshot {
  readonly snapshot: SnapshotView;
  readonly nextOffset: number;
  /** The term of the leader that sent the chunks. */
  readonly sourceTerm: number;
}

export class Disk {
  term: number;
  votedFor: string | null;
  snapshot: SnapshotView | null;
  readonly log: Log;
  partialSnapshot: PartialSnapshot | null = null;
  /** The term of the leader that sent the next snapshot chunk to be written. */
  sourceTerm = 0;
  /** The index up to which the on-disk and in-memory logs are known to match. Caches the result of `agreesUpTo`. */
  #matchIndex = 0;

  constructor(term: number, votedFor: string | null, snapshot: SnapshotView | null, log: Log) {
    this.term = term;
    this.votedFor = votedFor;
    this.snapshot = snapshot;
    this.log = log;
  }

  copy(): Disk {
    return new Disk(this.term, this.votedFor, this.snapshot, this.log.copy());
  }

  /** Whether the persisted term and vote prevent a different vote in `term` after a restart. */
  remembersVote(term: number, votedFor: string): boolean {
    return this.term > term || (this.term === term && this.votedFor === votedFor);
  }

  /** Returns the index up to which the on-disk log matches the in-memory log. */
  agreesUpTo(memory: Log, history: History): number {
    if (this.#matchIndex < this.log.baseIndex) this.#matchIndex = this.log.baseIndex;
    const end = Math.min(this.log.lastIndex, memory.lastIndex);
    while (this.#matchIndex < end) {
      const next = this.#matchIndex + 1;
      const expectedTerm =
        next <= memory.baseIndex ? history.committedTerm(next) : memory.termAt(next);
      if (this.log.termAt(next) !== expectedTerm) break;
      this.#matchIndex = next;
    }
    return Math.min(this.#matchIndex, memory.lastIndex);
  }

  /** Makes `agreesUpTo` compare the entries after `index` again, because the log has changed there. */
  invalidateAfter(index: number): void {
    this.#matchIndex = Math.min(this.#matchIndex, index);
  }

  /** Applies a complete write. */
  write(write: WriteView): void {
    const { hardState, snapshotChunk, truncateFrom, entries } = write;
    if (hardState !== null) this.setHardState(hardState);
    if (snapshotChunk !== null) this.storeChunk(snapshotChunk);
    if (truncateFrom !== null) this.truncate(truncateFrom);
    for (const entry of entries) this.log.push(entry);
  }

  setHardState({ currentTerm, votedFor }: NonNullable<WriteView['hardState']>): void {
    this.term = currentTerm;
    this.votedFor = votedFor;
  }

  truncate(from: number): void {
    this.log.truncateAfter(from - 1);
    this.invalidateAfter(from - 1);
  }

  storeChunk(chunk: ChunkView): void {
    const { snapshot, offset, data, isLast } = chunk;
    const { sourceTerm } = this;
    this.partialSnapshot = isLast
      ? null
      : { snapshot, nextOffset: offset + data.length, sourceTerm };
    if (!isLast) return;
    this.snapshot = snapshot;
    this.log.replace(snapshot.index, snapshot.term);
    this.#matchIndex = snapshot.index;
  }
}

/** Splits a disk write into its atomic steps. A crash may happen between any two of them. */
export function partsOf(write: WriteView): ((disk: Disk) => void)[] {
  const { hardState, snapshotChunk, truncateFrom, entries } = write;
  const parts: ((disk: Disk) => void)[] = [];
  if (hardState !== null) parts.push((disk) => disk.setHardState(hardState));
  if (snapshotChunk !== null) parts.push((disk) => disk.storeChunk(snapshotChunk));
  if (truncateFrom !== null) parts.push((disk) => disk.truncate(truncateFrom));
  for (const entry of entries) parts.push((disk) => disk.log.push(entry));
  return parts;
}

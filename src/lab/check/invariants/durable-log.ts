/**
 * Tracks the safety-relevant state on a node's disk: the current term, the vote, and each log entry's term. It is built
 * from the writes that reach the disk, independently of the storage implementation and of the specification's
 * model of a disk, so that it can cross-check both.
 */

import type { StoreWrite } from '../../../persistence/log-store.ts';

export class DurableLog {
  currentTerm = 0;
  votedFor: string | null = null;
  #baseIndex = 0;
  #terms: number[] = [];

  get lastIndex(): number {
    return this.#baseIndex + this.#terms.length;
  }

  /**
   * Whether the disk has the entry with this index and term. Entries in a snapshot are committed,
   * so they count.
   */
  holds(index: number, term: number): boolean {
    return index <= this.#baseIndex || this.#terms[index - this.#baseIndex - 1] === term;
  }

  copy(): DurableLog {
    const copy = new DurableLog();
    copy.currentTerm = this.currentTerm;
    copy.votedFor = this.votedFor;
    copy.#baseIndex = this.#baseIndex;
    copy.#terms = [...this.#terms];
    return copy;
  }

  applyWrite({ hardState, snapshotChunk, truncateFrom, entries }: StoreWrite<unknown>): void {
    if (hardState !== null) {
      this.currentTerm = hardState.currentTerm;
      this.votedFor = hardState.votedFor;
    }
    if (snapshotChunk?.isLast) {
      this.#baseIndex = snapshotChunk.snapshot.index;
      this.#terms = [];
    }
    if (truncateFrom !== null) {
      this.#terms.length = Math.min(this.#terms.length, truncateFrom - this.#baseIndex - 1);
    }
    for (const { term } of entries) this.#terms.push(term);
  }
}

/** The specification's model of a Raft log, used for both a node's memory and its disk. (Paper 5.3) */

import type { EntryView, NodeView } from './view.ts';

export class Log {
  /** The index of the last compacted entry. Entries up to here are committed, and no longer stored. */
  baseIndex: number;
  baseTerm: number;
  readonly #entries: EntryView[];

  constructor(baseIndex = 0, baseTerm = 0, entries: readonly EntryView[] = []) {
    this.baseIndex = baseIndex;
    this.baseTerm = baseTerm;
    this.#entries = [...entries];
  }

  static of({ baseIndex, baseTerm, entries }: NodeView['log']): Log {
    return new Log(baseIndex, baseTerm, entries);
  }

  get lastIndex(): number {
    return this.baseIndex + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.baseTerm;
  }

  entryAt(index: number): EntryView | null {
    if (index <= this.baseIndex || index > this.lastIndex) return null;
    return this.#entries[index - this.baseIndex - 1] ?? null;
  }

  /** Returns the term of the entry at `index`, or null if that index is compacted or beyond the end of the log. */
  termAt(index: number): number | null {
    if (index === this.baseIndex) return this.baseTerm;
    return this.entryAt(index)?.term ?? null;
  }

  push(entry: EntryView): void {
    this.#entries.push(entry);
  }

  /** Deletes everything after `index`. */
  truncateAfter(index: number): void {
    this.#entries.length = Math.max(0, Math.min(this.#entries.length, index - this.baseIndex));
  }

  /** Drops everything up to and including `index`. */
  compactUpTo(index: number): void {
    const last = Math.min(index, this.lastIndex);
    const term = this.termAt(last);
    if (last <= this.baseIndex || term === null) return;
    this.#entries.splice(0, last - this.baseIndex);
    this.baseIndex = last;
    this.baseTerm = term;
  }

  /** Discards all entries, and restarts the log after a snapshot with the given last index and term. */
  replace(index: number, term: number): void {
    this.#entries.length = 0;
    this.baseIndex = index;
    this.baseTerm = term;
  }

  copy(): Log {
    return new Log(this.baseIndex, this.baseTerm, this.#entries);
  }
}

/** Whether a log that ends at `end` is at least as up-to-date as `log`. (5.4.1) */
export function isAtLeastAsUpToDate(
  end: { readonly lastLogIndex: number; readonly lastLogTerm: number },
  log: Log,
): boolean {
  if (end.lastLogTerm > log.lastTerm) return true;
  return end.lastLogTerm === log.lastTerm && end.lastLogIndex >= log.lastIndex;
}

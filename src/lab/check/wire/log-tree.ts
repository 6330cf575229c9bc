/**
 * Reconstructs logs from `AppendEntries` requests. By the Log Matching Property, the index and term of an entry determine
 * all entries before it. So all logs are paths in one tree, and it is enough to know where each term branches off.
 */

import type { TermRun } from '../../../observe/samples/sample.ts';
import type { AppendEntries, LogPosition } from './message-accessors.ts';

/** The end of an empty log. */
export const root: LogPosition = { index: 0, term: 0 };

/** The maximum number of runs (ranges of entries with one term) in a reconstructed log. Older runs are omitted. */
const maxRuns = 8;

export class LogTree {
  /** Maps each term to the log position that precedes its first entry. */
  readonly #parents = new Map<number, LogPosition>();

  add({ prevLogIndex, prevLogTerm, entries }: AppendEntries): void {
    let previous: LogPosition = { index: prevLogIndex, term: prevLogTerm };
    for (const { term } of entries) {
      if (term > previous.term && !this.#parents.has(term)) this.#parents.set(term, previous);
      previous = { index: previous.index + 1, term };
    }
  }

  /**
   * Returns the index range of each recent term in the log that ends at `last`, as far as the observed messages reveal
   * it.
   */
  runsOf(last: LogPosition): TermRun[] {
    const runs: TermRun[] = [];
    let end: LogPosition | null = last;
    while (end !== null && end.index > 0 && runs.length < maxRuns) {
      const parent = this.#parentOf(end);
      runs.unshift([end.term, parent === null ? end.index : parent.index + 1, end.index]);
      end = parent;
    }
    return runs;
  }

  /** The last index at which two logs agree, or null if that is unknown. */
  commonIndex(first: LogPosition, second: LogPosition): number | null {
    let a: LogPosition | null = first;
    let b: LogPosition | null = second;
    while (a !== null && b !== null) {
      if (a.term === b.term) return Math.min(a.index, b.index);
      if (a.term > b.term) a = this.#parentOf(a);
      else b = this.#parentOf(b);
    }
    return null;
  }

  #parentOf({ index, term }: LogPosition): LogPosition | null {
    const parent = this.#parents.get(term);
    return parent !== undefined && parent.index < index ? parent : null;
  }
}

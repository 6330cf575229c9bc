/** Identifies entries by their content, and describes the logs of nodes. */

import type { Entry, Membership } from '../../../raft/index.ts';
import { canonicalize } from './canonical.ts';

/** The term and the content of the entry. */
export type EntryKey = readonly [term: number, payload: number | 'noop' | Membership];

export function entryKey(entry: Entry<unknown>): EntryKey {
  switch (entry.kind) {
    case 'command':
      return [entry.term, entry.command as number];
    case 'noop':
      return [entry.term, 'noop'];
    case 'membership':
      return [entry.term, canonicalize(entry.membership, null) as Membership];
  }
}

/** A log prepared for comparison: `keys[i]` and its JSON, `encodedKeys[i]`, describe the entry at base + 1 + i. */
export interface LogSummary {
  readonly base: number;
  readonly codes: readonly string[];
  readonly keys: readonly EntryKey[];
}

export function summarizeLog(base: number, entries: readonly Entry<unknown>[]): LogSummary {
  const keys = entries.map(entryKey);
  return { base, keys, codes: keys.map((key) => JSON.stringify(key)) };
}

export function lastIndexOf(log: LogSummary): number {
  return log.base + log.codes.length;
}

/** The JSON of the entry at an index, or null if the index is compacted or beyond the end of the log. */
export function encodedEntryAt(log: LogSummary, index: number): string | null {
  return log.codes[index - log.base - 1] ?? null;
}

/** The first index up to `last` at which the logs have different entries; or null. */
export function firstDifference(x: LogSummary, y: LogSummary, last: number): number | null {
  const end = Math.min(last, lastIndexOf(x), lastIndexOf(y));
  for (let index = Math.max(x.base, y.base) + 1; index <= end; index++) {
    if (encodedEntryAt(x, index) !== encodedEntryAt(y, index)) return index;
  }
  return null;
}

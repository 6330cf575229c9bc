/** Compares the state that a store has loaded with the expected state. */

import type { Entry, SnapshotMeta } from '../../raft/index.ts';
import type { StoredState } from '../log-store.ts';
import type { StoredContents } from '../stored-contents.ts';
import { firstDifference, formatEntry, formatMeta, formatValue } from './format.ts';

export interface Snapshot {
  readonly meta: SnapshotMeta;
  readonly data: Uint8Array;
}

/**
 * Describes how the loaded state differs from the expected one, or returns null. The expected state
 * is not compacted, so a store may or may not have entries that a snapshot covers.
 */
export function loadMismatch(
  expected: StoredContents<string>,
  { hardState, snapshot, entries }: StoredState<string>,
): string | null {
  return (
    describeDifference('term and vote', formatValue(expected.hardState), formatValue(hardState)) ??
    snapshotMismatch(expected.snapshot, snapshot) ??
    gapMismatch(entries) ??
    entriesMismatch(expected, entries)
  );
}

function snapshotMismatch(expected: Snapshot | null, found: Snapshot | null): string | null {
  const mismatch = describeDifference(
    'the snapshot',
    formatMeta(expected?.meta),
    formatMeta(found?.meta),
  );
  if (mismatch !== null || expected === null || found === null) return mismatch;
  const difference = firstDifference(expected.data, found.data);
  return difference === null ? null : `the contents of the snapshot: ${difference}`;
}

function entriesMismatch(
  { snapshot, entries }: StoredContents<string>,
  found: readonly Entry<string>[],
): string | null {
  const coveredIndex = snapshot?.meta.index ?? 0;
  const isAfterSnapshot = ({ index }: Entry<string>): boolean => index > coveredIndex;
  const expected = entries.filter(isAfterSnapshot);
  const beyond = found.filter(isAfterSnapshot);
  const length = Math.max(expected.length, beyond.length);
  for (let position = 0; position < length; position++) {
    const where = `entry ${expected[position]?.index ?? beyond[position]?.index}`;
    const mismatch = describeDifference(
      where,
      formatEntry(expected[position]),
      formatEntry(beyond[position]),
    );
    if (mismatch !== null) return mismatch;
  }
  const written = new Map(entries.map((entry) => [entry.index, entry]));
  for (const entry of found.slice(0, found.length - beyond.length)) {
    const where = `entry ${entry.index}, which the snapshot covers,`;
    const mismatch = describeDifference(
      where,
      formatEntry(written.get(entry.index)),
      formatEntry(entry),
    );
    if (mismatch !== null) return mismatch;
  }
  return null;
}

function describeDifference(what: string, expected: string, found: string): string | null {
  if (expected === found) return null;
  return `${what}: expected ${abbreviate(expected)}, found ${abbreviate(found)}`;
}

/** Shortens a long string for an error message. */
function abbreviate(text: string): string {
  return text.length <= 400 ? text : `${text.slice(0, 400)}… (${text.length} characters)`;
}

function gapMismatch(entries: readonly Entry<string>[]): string | null {
  const first = entries[0]?.index ?? 0;
  const position = entries.findIndex(({ index }, at) => index !== first + at);
  if (position === -1) return null;
  return describeDifference(
    'entry indices must be consecutive',
    `${first + position}`,
    `${entries[position]?.index}`,
  );
}

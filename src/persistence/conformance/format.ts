/** Formats entries and snapshots for comparison and error messages. Equal strings mean equal values. */

import type { Entry, Membership, SnapshotMeta } from '../../raft/index.ts';

/** The value as JSON, with its keys in alphabetical order. */
export function formatValue(value: object): string {
  return JSON.stringify(value, Object.keys(value).sort());
}

function formatMembership({ voters, outgoing, learners }: Membership): string {
  return JSON.stringify({ voters: [...voters], outgoing: [...outgoing], learners: [...learners] });
}

export function formatEntry(entry: Entry<string> | undefined): string {
  if (entry === undefined) return 'none';
  const head = `${entry.kind} ${entry.index} of term ${entry.term}, ${entry.bytes} bytes`;
  if (entry.kind === 'noop') return head;
  const content =
    entry.kind === 'command' ? JSON.stringify(entry.command) : formatMembership(entry.membership);
  return `${head}: ${content}`;
}

export function formatMeta(meta: SnapshotMeta | undefined): string {
  if (meta === undefined) return 'none';
  const { index, term, membership } = meta;
  const members = `${formatMembership(membership.membership)} of ${membership.index}`;
  return `a snapshot that ends at ${index} of term ${term} with ${members}`;
}

/** Describes where two byte arrays begin to differ, or returns null. */
export function firstDifference(expected: Uint8Array, found: Uint8Array): string | null {
  if (Buffer.compare(expected, found) === 0) return null;
  if (expected.length !== found.length) {
    return `expected ${expected.length} bytes, found ${found.length}`;
  }
  const at = expected.findIndex((byte, position) => byte !== found[position]);
  return `expected ${expected[at]} at ${at}, found ${found[at]}`;
}

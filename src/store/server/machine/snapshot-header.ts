/** The header of the state machine's snapshot: a length in four bytes, followed by that much JSON. */

import type { AccessState } from '../../mvcc/access.ts';
import type { PendingRestore } from './restored-revision.ts';
import { type Publication, Roster, type RosterState } from './roster.ts';

export interface SnapshotHeader {
  readonly roster: RosterState;
  readonly access?: AccessState;
  /** The database size, including key history. Missing in snapshots stored by 0.3.0 or older: see `Sizes.measure`. */
  readonly databaseBytes?: number | undefined;
  /** Present only until the first start of a restored cluster. */
  readonly pendingRestore?: PendingRestore | undefined;
}

export function encodeSnapshotHeader(header: SnapshotHeader): Buffer {
  const json = Buffer.from(JSON.stringify(header));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(json.length);
  return Buffer.concat([length, json]);
}

/** Returns the header and the bytes after it, or null if the header is not complete yet. */
export function decodeSnapshotHeader(
  bytes: Buffer,
): readonly [SnapshotHeader, rest: Buffer] | null {
  if (bytes.length < 4) return null;
  const end = 4 + bytes.readUInt32BE();
  if (bytes.length < end) return null;
  const found: SnapshotHeader | Publication[] = JSON.parse(bytes.toString('utf8', 4, end));
  if (!Array.isArray(found)) return [found, bytes.subarray(end)];
  // In the oldest stored snapshots, the header is only an array of member names and URLs.
  const roster = new Roster();
  for (const member of found) roster.publish(member);
  return [{ roster: roster.save() }, bytes.subarray(end)];
}

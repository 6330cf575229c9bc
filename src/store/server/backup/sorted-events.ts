/**
 * The records in which a restore sorts a backup's events by key. The sort is stable, so the events of a key stay in the
 * order in which they happened.
 *
 * A record's value is a header of four doubles, which `fields` lists. For a put, the version follows, encoded as the
 * engine stores it.
 */

import type { BackupEvent } from '../../mvcc/backup.ts';
import type { Steps } from '../../mvcc/steps.ts';
import { withValue } from '../../mvcc/values.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';
import { newestFormat } from '../state/records.ts';
import type { ExternalSort, SortRecord } from './external-sort.ts';
import type { ReadEvent } from './read-backup.ts';

export interface SortedEvent extends BackupEvent {
  /** The event's position among those of its revision. */
  readonly position: number;
  /** The encoded version of a put. */
  readonly version: Buffer;
  readonly record: SortRecord;
}

/** The header's fields. The first two are the *location* of the event's key-value pair in the backup file. */
const fields = { offset: 0, length: 8, revision: 16, position: 24, end: 32 } as const;

const header = Buffer.alloc(fields.end);

export function addEvent(sort: ExternalSort, event: ReadEvent, position: number): Steps<void> {
  const { key, revision, isDeletion, kv, entry } = event;
  header.writeDoubleLE(entry.offset, fields.offset);
  header.writeDoubleLE(entry.value.length, fields.length);
  header.writeDoubleLE(revision, fields.revision);
  header.writeDoubleLE(position, fields.position);
  if (isDeletion) return sort.add(key, header);
  const { length } = kv.value;
  const version = length < defaultThresholds.apartBytes ? kv : withValue(kv, length);
  return sort.add(key, header, newestFormat.encode(version));
}

export function parseEvent(record: SortRecord): SortedEvent {
  const { key, bytes, start, end } = record;
  const revision = bytes.readDoubleLE(start + fields.revision);
  const position = bytes.readDoubleLE(start + fields.position);
  const version = bytes.subarray(start + fields.end, end);
  return { key, revision, isDeletion: version.length === 0, position, version, record };
}

export const locationOf = ({ record: { bytes, start } }: SortedEvent): Buffer =>
  bytes.subarray(start, start + fields.revision);

export const parseLocation = (location: Buffer): { offset: number; length: number } => ({
  offset: location.readDoubleLE(fields.offset),
  length: location.readDoubleLE(fields.length),
});

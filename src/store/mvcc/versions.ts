/**
 * A keyspace keeps the versions of its keys in four sorted maps:
 *
 * - `live` has the newest version of each key that exists.
 * - `old` has the replaced versions, by key and revision, until they are compacted. A deletion leaves a tombstone with
 *   version 0.
 * - `changes` has the changes of each revision, so that garbage collection finds the versions to delete.
 * - `values` has the large values of `live` and `old`, by revision and key: see values.ts.
 */

import type { Thresholds } from '../tuning/thresholds.ts';
import type { KeyRange, OrderedMap, Releasable, View } from './ordered-map.ts';
import type { Bytes, KeyValue } from './requests.ts';

/** A stored version of a key. If its value is stored separately in `values`, `value` is that value's length. */
export interface Version extends Omit<KeyValue, 'value'> {
  readonly value: string | number;
}

export interface ChangeRecord {
  readonly key: string;
  /** The revision of the version that this change has replaced; 0 for none. */
  readonly replaced: number;
  readonly isDeletion: boolean;
  /** The replaced key-value pair, if it was put by the same transaction. Reads never see that pair, but watches do. */
  readonly hidden?: KeyValue | undefined;
}

export interface Versions {
  readonly live: OrderedMap<Version>;
  readonly old: OrderedMap<Version>;
  readonly changes: OrderedMap<ChangeRecord>;
  readonly values: OrderedMap<Bytes>;
  /** Whether these maps are obsolete because a Raft snapshot was installed. Obsolete maps ignore writes. */
  readonly hasEnded?: boolean;
  /** Returns the keys that were attached to a lease when the storage was opened. */
  leasedKeys?(): Iterable<readonly [key: string, lease: bigint]>;
  /** Called when a key's lease changes. 0 means no lease. */
  noteLease?(key: string, before: bigint, after: bigint): void;
  /** Returns a snapshot of the maps. */
  view(): Views & Releasable;
}

export interface Views {
  readonly live: View<Version>;
  readonly old: View<Version>;
  readonly changes: View<ChangeRecord>;
  readonly values: View<Bytes>;
}

export interface VersionsView extends Omit<Views, 'changes'> {
  /** The thresholds limit the size of each step. */
  readonly thresholds: Thresholds;
  /** Called when a read has loaded one batch of entries and needs another, which marks it as a long read. */
  readonly onLong?: () => void;
}

/** Encodes a number as eight big-endian bytes, so that byte order matches numeric order. */
export function sortable(number: number): string {
  const high = Math.floor(number / 0x1_0000_0000);
  const low = number >>> 0;
  return String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 255,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255,
  );
}

/** Escapes a key and appends a terminator, so that keys keep their sort order when a suffix is added. */
export function delimited(key: string): string {
  return `${key.includes('\0') ? key.replaceAll('\0', '\0\xff') : key}\0\0`;
}

/** Decodes a key written by `delimited`, beginning at `start`. Returns the key and the offset after it. */
export function delimitedKeyIn(text: string, start: number): readonly [key: string, end: number] {
  const end = text.indexOf(delimited(''), start);
  const key = text.slice(start, end);
  return [key.includes('\0') ? key.replaceAll('\0\xff', '\0') : key, end + 2];
}

/** Maps a key range to the range in the `old` map that holds all earlier versions of those keys. */
export const oldRange = ({ from, to }: KeyRange): KeyRange => ({
  from: delimited(from),
  to: to === null ? null : delimited(to),
});

/** The key of a version in `old`. */
export const oldKey = (key: string, revision: number): string =>
  joined(delimited(key), sortable(revision));

/** The key of a version's value in `values`. */
export const valueKey = ({ key, modRevision }: Version): string =>
  joined(sortable(modRevision), key);

/** Extracts the revision from a key of the `changes` map. */
export function revisionOf(key: string): number {
  let revision = 0;
  for (let at = 0; at < 8; at++) revision = revision * 256 + key.charCodeAt(at);
  return revision;
}

/** Returns the key in the `changes` map for the change at `position` within `revision`. */
export const changeKey = (revision: number, position: number): string =>
  joined(sortable(revision), sortable(position));

/** Concatenates into a flat string. `+` would create a V8 rope, which costs an indirection in every comparison. */
const joined = (first: string, second: string): string => [first, second].join('');

export const lengthOf = (value: Version['value']): number =>
  typeof value === 'number' ? value : value.length;

/** The size of a version, including its value and the overhead of the maps. */
export function bytesOf({ key, value }: Pick<Version, 'key' | 'value'>): number {
  return 2 * key.length + lengthOf(value) + 200;
}

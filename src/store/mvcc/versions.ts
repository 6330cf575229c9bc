/**
 * How a keyspace keeps the versions of its keys, in three sorted maps:
 *
 * - `live` has the newest version of each key that exists.
 * - `old` has the versions that were replaced, by key and revision, until they are compacted. Where
 *   a key was deleted it has a version 0.
 * - `changes` has what each revision has changed, so that a compaction finds what it makes useless.
 */

import { MemoryMap } from './memory-map.ts';
import type { KeyRange, Needs, OrderedMap, View } from './ordered-map.ts';
import type { KeyValue } from './requests.ts';

export interface ChangeRecord {
  readonly key: string;
  /** The revision of the version that this change has replaced; 0 for none. */
  readonly replaced: number;
  readonly isDeletion: boolean;
  /** The pair that the same transaction had put before. No read could see it, but watches do. */
  readonly hidden?: KeyValue;
}

export interface Versions {
  readonly live: OrderedMap<KeyValue>;
  readonly old: OrderedMap<KeyValue>;
  readonly changes: OrderedMap<ChangeRecord>;
  /**
   * The keys that end with a lease, as they were when the versions were opened. Only there if the
   * versions are stored by themselves, and not in the keyspace's snapshots.
   */
  leasedKeys?(): Iterable<readonly [key: string, lease: bigint]>;
  /** A key now ends with another lease than before. 0 stands for none. */
  noteLease?(key: string, before: bigint, after: bigint): void;
  /**
   * Only there if the maps are partly on disk. They cannot wait for it, so they only answer what was
   * loaded. Their views answer everything, by a promise if necessary.
   *
   * @returns a promise only if something must be read from the disk
   */
  load?(needs: VersionNeeds): LoadedVersions | Promise<LoadedVersions>;
}

export function versionsInMemory(): Versions {
  return { live: new MemoryMap(), old: new MemoryMap(), changes: new MemoryMap() };
}

/** What commands read. */
export interface VersionNeeds {
  readonly live: Needs;
  readonly old: Needs;
}

/** Can be read without waiting, later writes included. */
export interface LoadedVersions {
  /** From now on, the maps answer from this. */
  enter(): void;
  release(): void;
}

export interface VersionsView {
  readonly live: View<KeyValue>;
  readonly old: View<KeyValue>;
}

/** A number as eight bytes, so that larger ones sort later. */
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

/** A key with an end that sorts before all keys that go on. */
export function delimited(key: string): string {
  return `${key.includes('\0') ? key.replaceAll('\0', '\0\xff') : key}\0\0`;
}

/** The range of `old` that has all earlier versions of a range's keys. */
export const oldRange = ({ from, to }: KeyRange): KeyRange => ({
  from: delimited(from),
  to: to === null ? null : delimited(to),
});

/** The key of a version in `old`. */
export const oldKey = (key: string, revision: number): string =>
  joined(delimited(key), sortable(revision));

/** The revision in a key of `changes`. */
export function revisionOf(key: string): number {
  let revision = 0;
  for (let at = 0; at < 8; at++) revision = revision * 256 + key.charCodeAt(at);
  return revision;
}

/** The key of the nth change of a revision in `changes`. */
export const changeKey = (revision: number, position: number): string =>
  joined(sortable(revision), sortable(position));

/** `+` would make a pair of pointers, which the first comparison copies, and every later one follows. */
const joined = (first: string, second: string): string => [first, second].join('');

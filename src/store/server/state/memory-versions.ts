/** The versions of a small keyspace's keys: all in memory, and written to the engine for snapshots. */

import { MemoryMap } from '../../mvcc/memory-map.ts';
import { type Entries, everything, type KeyRange } from '../../mvcc/ordered-map.ts';
import type { Tree } from '../../mvcc/tree.ts';
import { changesBetween } from '../../mvcc/tree-changes.ts';
import { bytesOf, type ChangeRecord, type Version, type Versions } from '../../mvcc/versions.ts';
import type { EngineVersions } from './engine-versions.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';
import type { MapChanges } from './stored-changes.ts';

/** What an entry costs besides its key and value, in memory or in time, counted as bytes. */
export const entryBytes = 100;

/**
 * One in this many unchanged entries is written again. The engine only pauses between entries, and to
 * compare a million of them at once would block the event loop.
 */
const maxSkipped = 128;

/** The versions at one moment. */
export interface FrozenVersions {
  readonly live: Tree<Version>;
  readonly old: Tree<Version>;
  readonly changes: Tree<ChangeRecord>;
  readonly values: Tree<string>;
  readonly leased: Tree<true>;
  /** The size of all writes up to that moment. */
  readonly changedBytes: number;
}

const valueBytes = ({ value }: Version): number => (typeof value === 'string' ? value.length : 0);

const changeBytes = ({ key, hidden }: ChangeRecord): number =>
  key.length + (hidden?.value.length ?? 0);

export class MemoryVersions implements Versions {
  readonly live: TrackedMap<Version> = new TrackedMap(valueBytes);
  readonly old: TrackedMap<Version> = new TrackedMap(valueBytes);
  readonly changes: TrackedMap<ChangeRecord> = new TrackedMap(changeBytes);
  readonly values: TrackedMap<string> = new TrackedMap(({ length }) => length);
  readonly leased: TrackedMap<true> = new TrackedMap(() => 0);
  /** `changedBytes` of the frozen versions that the engine has. */
  #writtenBytes = 0;

  /** Loads all versions from the engine. Returns false if they need more than `maxBytes` of memory. */
  async fill(source: EngineVersions, maxBytes: number): Promise<boolean> {
    for await (const entries of source.leased.parts()) this.leased.write(entries);
    let left = maxBytes;
    for (const name of ['live', 'old'] as const) {
      for await (const entries of source[name].parts()) {
        for (const [, kv] of entries) left -= bytesOf(kv);
        if (left < 0) return false;
        this[name].write(entries);
      }
    }
    for await (const entries of source.changes.parts()) {
      for (const [, { hidden }] of entries) if (hidden !== undefined) left -= bytesOf(hidden);
      if (left < 0) return false;
      this.changes.write(entries);
    }
    for await (const entries of source.values.parts()) this.values.write(entries);
    this.noteWritten(this.freeze());
    return true;
  }

  leasedKeys(): readonly LeasedKey[] {
    return leasedIn(this.leased.read(everything, Number.POSITIVE_INFINITY));
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.leased, key, before, after);
  }

  /** The size of all writes so far. */
  get changedBytes(): number {
    const maps = [this.live, this.old, this.changes, this.values, this.leased];
    return maps.reduce((sum, { changedBytes }) => sum + changedBytes, 0);
  }

  /** The size of the writes that have not reached the engine. */
  get unwrittenBytes(): number {
    return this.changedBytes - this.#writtenBytes;
  }

  freeze(): FrozenVersions {
    return {
      live: this.live.share(),
      old: this.old.share(),
      changes: this.changes.share(),
      values: this.values.share(),
      leased: this.leased.share(),
      changedBytes: this.changedBytes,
    };
  }

  /** The changes that bring the engine to these frozen versions, in the order of the engine's keys. */
  changesFor(target: EngineVersions, frozen: FrozenVersions): readonly MapChanges[] {
    const { live, old, changes, values, leased } = frozen;
    let skipped = 0;
    const maySkip = (): boolean => ++skipped % maxSkipped !== 0;
    const isSame = (one: unknown, other: unknown): boolean => Object.is(one, other) && maySkip();
    return [
      [target.changes, changesBetween(this.changes.written, changes, isSame)],
      [target.leased, changesBetween(this.leased.written, leased, isSame)],
      [target.keys, changesBetween(this.live.written, live, maySkip)],
      [target.live, changesBetween(this.live.written, live, isSame)],
      [target.old, changesBetween(this.old.written, old, isSame)],
      [target.values, changesBetween(this.values.written, values, isSame)],
    ];
  }

  /** Records that the engine has reached these frozen versions. */
  noteWritten({ live, old, changes, values, leased, changedBytes }: FrozenVersions): void {
    this.live.noteWritten(live);
    this.old.noteWritten(old);
    this.changes.noteWritten(changes);
    this.values.noteWritten(values);
    this.leased.noteWritten(leased);
    this.#writtenBytes = changedBytes;
  }
}

/** A map in memory that also keeps the tree last written to disk. The two trees share all unchanged nodes. */
export class TrackedMap<Value> extends MemoryMap<Value> {
  readonly #sizeOf: (value: Value) => number;
  #written = new MemoryMap<Value | null>();
  /** The size of all writes so far. */
  changedBytes = 0;

  constructor(sizeOf: (value: Value) => number) {
    super();
    this.#sizeOf = sizeOf;
  }

  override read(
    range: KeyRange,
    limit: number,
    isReverse?: boolean,
    maxBytes?: number,
  ): Entries<Value> {
    return this.#within(super.read(range, limit, isReverse), maxBytes);
  }

  override view(): ReturnType<MemoryMap<Value>['view']> {
    const { get, read, count } = super.view();
    return {
      get,
      count,
      read: (range, limit, isReverse, maxBytes?: number) =>
        this.#within(read(range, limit, isReverse), maxBytes),
    };
  }

  /** Reading costs no memory here, but the reader goes on to hash or encode all that it gets. */
  #within(entries: Entries<Value>, maxBytes: number | undefined): Entries<Value> {
    if (maxBytes === undefined) return entries;
    let leftBytes = maxBytes;
    const last = entries.findIndex(([key, value]) => {
      leftBytes -= key.length + this.#sizeOf(value);
      return leftBytes <= 0;
    });
    return last < 0 ? entries : Object.assign(entries.slice(0, last + 1), { isCut: true });
  }

  override set(key: string, value: Value): void {
    super.set(key, value);
    this.changedBytes += entryBytes + key.length + this.#sizeOf(value);
  }

  override delete(key: string): void {
    super.delete(key);
    this.changedBytes += entryBytes + key.length;
    // Drop the value from the written tree too, so that a compaction frees memory at once. The key is enough to delete
    // it on disk.
    if (this.#written.get(key) !== undefined) this.#written.set(key, null);
  }

  get written(): Tree<unknown> {
    return this.#written.share();
  }

  noteWritten(tree: Tree<Value>): void {
    this.#written = new MemoryMap<Value | null>(tree);
  }
}

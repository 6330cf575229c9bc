/** The versions of a small store's keys: all in memory, and written to the engine for snapshots. */

import { bytesOf } from '../../mvcc/key-value-store.ts';
import { MemoryMap } from '../../mvcc/memory-map.ts';
import { type Change, type Entries, everything } from '../../mvcc/ordered-map.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { type ChangeRecord, revisionOf, type Versions } from '../../mvcc/versions.ts';
import type { EngineVersions } from './engine-versions.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';

/** What has changed, in order. */
export interface VersionChanges {
  /** The engine has all keys that were created up to this revision. */
  readonly known: number;
  readonly changes: readonly Change<ChangeRecord>[];
  readonly leased: readonly Change<true>[];
  readonly live: readonly Change<KeyValue>[];
  readonly old: readonly Change<KeyValue>[];
}

export class MemoryVersions implements Versions {
  readonly live: TrackedMap<KeyValue> = new TrackedMap();
  readonly old: TrackedMap<KeyValue> = new TrackedMap();
  readonly changes: TrackedMap<ChangeRecord> = new TrackedMap();
  readonly #leased = new TrackedMap<true>();
  /** The engine has all keys that were created up to this revision. */
  #known = 0;
  #refused: VersionChanges | null = null;

  /** Loads all from the engine. False if that takes more than so many bytes of memory. */
  async fill(source: EngineVersions, maxBytes: number): Promise<boolean> {
    let left = maxBytes;
    for (const name of ['live', 'old'] as const) {
      for await (const entries of source[name].parts()) {
        for (const [, kv] of entries) left -= bytesOf(kv);
        if (left < 0) return false;
        this[name].load(entries);
      }
    }
    for await (const entries of source.changes.parts()) this.changes.load(entries);
    for await (const entries of source.leased.parts()) this.#leased.load(entries);
    this.#known = this.#lastRevision;
    return true;
  }

  leasedKeys(): readonly LeasedKey[] {
    return leasedIn(this.#leased.read(everything, Number.POSITIVE_INFINITY));
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.#leased, key, before, after);
  }

  get #lastRevision(): number {
    const [last] = this.changes.read(everything, 1, true);
    return last === undefined ? 0 : revisionOf(last[0]);
  }

  /** How many changes have not been taken yet. */
  get changeCount(): number {
    return this.live.changes + this.old.changes + this.changes.changes + this.#leased.changes;
  }

  /** Takes what the engine does not have. */
  takeChanges(): VersionChanges {
    const taken = {
      known: this.#known,
      changes: this.changes.takeChanges(),
      leased: this.#leased.takeChanges(),
      live: this.live.takeChanges(),
      old: this.old.takeChanges(),
    };
    this.#known = this.#lastRevision;
    const refused = this.#refused;
    this.#refused = null;
    return refused === null ? taken : join(refused, taken);
  }

  /** The engine has refused changes. The next ones come behind them. */
  putBack(taken: VersionChanges): void {
    this.#refused = this.#refused === null ? taken : join(this.#refused, taken);
  }
}

function join(first: VersionChanges, second: VersionChanges): VersionChanges {
  return {
    known: first.known,
    changes: first.changes.concat(second.changes),
    leased: first.leased.concat(second.leased),
    live: first.live.concat(second.live),
    old: first.old.concat(second.old),
  };
}

/** Fewer changes are always kept. */
const fewChanges = 10_000;

/** A map in memory that knows what has changed since its contents were written to a disk. */
export class TrackedMap<Value> extends MemoryMap<Value> {
  /** In their order. A key may have several. Null: the disk has nothing, and lacks all entries. */
  #changed: Change<Value>[] | null = [];
  #isOnDisk = false;

  override write(changes: readonly Change<Value>[]): void {
    super.write(changes);
    if (this.#changed === null) return;
    for (const change of changes) this.#changed.push(change);
    // It may be long until the disk gets something. Replaced values must not fill the memory.
    const isMuch = this.#changed.length > fewChanges + 2 * this.size;
    if (isMuch && !this.#isOnDisk) this.#changed = null;
  }

  /** Takes entries that are on the disk already. */
  load(entries: Entries<Value>): void {
    super.write(entries);
    this.#isOnDisk = true;
  }

  /** How many changes are not on the disk. */
  get changes(): number {
    return this.#changed?.length ?? this.size;
  }

  /** Returns what has changed since the last call. */
  takeChanges(): readonly Change<Value>[] {
    const changed = this.#changed ?? this.read(everything, Number.POSITIVE_INFINITY);
    this.#changed = [];
    this.#isOnDisk = true;
    return changed;
  }
}

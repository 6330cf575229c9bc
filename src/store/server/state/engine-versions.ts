/** The versions of keys in a storage engine, with an index of the keys that have a lease. */

import type { Change, Engine, Loaded, View } from '../../../lsm/index.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import type { ChangeRecord, LoadedVersions, VersionNeeds, Versions } from '../../mvcc/versions.ts';
import { CountedMap, EngineMap, type SharedEngine } from './engine-map.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';
import { changeFormat, newestFormat, oldFormat, type RecordFormat } from './records.ts';

/** The format of a map that has keys but no values. */
const keyFormat: RecordFormat<true> = { bytesOf: () => 0, write() {}, decode: () => true };

export class EngineVersions implements Versions, SharedEngine {
  /** The keys of `live`. */
  readonly keys: EngineMap<true> = new EngineMap(this, 'k', keyFormat);
  readonly live: CountedMap = new CountedMap(this.keys, this, 'l', newestFormat);
  readonly old: EngineMap<KeyValue> = new EngineMap(this, 'o', oldFormat);
  readonly changes: EngineMap<ChangeRecord> = new EngineMap(this, 'c', changeFormat);
  readonly leased: EngineMap<true> = new EngineMap(this, 'e', keyFormat);
  readonly #engine: Engine;
  #loaded: Loaded | null = null;
  /** A view of the current contents, shared by readers until the next write. */
  #shared: View | null = null;
  /** The final contents, once a snapshot has replaced these versions. */
  #last: View | null = null;
  #leasedKeys: LeasedKey[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Loads the leased keys, which a keyspace needs before it can use these versions. */
  async begin(): Promise<void> {
    for await (const entries of this.leased.parts()) {
      for (const leased of leasedIn(entries)) this.#leasedKeys.push(leased);
    }
  }

  /** Called when a snapshot replaces these versions. Their final state stays readable. */
  end(): void {
    this.#last = this.#engine.view();
  }

  get loaded(): Loaded {
    if (this.#loaded === null) throw new Error('keys were read that were not loaded');
    return this.#loaded;
  }

  view(): View {
    return this.#last ?? this.#shared ?? this.#share();
  }

  /** Requests in the same turn of the event loop usually see the same state, so they share a view. */
  #share(): View {
    const view = this.#engine.view();
    this.#shared = view;
    setImmediate(() => {
      if (this.#shared === view) this.#shared = null;
    });
    return view;
  }

  write(changes: readonly Change[]): void {
    // Ignore late writes to replaced versions, such as those of garbage collection.
    if (this.#last !== null) return;
    this.#shared = null;
    this.#engine.write(changes);
  }

  /** See `Engine.writeSorted`. */
  async writeSorted(changes: Iterable<Change>): Promise<void> {
    await this.#engine.room();
    if (this.#last !== null) return;
    await this.#engine.writeSorted(changes);
    this.#shared = null;
  }

  load(
    { live, old }: VersionNeeds,
    maxBytes: number = Number.POSITIVE_INFINITY,
  ): LoadedVersions | Promise<LoadedVersions> {
    const loading = this.#engine.load({
      maxBytes,
      keys: [
        ...Array.from(live.keys, (key) => this.live.keyOf(key)),
        ...Array.from(old.keys, (key) => this.old.keyOf(key)),
      ],
      ranges: [
        ...live.ranges.map((range) => this.live.rangeOf(range)),
        ...old.ranges.map((range) => this.old.rangeOf(range)),
      ],
    });
    return loading instanceof Promise
      ? loading.then((loaded) => this.#entering(loaded))
      : this.#entering(loading);
  }

  #entering(loaded: Loaded): LoadedVersions {
    return {
      enter: () => {
        this.#loaded = loaded;
      },
      release: () => {
        if (this.#loaded === loaded) this.#loaded = null;
        loaded.release();
      },
    };
  }

  /** Returns the list and drops it, because it is needed only once and may be long. */
  leasedKeys(): readonly LeasedKey[] {
    const keys = this.#leasedKeys;
    this.#leasedKeys = [];
    return keys;
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.leased, key, before, after);
  }
}

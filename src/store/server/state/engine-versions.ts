/** The versions of a keyspace's keys in a storage engine, and which keys end with a lease. */

import type { Change, Engine, Loaded, View } from '../../../lsm/index.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import type { ChangeRecord, LoadedVersions, VersionNeeds, Versions } from '../../mvcc/versions.ts';
import { CountedMap, EngineMap, type SharedEngine } from './engine-map.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';
import { changeFormat, newestFormat, oldFormat, type RecordFormat } from './records.ts';

/** There are only keys. */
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
  /** The present contents, until something is written. */
  #shared: View | null = null;
  /** What there was when others have taken the place of these versions. */
  #last: View | null = null;
  #leasedKeys: LeasedKey[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Reads what a keyspace needs to begin with these versions. */
  async begin(): Promise<void> {
    for await (const entries of this.leased.parts()) {
      for (const leased of leasedIn(entries)) this.#leasedKeys.push(leased);
    }
  }

  /** Others take the place of these versions. Their last state can still be read. */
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

  /** Many requests come in one turn, and mostly see the same. */
  #share(): View {
    const view = this.#engine.view();
    this.#shared = view;
    setImmediate(() => {
      if (this.#shared === view) this.#shared = null;
    });
    return view;
  }

  write(changes: readonly Change[]): void {
    // What still works on these versions, such as a compaction, has no effect any more.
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

  load({ live, old }: VersionNeeds): LoadedVersions | Promise<LoadedVersions> {
    const loading = this.#engine.load({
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

  /** They are needed once, and may be many. */
  leasedKeys(): readonly LeasedKey[] {
    const keys = this.#leasedKeys;
    this.#leasedKeys = [];
    return keys;
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.leased, key, before, after);
  }
}

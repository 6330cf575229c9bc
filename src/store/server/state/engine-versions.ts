/** The versions of keys in a storage engine, with an index of the keys that have a lease. */

import type { Change, Engine, Loaded, View } from '../../../lsm/index.ts';
import { type EventLoop, realLoop } from '../../../replica/event-loop.ts';
import type { Needs } from '../../mvcc/ordered-map.ts';
import { UseCount } from '../../mvcc/use-count.ts';
import { isPair } from '../../mvcc/values.ts';
import {
  type ChangeRecord,
  type LoadedVersions,
  type Version,
  type VersionNeeds,
  type Versions,
  valueKey,
} from '../../mvcc/versions.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';
import { CountedMap, EngineMap, type SharedEngine } from './engine-map.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';
import {
  changeFormat,
  newestFormat,
  oldFormat,
  type RecordFormat,
  valueFormat,
} from './records.ts';

/** The format of a map that has keys but no values. */
const keyFormat: RecordFormat<true> = { bytesOf: () => 0, write: () => 0, decode: () => true };

interface SharedView {
  readonly view: View;
  readonly uses: UseCount;
}

export class EngineVersions implements Versions, SharedEngine {
  /** The keys of `live`. */
  readonly keys: EngineMap<true> = new EngineMap(this, 'k', keyFormat);
  readonly live: CountedMap;
  readonly old: EngineMap<Version> = new EngineMap(this, 'o', oldFormat);
  readonly changes: EngineMap<ChangeRecord> = new EngineMap(this, 'c', changeFormat);
  readonly leased: EngineMap<true> = new EngineMap(this, 'e', keyFormat);
  /** Its prefix is the last one. So new values sort after all other keys, and the engine need not merge them. */
  readonly values: EngineMap<string> = new EngineMap(this, 'v', valueFormat);
  readonly thresholds: Thresholds;
  readonly loop: EventLoop;
  readonly #engine: Engine;
  #loaded: Loaded | null = null;
  /** A view of the current contents, shared by readers until the next write. */
  #shared: SharedView | null = null;
  /** The final contents, once a snapshot has replaced these versions. */
  #last: SharedView | null = null;
  #isReleased = false;
  #leasedKeys: LeasedKey[] = [];

  constructor(
    engine: Engine,
    thresholds: Thresholds = defaultThresholds,
    loop: EventLoop = realLoop,
  ) {
    this.#engine = engine;
    this.thresholds = thresholds;
    this.loop = loop;
    this.live = new CountedMap(this.keys, this, 'l', newestFormat);
  }

  /** Loads the leased keys, which a keyspace needs before it can use these versions. */
  async begin(): Promise<void> {
    for await (const entries of this.leased.parts()) {
      for (const leased of leasedIn(entries)) this.#leasedKeys.push(leased);
    }
  }

  /**
   * Called when a snapshot replaces these versions. Their final state stays readable, and keeps its tables on the disk,
   * until the returned function is called and all views are released.
   */
  end(): () => void {
    const view = this.#engine.view();
    const uses = new UseCount(() => {
      this.#isReleased = true;
      view.release();
    });
    this.#last = { view, uses };
    return uses.add();
  }

  get hasEnded(): boolean {
    return this.#last !== null;
  }

  get loaded(): Loaded {
    if (this.#loaded === null) throw new Error('keys were read that were not loaded');
    return this.#loaded;
  }

  view(): ReturnType<SharedEngine['view']> {
    if (this.#isReleased) throw new Error('a snapshot has replaced the state');
    const { view, uses } = this.#last ?? this.#shared ?? this.#share();
    return { view, release: uses.add() };
  }

  /** Requests in the same turn of the event loop usually see the same state, so they share a view. */
  #share(): SharedView {
    const view = this.#engine.view();
    const shared = { view, uses: new UseCount(() => view.release()) };
    const release = shared.uses.add();
    this.#shared = shared;
    this.loop.nextTurn(() => {
      if (this.#shared === shared) this.#shared = null;
      release();
    });
    return shared;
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

  /** Only the versions say where their values are. So a second load may be needed. */
  load(
    { live, valued }: VersionNeeds,
    maxBytes: number = Number.POSITIVE_INFINITY,
  ): LoadedVersions | Promise<LoadedVersions> {
    const keys = Array.from(live.keys, (key) => this.live.keyOf(key));
    const ranges = live.ranges.map((range) => this.live.rangeOf(range));
    return andThen(this.#engine.load({ keys, ranges, maxBytes }), (first) => {
      const values = this.#valueKeysIn(first, valued);
      if (values.length === 0) return this.#entering(first);
      const second = this.#engine.load({ keys: [...keys, ...values], ranges, maxBytes });
      if (second instanceof Promise)
        return second.then((loaded) => this.#entering(loaded)).finally(() => first.release());
      first.release();
      return this.#entering(second);
    });
  }

  /** The engine's keys of the values that these versions keep apart. */
  #valueKeysIn(loaded: Loaded, { keys, ranges }: Needs): Uint8Array[] {
    // For a moment, the maps read from this load, which no command has entered yet.
    const entered = this.#loaded;
    this.#loaded = loaded;
    const versions = Array.from(keys, (key) => this.live.get(key));
    for (const range of ranges) {
      for (const [, version] of this.live.read(range, Number.POSITIVE_INFINITY))
        versions.push(version);
    }
    this.#loaded = entered;
    return versions.flatMap((version) =>
      version === undefined || isPair(version) ? [] : [this.values.keyOf(valueKey(version))],
    );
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

const andThen = <Value, Result>(
  value: Value | Promise<Value>,
  next: (value: Value) => Result | Promise<Result>,
): Result | Promise<Result> => (value instanceof Promise ? value.then(next) : next(value));

/** Stores key versions in a storage engine, along with an index of the keys that have a lease. */

import { type EventLoop, realLoop } from '../../../replica/event-loop.ts';
import type { MachineEngine, View as StoredView } from '../../lsm/index.ts';
import type { Releasable, View } from '../../mvcc/ordered-map.ts';
import { RefCount } from '../../mvcc/ref-count.ts';
import type { Bytes } from '../../mvcc/requests.ts';
import { Scan } from '../../mvcc/scan.ts';
import type { Steps } from '../../mvcc/steps.ts';
import type { ChangeRecord, Version, Versions, Views } from '../../mvcc/versions.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';
import { CountedMap } from './counted-map.ts';
import { EngineMap, MapView, type SharedEngine } from './engine-map.ts';
import { KeyCounts } from './key-counts.ts';
import { decodeLeasedKeys, type LeasedKey, moveKey } from './leased-keys.ts';
import { changeFormat, keyFormat, oldFormat, valueFormat } from './records.ts';

interface SharedViews extends Views {
  readonly stored: StoredView;
  readonly uses: RefCount;
}

export class EngineVersions implements Versions, SharedEngine {
  /** The current keys without their values, for fast counting. */
  readonly keys: EngineMap<true> = new EngineMap(this, 'k', keyFormat);
  readonly live: CountedMap;
  readonly old: EngineMap<Version> = new EngineMap(this, 'o', oldFormat);
  readonly changes: EngineMap<ChangeRecord> = new EngineMap(this, 'c', changeFormat);
  readonly leased: EngineMap<true> = new EngineMap(this, 'e', keyFormat);
  /**
   * Separately stored values. Their prefix sorts last, so new values are appended and their SSTables need no merging.
   */
  readonly values: EngineMap<Bytes> = new EngineMap(this, 'v', valueFormat);
  /** The bytes written since the last space-reclaiming compaction. */
  dirtyBytes = 0;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  readonly #files: Pick<MachineEngine, 'engine'>;
  /**
   * The views that readers share until the next write or the next turn of the event loop, and their release function.
   */
  #shared: SharedViews | null = null;
  #releaseShared: () => void = () => {};
  #isReleaseDue = false;
  #hasEnded = false;
  readonly #leasedKeys: LeasedKey[] = [];

  /** @param files the owner of the engine, which need not be open yet */
  constructor(
    files: Pick<MachineEngine, 'engine'>,
    thresholds: Thresholds = defaultThresholds,
    loop: EventLoop = realLoop,
  ) {
    this.#files = files;
    this.#thresholds = thresholds;
    this.#loop = loop;
    const counts = new KeyCounts(() => this.viewOf(this.keys), thresholds, loop);
    this.live = new CountedMap(this, 'l', this.keys, counts);
  }

  /** Loads the leased keys, and starts counting all keys. Must run before a keyspace uses this object. */
  *begin(): Steps<void> {
    const { view, release } = this.viewOf(this.leased);
    try {
      for (const scan = new Scan(view, this.#thresholds); !scan.isAtEnd;)
        this.#leasedKeys.push(...decodeLeasedKeys(yield* scan.next()));
    } finally {
      release();
    }
    this.live.counts.begin();
  }

  /**
   * Freezes this state when a Raft snapshot replaces it. It stays readable, and pins its SSTables, until the returned
   * function is called and all views are released.
   */
  end(): () => void {
    this.#sharedViews();
    this.#hasEnded = true;
    return () => this.#unshare();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get(key: Uint8Array): ReturnType<StoredView['get']> {
    return this.#files.engine.get(key);
  }

  write(key: Uint8Array, value: Uint8Array | undefined): void {
    // After a snapshot has replaced this state, ignore late writes, such as those from garbage collection.
    if (this.#hasEnded) return;
    this.#unshare();
    this.#files.engine.write([[key, value]]);
    this.dirtyBytes += key.length + (value?.length ?? 0);
  }

  view(): Views & Releasable {
    const { live, old, changes, values, uses } = this.#sharedViews();
    return { live, old, changes, values, release: uses.add() };
  }

  /** Returns a point-in-time view of one map. The caller must release it. */
  viewOf<Value>(map: EngineMap<Value>): Releasable & { readonly view: View<Value> } {
    const { stored, uses } = this.#sharedViews();
    return { view: new MapView(map, stored), release: uses.add() };
  }

  #sharedViews(): SharedViews {
    if (this.#shared !== null) return this.#shared;
    if (this.#hasEnded) throw new Error('a snapshot has replaced the state');
    const stored = this.#files.engine.view();
    this.#shared = {
      live: this.live.viewIn(stored),
      old: new MapView(this.old, stored),
      changes: new MapView(this.changes, stored),
      values: new MapView(this.values, stored),
      stored,
      uses: new RefCount(() => stored.release()),
    };
    this.#releaseShared = this.#shared.uses.add();
    if (!this.#isReleaseDue) this.#loop.nextTurn(this.#endTurn);
    this.#isReleaseDue = true;
    return this.#shared;
  }

  readonly #endTurn = (): void => {
    this.#isReleaseDue = false;
    if (!this.#hasEnded) this.#unshare();
  };

  #unshare(): void {
    if (this.#shared === null) return;
    this.#shared = null;
    this.#releaseShared();
  }

  /** Returns the leased keys loaded at startup, and frees the list, which is needed only once and may be long. */
  leasedKeys(): readonly LeasedKey[] {
    return this.#leasedKeys.splice(0);
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.leased, key, before, after);
  }
}

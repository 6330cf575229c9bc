/**
 * The keyspace: keys with revisions, as in etcd. Each request that changes something creates one new revision. Earlier
 * states can be read until they are compacted.
 *
 * It is pure: the same requests give the same state and the same results on every node.
 */

import { defaultThresholds, type Thresholds } from '../tuning/thresholds.ts';
import { Collector } from './collector.ts';
import { DeferredDeletions } from './deferred-deletions.ts';
import { oldEntry, viewsAfter } from './deferred-views.ts';
import { deleted, type HistoryState } from './history.ts';
import { type Lease, Leases } from './leases.ts';
import { isOneNewest, singleKeysOf } from './needs.ts';
import {
  type Entries,
  everything,
  type Held,
  isOneKey,
  type KeyRange,
  oneKey,
} from './ordered-map.ts';
import { type Checked, checkLease, checkPath, checkPut, choosePath, type Path } from './paths.ts';
import { type RangeState, readRange } from './ranges.ts';
import {
  type DeleteRequest,
  type DeleteResult,
  type KeyValue,
  type OperationResult,
  type PutRequest,
  type PutResult,
  type RangeRequest,
  type RangeResult,
  RefusedRequest,
  rangeOf,
  type TxnRequest,
  type TxnResult,
} from './requests.ts';
import { pairsIn, scan } from './scan.ts';
import { leaseDatabaseBytes, Sizes } from './sizes.ts';
import { sortSteps } from './sorting.ts';
import { atOnce, type Steps, stepByStep } from './steps.ts';
import { UseCount } from './use-count.ts';
import { isPair, pairIn, withValue } from './values.ts';
import {
  bytesOf,
  changeKey,
  oldKey,
  type Version,
  type Versions,
  type VersionsView,
  valueKey,
  versionsInMemory,
} from './versions.ts';

function releaseAll(views: readonly Partial<Held>[]): void {
  for (const view of views) view.release?.();
}

export class Keyspace {
  #versions: Versions;
  readonly thresholds: Thresholds;
  readonly leases: Leases = new Leases();
  /** Whether it may keep values apart, and defer deletions. 0.2.0 cannot read the snapshots then. */
  usesNewForms = false;
  /** The deletions that are left to the background. Only a keyspace on disk has any. */
  readonly deferred: DeferredDeletions;
  /** The size of the versions that were collected or moved, and whose space on disk is not back yet. */
  collectedBytes = 0;
  readonly sizes: Sizes = new Sizes();
  #revision = 1;
  #compactRevision = 0;
  readonly #collector = new Collector(
    () => this.#versions,
    (version) => {
      this.sizes.remove(version);
      this.collectedBytes += bytesOf(version);
    },
  );
  /** The number of changes so far in the revision that is being written. */
  #changes = 0;
  /** The keys that the present transaction puts, and whether it has deleted them before. */
  #puts = new Map<string, boolean>();
  /** The state before the request that is being applied in steps. */
  #before: (HistoryState & RangeState & { readonly uses: UseCount }) | null = null;
  /** The views that this request has taken. */
  readonly #stepViews: Held[] = [];

  constructor(versions: Versions = versionsInMemory(), thresholds: Thresholds = defaultThresholds) {
    this.#versions = versions;
    this.thresholds = thresholds;
    this.deferred = new DeferredDeletions(
      {
        versions: () => this.#versions,
        revision: () => this.#revision,
        compactRevision: () => this.#compactRevision,
        noteTombstone: (tombstone) => this.sizes.add(tombstone),
        keep: (versions) => {
          this.#versions.old.write(versions.map(oldEntry));
          // Small values are on the disk twice now, until a merge drops those of `live`.
          for (const version of versions)
            if (isPair(version)) this.collectedBytes += bytesOf(version);
        },
        forget: (version) => this.#collector.forget(version),
      },
      thresholds,
    );
    this.moveTo(versions);
  }

  /** Switches to other versions, which have the same contents. */
  moveTo(versions: Versions): void {
    this.#versions = versions;
    this.leases.onMoved = (...moved) => versions.noteLease?.(...moved);
  }

  /** Whether reads may have to wait. Then only views can be read between commands. */
  get isOnDisk(): boolean {
    return this.#versions.load !== undefined;
  }

  /** Whether a request is being applied in steps. Then only views can be read. */
  get isChanging(): boolean {
    return this.#before !== null;
  }

  /** The newest revision. An empty keyspace is at 1. */
  get revision(): number {
    return this.#before?.revision ?? this.#revision;
  }

  /** States before this revision cannot be read any more. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  get keyCount(): number {
    return this.count(everything);
  }

  /** The number of keys in a range, in the newest revision. */
  count(range: KeyRange): number {
    return this.#versions.live.count(range);
  }

  /** About how much memory all versions take. */
  get bytes(): number {
    return this.sizes.memoryBytes;
  }

  /** What the quota counts: see sizes.ts. */
  get databaseBytes(): number {
    const versionsBytes = this.sizes.databaseBytes - this.#collector.lastHiddenBytes;
    return Math.max(0, versionsBytes) + leaseDatabaseBytes * this.leases.size;
  }

  /** False until garbage collection has found out what the last compaction has freed. */
  get isSizeExact(): boolean {
    return this.#collector.collectedRevision === this.#compactRevision && this.sizes.isMeasured;
  }

  get versions(): Versions {
    return this.#versions;
  }

  /** Sets the revisions, when the keyspace is restored from a snapshot or a backup. */
  restore(revision: number, compactRevision: number): void {
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }

  /** The current state, which later requests do not change. For `readRange`. */
  view(): RangeState & Held {
    return this.#before === null && this.deferred.isEmpty ? this.#storedView() : this.historyView();
  }

  #storedView(): RangeState & Held {
    const { live, old, values } = this.#versions;
    const state = {
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      live: live.view(),
      old: old.view(),
      values: values.view(),
      thresholds: this.thresholds,
      release: () => releaseAll([state.live, state.old, state.values]),
    };
    return state;
  }

  /** The history for `readHistory`. It must be read at once; use `historyView` to read it later. */
  get history(): HistoryState {
    const { live, old, changes, values } = this.#versions;
    const { thresholds, compactRevision } = this;
    return this.#before ?? { live, old, changes, values, thresholds, compactRevision };
  }

  historyView(): HistoryState & RangeState & Held {
    if (this.#before !== null) return { ...this.#before, release: this.#before.uses.add() };
    return this.#presentView();
  }

  /** The maps as they will be when deferred deletions are carried out. */
  #presentView(): HistoryState & RangeState & Held {
    const [state, changes] = [this.#storedView(), this.#versions.changes.view()];
    const stored = { ...state, changes, release: () => releaseAll([state, changes]) };
    return this.deferred.isEmpty
      ? stored
      : { ...stored, ...viewsAfter(this.deferred.remaining, stored) };
  }

  /** @throws RefusedRequest */
  range(request: RangeRequest): RangeResult {
    if (isOneNewest(request)) {
      const kv = this.#versions.live.get(request.key);
      const revision = this.#now().revision;
      return {
        kvs: kv === undefined ? [] : [this.#pairOf(kv)],
        more: false,
        count: kv === undefined ? 0 : 1,
        revision,
      };
    }
    return atOnce(readRange(this.#now(), request));
  }

  /** The state against which a request is checked. */
  get #checked(): Checked {
    const { live } = this.#versions;
    const [revision, compactRevision] = [this.#revision, this.#compactRevision];
    return { live, leases: this.leases, revision, compactRevision };
  }

  #now(): RangeState {
    const { live, old, values } = this.#versions;
    const revision = this.#revision + (this.#changes > 0 ? 1 : 0);
    const { thresholds, compactRevision } = this;
    return { revision, compactRevision, live, old, values, thresholds };
  }

  #pairOf(version: Version): KeyValue {
    return pairIn(this.#versions.values, version);
  }

  /** @throws RefusedRequest */
  put(request: PutRequest): PutResult {
    // In a transaction, etcd looks for the key first.
    checkLease(this.#checked, request);
    checkPut(this.#checked, request);
    const result = this.#put(request);
    this.#endRevision();
    return result;
  }

  /** Run it with `inSteps` or `atOnce`, like the other methods whose names end in `InSteps`. */
  *deleteInSteps(request: DeleteRequest): Steps<DeleteResult> {
    const result = yield* this.#delete(request, []);
    this.#endRevision();
    return result;
  }

  /** @throws RefusedRequest, and then nothing has changed */
  *transactInSteps(request: TxnRequest): Steps<TxnResult> {
    const path = yield* choosePath(this.#newest(), request);
    this.#puts = checkPath(this.#checked, request, path);
    const singleKeys = this.#mayDefer ? singleKeysOf([{ requestTxn: request }]) : [];
    const result = yield* this.#applyPath(request, path, singleKeys);
    const { revision } = this.#now();
    this.#endRevision();
    return { ...result, revision };
  }

  /**
   * Applies a request in steps, while other work runs in between. Until it has ended, all reads see the state from
   * before it, and the keyspace must get no other request.
   *
   * @param pause is called between two steps, and may wait
   */
  inSteps<Result>(steps: Steps<Result>, pause: () => Promise<void> | null): Promise<Result> {
    const state = this.historyView();
    this.#before = { ...state, uses: new UseCount(state.release) };
    const release = this.#before.uses.add();
    return stepByStep(steps, pause).finally(() => {
      this.#before = null;
      release();
      releaseAll(this.#stepViews.splice(0));
    });
  }

  /** @throws RefusedRequest */
  compact(revision: number): void {
    if (revision <= this.#compactRevision) throw new RefusedRequest('compacted');
    if (revision > this.#revision) throw new RefusedRequest('futureRevision');
    this.#compactRevision = revision;
  }

  /**
   * Goes on with deferred deletions, and then deletes some compacted versions: see `Collector`. Commands may be
   * applied between the steps.
   *
   * @returns whether there are more
   */
  *collectInSteps(limit: number = this.thresholds.stepKeys): Steps<boolean> {
    if (!this.sizes.isMeasured) yield* this.#measure();
    const { deferred, compactRevision } = this;
    const oldest = deferred.oldestRevision;
    if (oldest === undefined) return yield* this.#collect(compactRevision, limit);
    const { isDue } = deferred;
    // The collector must not get to entries that are written only later.
    const hasGarbage = yield* this.#collect(Math.min(compactRevision, oldest - 1), limit);
    if (!isDue) return hasGarbage;
    // Before its compaction, a key takes five writes.
    if (oldest > compactRevision) yield* deferred.carryOut(Math.ceil(limit / 5));
    else if (!hasGarbage) yield* deferred.carryOut(limit, deferred.oldestRevision === oldest);
    return !this.#versions.hasEnded;
  }

  *#measure(): Steps<void> {
    const { live, old, changes } = this.#versions;
    const views = { live: live.view(), old: old.view(), changes: changes.view() };
    try {
      yield* this.sizes.measure(views, this.thresholds);
    } finally {
      releaseAll(Object.values(views));
    }
  }

  /** It reads the maps as they are, also during a long command, so that it sees what it has deleted. */
  *#collect(until: number, limit: number): Steps<boolean> {
    const { old, changes } = this.#versions;
    const { thresholds } = this;
    if (!this.isOnDisk)
      return yield* this.#collector.collect({ old, changes, thresholds }, until, limit);
    const views = { old: old.view(), changes: changes.view(), thresholds };
    try {
      return yield* this.#collector.collect(views, until, limit);
    } finally {
      releaseAll([views.old, views.changes]);
    }
  }

  /**
   * Ends a lease, and deletes its keys in one revision.
   *
   * @returns the new revision
   * @throws RefusedRequest when there is no such lease
   */
  *revokeInSteps(id: bigint): Steps<number> {
    const lease = this.leases.get(id);
    if (lease === undefined) throw new RefusedRequest('leaseNotFound');
    return yield* this.#end([lease]);
  }

  /**
   * Expires leases for the leader of a term, each in one revision. It has no effect if a later leader has announced its
   * term.
   *
   * @returns the new revision
   */
  *expireInSteps(term: number, ids: readonly bigint[]): Steps<number> {
    if (term < this.leases.term) return this.#revision;
    this.leases.term = term;
    return yield* this.#end(ids.flatMap((id) => this.leases.get(id) ?? []));
  }

  *#end(leases: readonly Lease[]): Steps<number> {
    const newest = this.#newest();
    const { stepPairs, stepKeys } = this.thresholds;
    for (const { keys } of leases) {
      let deletedKeys = 0;
      for (const key of yield* sortSteps([...keys], stepPairs)) {
        yield* this.#deleteNow(oneKey(key), newest);
        if (++deletedKeys % stepKeys === 0) yield;
      }
      this.#endRevision();
    }
    // Remove the leases last, because reads can see their keys until now.
    for (const { id } of leases) this.leases.remove(id);
    return this.#revision;
  }

  /** Combines all changes since the last revision into a new revision. */
  #endRevision(): void {
    if (this.#changes > 0) this.#revision++;
    this.#changes = 0;
    if (this.#puts.size > 0) this.#puts.clear();
  }

  #put({ key: given, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): PutResult {
    const before = this.#versions.live.get(given);
    // All versions of a key share one string.
    const key = before?.key ?? given;
    const revision = this.#revision + 1;
    const replaced = before && (prevKv || ignoreValue) ? this.#pairOf(before) : undefined;
    const after: KeyValue = {
      key,
      value: ignoreValue && replaced !== undefined ? replaced.value : value,
      createRevision: before?.createRevision ?? revision,
      modRevision: revision,
      version: (before?.version ?? 0) + 1,
      lease: ignoreLease && before !== undefined ? before.lease : lease,
    };
    this.#record(key, before, false);
    // If the same transaction has deleted the key, remove the tombstone: this version will need its key in `old`.
    if (before === undefined && this.#puts.get(key)) {
      this.sizes.remove(deleted(key, revision));
      this.#versions.old.write([[oldKey(key, revision), undefined]]);
    }
    if (before === undefined) this.deferred.noteCreated(key);
    this.sizes.add(after);
    this.leases.move(key, before?.lease ?? 0n, after.lease);
    this.#versions.live.set(key, this.#stored(after));
    return { prevKv: prevKv ? replaced : undefined, revision };
  }

  /** The version of a new pair. A large value goes to `values`. */
  #stored(kv: KeyValue): Version {
    if (kv.value.length < this.thresholds.apartBytes || !this.usesNewForms) return kv;
    this.thresholds.onMode?.('a value is kept apart');
    this.#versions.values.set(valueKey(kv), kv.value);
    return withValue(kv, kv.value.length);
  }

  /** Reads a range, including the earlier writes of the same transaction. */
  *#read(request: RangeRequest): Steps<RangeResult> {
    if (this.#before === null || isOneNewest(request)) return this.range(request);
    return yield* readRange({ ...this.#now(), ...this.#newest() }, request);
  }

  /**
   * The newest versions, for a request to read. Between steps, the maps only have the loaded keys, so it uses a view.
   */
  #newest(): VersionsView {
    if (this.#before === null) return this.#now();
    const { live, old, values, release } = this.#presentView();
    this.#stepViews.push({ release });
    return { live, old, values, thresholds: this.thresholds };
  }

  get #mayDefer(): boolean {
    return this.usesNewForms && this.isOnDisk && this.isChanging;
  }

  /** @param singleKeys those of the whole request. It reads them from the maps, so their deletion cannot be deferred */
  *#delete(request: DeleteRequest, singleKeys: readonly KeyRange[]): Steps<DeleteResult> {
    const range = rangeOf(request);
    const newest = this.#newest();
    const prevKvs = request.prevKv ? yield* pairsIn(newest, range) : [];
    let deletedKeys = 0;
    for (const part of this.#mayDefer ? this.deferred.split(range, singleKeys) : [range]) {
      const mayDefer = this.#mayDefer && !isOneKey(part);
      deletedKeys += yield* mayDefer ? this.#defer(part, newest) : this.#deleteNow(part, newest);
    }
    return { deleted: deletedKeys, prevKvs, revision: this.#now().revision };
  }

  /** Defers a deletion if there is a place for it. Returns the number of keys. */
  *#defer(range: KeyRange, newest: VersionsView): Steps<number> {
    // The count may come from a cache. So only a key itself decides whether the command changes something.
    const first = (yield newest.live.read(range, 1)) as Entries<Version>;
    if (first.length === 0) return 0;
    const count = (yield newest.live.count(range)) as number;
    if (!this.deferred.mayAdd(range, count)) {
      this.thresholds.onMode?.('a deletion finds no place');
      return yield* this.#deleteNow(range, newest);
    }
    yield* this.leases.detach(range, this.thresholds.stepEntries);
    const place = { revision: this.#revision + 1, position: this.#changes++ };
    this.deferred.add(place, range, this.deferred.shouldAwait(count));
    return count;
  }

  /** Returns the number of keys. */
  *#deleteNow(range: KeyRange, newest: VersionsView): Steps<number> {
    let count = 0;
    yield* scan(newest, range, (versions) => {
      for (const before of versions) this.#deleteOne(before.key, before);
      this.#versions.live.write(versions.map(({ key }) => [key, undefined]));
      count += versions.length;
    });
    return count;
  }

  #deleteOne(key: string, before: Version): void {
    const revision = this.#revision + 1;
    this.#record(key, before, true);
    this.leases.move(key, before.lease, 0n);
    this.deferred.noteDeleted(key);
    const mark = deleted(key, revision);
    this.sizes.add(mark);
    if (this.#puts.has(key)) this.#puts.set(key, true);
    this.#versions.old.set(oldKey(key, revision), mark);
  }

  /** Keeps the version that a change replaces. */
  #record(key: string, before: Version | undefined, isDeletion: boolean): void {
    const { old, changes, values } = this.#versions;
    const revision = this.#revision + 1;
    const replaced = before?.modRevision ?? 0;
    // No read can see a version that is replaced within its own revision.
    const isHidden = before !== undefined && replaced === revision;
    if (before !== undefined && !isHidden) old.set(oldKey(key, replaced), before);
    if (isHidden) this.thresholds.onMode?.('a transaction hides its own put');
    const change = { key, replaced, isDeletion };
    const record = isHidden ? { ...change, hidden: this.#pairOf(before) } : change;
    if (isHidden && !isPair(before)) values.write([[valueKey(before), undefined]]);
    changes.set(changeKey(revision, this.#changes++), record);
  }

  *#applyPath(
    request: TxnRequest,
    { succeeded, within }: Path,
    singleKeys: readonly KeyRange[],
  ): Steps<TxnResult> {
    const responses: OperationResult[] = [];
    for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      const path = within[at];
      if (requestRange) responses.push({ kind: 'range', result: yield* this.#read(requestRange) });
      else if (requestPut) responses.push({ kind: 'put', result: this.#put(requestPut) });
      else if (requestDeleteRange) {
        const result = yield* this.#delete(requestDeleteRange, singleKeys);
        responses.push({ kind: 'delete', result });
      } else if (requestTxn && path) {
        responses.push({
          kind: 'txn',
          result: yield* this.#applyPath(requestTxn, path, singleKeys),
        });
      } else throw new Error('an operation of no kind was not refused');
    }
    // Only the outermost transaction reports its revision, as in etcd.
    return { succeeded, responses, revision: 0 };
  }
}

/**
 * The keyspace: keys with revisions, as in etcd. Each request that changes something creates one new revision. Earlier
 * states can be read until they are compacted.
 *
 * The keyspace is deterministic: the same requests produce the same state and the same results on every node.
 */

import { defaultThresholds, type Thresholds } from '../tuning/thresholds.ts';
import { Collector } from './collector.ts';
import { copyBytesIn } from './copy-bytes.ts';
import { DeferredDeletions, type DiskState } from './deferred-deletions.ts';
import { oldEntry, viewsAfter } from './deferred-views.ts';
import { type HistoryState, tombstoneOf } from './history.ts';
import { type Lease, Leases } from './leases.ts';
import { isOneKey, type KeyRange, oneKey, type Releasable, valueAt } from './ordered-map.ts';
import {
  checkExists,
  checkLease,
  checkPath,
  choosePath,
  type Path,
  type ValidationState,
} from './paths.ts';
import { type RangeState, readRange } from './ranges.ts';
import { RecentChanges } from './recent-changes.ts';
import { RefCount } from './ref-count.ts';
import {
  type Bytes,
  type DeleteRequest,
  type DeleteResult,
  type KeyValue,
  type OperationResult,
  type PutRequest,
  type PutResult,
  RefusedRequest,
  rangeOf,
  type TxnRequest,
  type TxnResult,
} from './requests.ts';
import { pairsIn, Scan } from './scan.ts';
import { leaseDatabaseBytes, Sizes } from './sizes.ts';
import { sortSteps } from './sorting.ts';
import { awaited, type Steps } from './steps.ts';
import { hasInlineValue, pairOf, textOf } from './values.ts';
import {
  bytesOf,
  changeKey,
  oldKey,
  type Version,
  type Versions,
  type VersionsView,
  valueKey,
} from './versions.ts';

/** The keyspace at one moment, for `readRange` and `readHistory`. */
export type KeyspaceView = HistoryState & RangeState & Releasable;

export class Keyspace {
  readonly versions: Versions;
  readonly thresholds: Thresholds;
  readonly leases: Leases;
  /** The range deletions that are executed in the background. */
  readonly deferred: DeferredDeletions;
  /**
   * The size of the versions that were garbage-collected or moved to `old`, but whose disk space is not reclaimed yet.
   */
  collectedBytes = 0;
  readonly sizes: Sizes = new Sizes();
  readonly recent: RecentChanges;
  #revision = 1;
  #compactRevision = 0;
  readonly #collector: Collector;
  /**
   * The number of keys that non-deferred range deletions have removed in the current log entry. The state machine
   * resets this count for each entry.
   */
  deletedKeys = 0;
  /** The disk space needed to keep the keys counted in `deletedKeys` in the history: see copy-bytes.ts. */
  #deletedBytes = 0;
  /** The number of changes so far in the revision that is being written. */
  #changeCount = 0;
  /** The keys that the current transaction puts, and for each whether the transaction has already deleted it. */
  #puts = new Map<string, boolean>();
  /** The state before the request that is being applied. */
  #before: { readonly view: KeyspaceView; readonly uses: RefCount } | null = null;

  constructor(versions: Versions, thresholds: Thresholds = defaultThresholds, disk?: DiskState) {
    this.versions = versions;
    this.thresholds = thresholds;
    this.recent = new RecentChanges(thresholds.liveBytes);
    this.leases = new Leases(versions);
    this.#collector = new Collector(versions, (version) => {
      this.sizes.remove(version);
      this.collectedBytes += bytesOf(version);
    });
    this.deferred = new DeferredDeletions(
      {
        versions,
        compactRevision: () => this.#compactRevision,
        recordTombstone: (tombstone) => this.sizes.add(tombstone),
        keep: (taken) => {
          for (const version of taken) {
            versions.old.set(...oldEntry(version));
            // An inline value is now on disk twice, until an SSTable merge drops the copy in `live`.
            if (hasInlineValue(version)) this.collectedBytes += bytesOf(version);
          }
        },
        forget: (version) => this.#collector.forget(version),
      },
      thresholds,
      disk,
    );
  }

  /** Whether a request is partly applied, and suspended between two steps. */
  get isChanging(): boolean {
    return this.#before !== null;
  }

  /** The latest revision. An empty keyspace has revision 1. */
  get revision(): number {
    return this.#before?.view.revision ?? this.#revision;
  }

  /** States before this revision cannot be read any more. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The approximate memory that all key versions would occupy if they were loaded. */
  get bytes(): number {
    return this.sizes.memoryBytes;
  }

  /** The size that counts towards the quota: see sizes.ts. */
  get databaseBytes(): number {
    const versionsBytes = this.sizes.databaseBytes - this.#collector.lastHiddenBytes;
    return Math.max(0, versionsBytes) + leaseDatabaseBytes * this.leases.size;
  }

  /**
   * An upper bound on the bytes that one log entry's range deletions copy to the history. They copy more than this only
   * if the disk has enough free space for it.
   */
  get copyBytes(): number {
    const { isFull, isLowOnSpace, deferAboveBytes, copyBytes } = this.deferred;
    const mayDefer = !(isFull && isLowOnSpace);
    return mayDefer ? deferAboveBytes + copyBytes : Number.MAX_SAFE_INTEGER;
  }

  /** Whether `databaseBytes` is exact. After a compaction, it is inexact until garbage collection has finished. */
  get isSizeExact(): boolean {
    return this.#collector.collectedRevision === this.#compactRevision && this.sizes.isMeasured;
  }

  get isDeletionPostponed(): boolean {
    return this.deferred.isPostponed;
  }

  /** Sets the revisions, when the keyspace is restored from a snapshot or a backup. */
  restore(revision: number, compactRevision: number): void {
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }

  /** Returns an immutable snapshot of the keyspace. It excludes the writes of a request that is still being applied. */
  view(): KeyspaceView {
    const before = this.#before;
    if (before === null) return this.#currentView();
    return { ...before.view, release: before.uses.add() };
  }

  /** A view that includes the current request's writes, and treats deferred deletions as complete. */
  #currentView(): KeyspaceView {
    const { live, old, changes, values, release } = this.versions.view();
    const { thresholds, compactRevision, deferred } = this;
    const revision = this.#currentRevision;
    const stored = { live, old, changes, values, thresholds, revision, compactRevision, release };
    return deferred.isEmpty ? stored : { ...stored, ...viewsAfter(deferred.remaining, stored) };
  }

  get #currentRevision(): number {
    return this.#revision + (this.#changeCount > 0 ? 1 : 0);
  }

  /** Applies a multi-step request in isolation: until it finishes, concurrent reads see the state from before it. */
  *#isolated<Result>(steps: (before: KeyspaceView) => Steps<Result>): Steps<Result> {
    const view = this.#currentView();
    const uses = new RefCount(view.release);
    const release = uses.add();
    this.#before = { view, uses };
    try {
      return yield* steps(view);
    } finally {
      this.#before = null;
      release();
    }
  }

  /** Runs one operation of a request on a view that includes the request's earlier writes. */
  *#withCurrentView<Result>(steps: (current: KeyspaceView) => Steps<Result>): Steps<Result> {
    const view = this.#currentView();
    try {
      return yield* steps(view);
    } finally {
      view.release();
    }
  }

  /** The state against which a request is checked. */
  #validationState({ live, revision, compactRevision }: KeyspaceView): ValidationState {
    return { live, leases: this.leases, revision, compactRevision };
  }

  /**
   * Applies a put. Like all requests, it runs as a generator (see steps.ts), and no other request may be applied until
   * the generator has finished.
   *
   * @throws RefusedRequest without changing the state
   */
  *put(request: PutRequest): Steps<PutResult> {
    // For a plain put, etcd checks that the lease exists before it checks the key. Transactions use the opposite order.
    checkLease(this.leases, request);
    if (request.ignoreValue || request.ignoreLease)
      yield* this.#withCurrentView(({ live }) => checkExists(live, request));
    // A put needs no isolation: it finishes all disk reads before its first write, so nobody can see it half applied.
    const result = yield* this.#put(request);
    this.#endRevision();
    return result;
  }

  delete(request: DeleteRequest): Steps<DeleteResult> {
    return this.#isolated((before) => this.#asRevision(this.#delete(request, before)));
  }

  /** @throws RefusedRequest without changing the state */
  transact(request: TxnRequest): Steps<TxnResult> {
    return this.#isolated((before) => this.#asRevision(this.#transact(request, before)));
  }

  *#asRevision<Result>(steps: Steps<Result>): Steps<Result> {
    const result = yield* steps;
    this.#endRevision();
    return result;
  }

  *#transact(request: TxnRequest, before: KeyspaceView): Steps<TxnResult> {
    const path = yield* choosePath(before, request);
    this.#puts = yield* checkPath(this.#validationState(before), request, path);
    const { succeeded, responses } = yield* this.#applyPath(request, path);
    return { succeeded, responses, revision: this.#currentRevision };
  }

  /** Compacts the history before `revision`. @throws RefusedRequest if it is compacted already, or in the future */
  compact(revision: number): void {
    if (revision <= this.#compactRevision) throw new RefusedRequest('compacted');
    if (revision > this.#revision) throw new RefusedRequest('futureRevision');
    this.#compactRevision = revision;
  }

  /**
   * Deletes some compacted versions (see `Collector`), and then advances the deferred deletions. Commands may be
   * applied between the steps.
   *
   * @returns whether more work remains
   */
  *collect(limit: number = this.thresholds.stepKeys): Steps<boolean> {
    if (!this.sizes.isMeasured) yield* this.#measure();
    const { deferred, compactRevision } = this;
    const oldest = deferred.oldestRevision;
    if (oldest === undefined) return yield* this.#collect(compactRevision, limit);
    const { isDue } = deferred;
    // Collect garbage only in revisions before the oldest deferred deletion, because that deletion has not written all
    // of its history entries yet.
    const hasGarbage = yield* this.#collect(Math.min(compactRevision, oldest - 1), limit);
    if (!isDue) return hasGarbage;
    // Until the deletion's revision is compacted, removing a key costs five writes, so remove a fifth as many keys per
    // step.
    if (oldest > compactRevision) yield* deferred.execute(Math.ceil(limit / 5));
    else if (!hasGarbage) yield* deferred.execute(limit, deferred.oldestRevision === oldest);
    return !this.versions.hasEnded;
  }

  *#measure(): Steps<void> {
    const views = this.versions.view();
    try {
      yield* this.sizes.measure(views, this.thresholds);
    } finally {
      views.release();
    }
  }

  /**
   * Runs one batch of garbage collection. Reads the latest maps even while a long command is being applied, because the
   * snapshot from before that command would still show versions that have been collected since.
   */
  *#collect(until: number, limit: number): Steps<boolean> {
    const { old, changes, release } = this.versions.view();
    const { thresholds } = this;
    try {
      return yield* this.#collector.collect({ old, changes, thresholds }, until, limit);
    } finally {
      release();
    }
  }

  /**
   * Revokes a lease, and deletes its keys in one revision.
   *
   * @returns the new revision
   * @throws RefusedRequest when there is no such lease
   */
  *revoke(id: bigint): Steps<number> {
    const lease = this.leases.get(id);
    if (lease === undefined) throw new RefusedRequest('leaseNotFound');
    return yield* this.#isolated((before) => this.#revokeAll([lease], before));
  }

  /**
   * Applies a lease expiry command from the leader of `term`. Each lease's keys are deleted in one revision. The
   * command is ignored if a later leader has already announced its term.
   *
   * @returns the new revision
   */
  *expire(term: number, ids: readonly bigint[]): Steps<number> {
    if (term < this.leases.term) return this.#revision;
    this.leases.term = term;
    const leases = ids.flatMap((id) => this.leases.get(id) ?? []);
    return yield* this.#isolated((before) => this.#revokeAll(leases, before));
  }

  *#revokeAll(leases: readonly Lease[], newest: VersionsView): Steps<number> {
    const { stepPairs, stepKeys } = this.thresholds;
    for (const { keys } of leases) {
      let deletedKeys = 0;
      for (const key of yield* sortSteps([...keys], stepPairs)) {
        const before = yield* valueAt(newest.live, key);
        if (before !== undefined) this.#deleteOne(before, undefined);
        if (++deletedKeys % stepKeys === 0) yield;
      }
      this.#endRevision();
    }
    // Remove the leases after their keys, because concurrent reads still see those keys until this request finishes.
    for (const { id } of leases) this.leases.remove(id);
    return this.#revision;
  }

  /** Combines all changes since the last revision into a new revision. */
  #endRevision(): void {
    if (this.#changeCount > 0) this.#revision++;
    this.#changeCount = 0;
    if (this.#puts.size > 0) this.#puts.clear();
  }

  *#put({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): Steps<PutResult> {
    const { live, old, values } = this.versions;
    if (!this.deferred.isEmpty) yield* this.deferred.prepareForPut(key);
    const before = yield* valueAt(live, key);
    const revision = this.#revision + 1;
    const isRead = prevKv || ignoreValue || before?.modRevision === revision;
    const replaced = before && isRead ? yield* pairOf(values, before) : undefined;
    const bytes = ignoreValue && replaced !== undefined ? replaced.value : value;
    const isSeparate = bytes.length >= this.thresholds.apartBytes;
    const after: Version = {
      key,
      value: isSeparate ? bytes.length : textOf(bytes),
      createRevision: before?.createRevision ?? revision,
      modRevision: revision,
      version: (before?.version ?? 0) + 1,
      lease: ignoreLease && before !== undefined ? before.lease : lease,
    };
    this.#record(key, before, replaced, after, bytes);
    if (isSeparate) {
      this.thresholds.onMode?.('a value is stored separately from its key');
      values.set(valueKey(after), bytes);
    }
    // If the same transaction has deleted the key, remove the tombstone. The new version has the same key and revision,
    // so it will take the tombstone's place in `old` when it is overwritten.
    if (before === undefined && this.#puts.get(key)) {
      this.sizes.remove(tombstoneOf(key, revision));
      old.delete(oldKey(key, revision));
    }
    if (before === undefined) this.deferred.recordCreated(key);
    this.sizes.add(after);
    this.leases.move(key, before?.lease ?? 0n, after.lease);
    live.set(key, after, before === undefined);
    return { prevKv: prevKv ? replaced : undefined, revision };
  }

  *#delete(request: DeleteRequest, newest: VersionsView): Steps<DeleteResult> {
    const range = rangeOf(request);
    const prevKvs = request.prevKv ? yield* pairsIn(newest, range) : [];
    const isLarge = !isOneKey(range) && (yield* this.#isLargeDeletion(range, newest));
    // Split off the keys that the same transaction puts, because each needs its own change record.
    const parts = isLarge
      ? this.deferred.split(range, [...this.#puts.keys()].map(oneKey))
      : [range];
    let count = 0;
    for (const part of parts) {
      const mayDefer = isLarge && !isOneKey(part);
      count += yield* mayDefer ? this.#defer(part, newest) : this.#deleteNow(part, newest);
    }
    return { deleted: count, prevKvs, revision: this.#currentRevision };
  }

  /**
   * Whether a range deletion should be deferred: it would block later commands, or copy too much data to the history.
   */
  *#isLargeDeletion(range: KeyRange, newest: VersionsView): Steps<boolean> {
    const keys = this.deletedKeys + (yield* awaited(newest.live.count(range)));
    if (keys > this.thresholds.shortKeys) return true;
    const { deferAboveBytes } = this.deferred;
    const earlierBytes = this.deletedKeys === 0 ? 0 : this.#deletedBytes;
    const bytes = earlierBytes + (yield* copyBytesIn(newest, range, deferAboveBytes));
    if (bytes > deferAboveBytes) return true;
    this.deletedKeys = keys;
    this.#deletedBytes = bytes;
    return false;
  }

  /** Defers a deletion if the limits allow, and otherwise executes it now. Returns the number of deleted keys. */
  *#defer(range: KeyRange, newest: VersionsView): Steps<number> {
    // `count` may return a cached result, so read an actual key to decide whether the range has anything to delete.
    const first = yield* awaited(newest.live.read(range, 1));
    if (first.length === 0) return 0;
    const count = yield* awaited(newest.live.count(range));
    if (!(yield* this.deferred.mayAdd(newest, range, count, this.#revision + 1))) {
      this.thresholds.onMode?.('a deletion exceeds the limit of deferred deletions');
      return yield* this.#deleteNow(range, newest);
    }
    yield* this.leases.detach(range, this.thresholds.stepEntries);
    const origin = { revision: this.#revision + 1, position: this.#changeCount++ };
    this.recent.dropUntil(origin.revision);
    this.deferred.add(origin, range, this.deferred.shouldAwait(count));
    return count;
  }

  /** Deletes a range immediately. Returns the number of deleted keys. */
  *#deleteNow(range: KeyRange, newest: VersionsView): Steps<number> {
    let count = 0;
    for (const scan = new Scan(newest.live, this.thresholds, range); !scan.isAtEnd;) {
      for (const [, before] of yield* scan.next()) {
        const isHidden = before.modRevision > this.#revision;
        this.#deleteOne(before, isHidden ? yield* pairOf(newest.values, before) : undefined);
        count++;
      }
    }
    return count;
  }

  #deleteOne(before: Version, pair: KeyValue | undefined): void {
    const { key } = before;
    const revision = this.#revision + 1;
    this.#record(key, before, pair);
    this.leases.move(key, before.lease, 0n);
    this.deferred.recordDeleted(key);
    const tombstone = tombstoneOf(key, revision);
    this.sizes.add(tombstone);
    if (this.#puts.has(key)) this.#puts.set(key, true);
    this.versions.old.set(oldKey(key, revision), tombstone);
    this.versions.live.delete(key);
  }

  /**
   * Records a change to a key, and copies the replaced version, `before`, to the history.
   *
   * @param pair `before` with its value loaded. Only needed if `before` was written in the current revision
   * @param after the new version, whose value is `value`. Both are undefined for a deletion
   */
  #record(key: string, before?: Version, pair?: KeyValue, after?: Version, value?: Bytes): void {
    const { old, changes, values } = this.versions;
    const revision = this.#revision + 1;
    const replaced = before?.modRevision ?? 0;
    // A version overwritten within its own transaction is invisible to reads, so only the change record keeps it.
    const hidden = replaced === revision ? pair : undefined;
    if (hidden !== undefined) this.thresholds.onMode?.('a transaction hides its own put');
    if (before !== undefined && hidden === undefined) old.set(oldKey(key, replaced), before);
    else if (before !== undefined && !hasInlineValue(before)) values.delete(valueKey(before));
    const change = { key, replaced, isDeletion: after === undefined, hidden, before, after, value };
    changes.set(changeKey(revision, this.#changeCount++), change);
    this.recent.add(revision, change);
  }

  *#applyPath(request: TxnRequest, { succeeded, within }: Path): Steps<TxnResult> {
    const responses: OperationResult[] = [];
    for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      const path = within[at];
      if (requestRange) {
        const result = yield* this.#withCurrentView((current) => readRange(current, requestRange));
        responses.push({ kind: 'range', result });
      } else if (requestPut) responses.push({ kind: 'put', result: yield* this.#put(requestPut) });
      else if (requestDeleteRange) {
        const result = yield* this.#withCurrentView((current) =>
          this.#delete(requestDeleteRange, current),
        );
        responses.push({ kind: 'delete', result });
      } else if (requestTxn && path) {
        responses.push({ kind: 'txn', result: yield* this.#applyPath(requestTxn, path) });
      } else throw new Error('an empty txn operation passed validation');
    }
    // Only the outermost transaction reports its revision, as in etcd.
    return { succeeded, responses, revision: 0 };
  }
}

/**
 * Reads ranges at any revision that is not compacted.
 *
 * A large range is read in steps, so that other work can run in between. Each step yields a read, which may be a
 * promise, and resumes with its result.
 */

import type { Thresholds } from '../tuning/thresholds.ts';
import { type Entries, isOneKey, type KeyRange, mayHaveMore, valueAt } from './ordered-map.ts';
import { RangeUndo } from './range-undo.ts';
import {
  type KeyValue,
  type RangeRequest,
  type RangeResult,
  RefusedRequest,
  rangeOf,
  sortOrders,
  sortTargets,
} from './requests.ts';
import { sortSteps } from './sorting.ts';
import { awaited, runSync, type StepEnd, type Steps } from './steps.ts';
import { hasInlineValue, pairOf, streamPairs, withValue } from './values.ts';
import {
  bytesOf,
  delimited,
  oldRange,
  sortable,
  type Version,
  type VersionsView,
  type Views,
} from './versions.ts';

export interface RangeState extends VersionsView, Pick<Views, 'changes'> {
  readonly revision: number;
  readonly compactRevision: number;
  /** Accounts for memory that a read retains (positive) or releases (negative). It may throw to abort the read. */
  readonly hold?: (bytes: number) => void;
}

/** Whether a request needs the values of its range. */
const readsValues = ({ countOnly, keysOnly, sortTarget }: RangeRequest): boolean =>
  !countOnly && (!keysOnly || sortTarget === sortTargets.value);

/** Whether a request reads only the newest version of a single key, without other options. */
export const isPointRead = (request: RangeRequest): boolean =>
  request.rangeEnd === '' &&
  request.revision <= 0 &&
  !hasFilter(request) &&
  !request.countOnly &&
  !request.keysOnly;

/** Executes a Range request. @throws RefusedRequest if the revision is compacted or in the future */
export const readRange = (state: RangeState, request: RangeRequest): Steps<RangeResult> =>
  isPointRead(request) ? readKey(state, request.key) : readPairs(state, request);

function* readKey({ live, values, revision, hold }: RangeState, key: string): Steps<RangeResult> {
  const version = yield* valueAt(live, key);
  if (version === undefined) return { kvs: [], more: false, count: 0, revision };
  hold?.(bytesOf(version));
  return { kvs: [yield* pairOf(values, version)], more: false, count: 1, revision };
}

/**
 * An empty generator. Declared at module level, because a nested one would get a new prototype per call, which is slow.
 */
function* noSteps(): Steps<void> {}

function* readPairs(state: RangeState, request: RangeRequest): Steps<RangeResult> {
  const at = revisionAt(state, request.revision);
  const { revision, thresholds } = state;
  const range = rangeOf(request);
  const isFiltered = hasFilter(request);
  const isWhole = request.sortOrder !== sortOrders.none || isFiltered || request.limit <= 0;
  const limit = isWhole ? Number.POSITIVE_INFINITY : request.limit + 1;
  if (request.countOnly) {
    const count =
      at === revision
        ? yield* awaited(state.live.count(range))
        : yield* streamEarlier(state, range, at, { limit: 0, take: noSteps });
    return { kvs: [], more: false, count, revision };
  }
  let read: Version[] = [];
  function take(versions: readonly Version[]): Steps<void> {
    const matching = isFiltered ? versions.filter((kv) => matchesFilter(kv, request)) : versions;
    const kept = readsValues(request) ? matching : matching.map(withoutValue);
    const isByValue = request.sortTarget === sortTargets.value;
    if (isByValue) return streamPairs(state, kept, keep);
    keep(kept);
    return noSteps();
  }
  function keep(kept: readonly Version[]): void {
    state.hold?.(bytesOfAll(kept));
    for (const kv of kept) read.push(kv);
    if (request.limit <= 0 || request.limit > thresholds.stepPairs) return;
    if (read.length <= 2 * request.limit) return;
    // To save memory, keep only the first `limit` results in sort order, plus one to tell whether there are more.
    const first = new Set(
      runSync(sort([...read], request, thresholds)).slice(0, request.limit + 1),
    );
    state.hold?.(-bytesOfAll(read.filter((kv) => !first.has(kv))));
    read = read.filter((kv) => first.has(kv));
  }
  const count = yield* streamAt(state, range, at, { limit, take });
  const sorted = yield* sort(read, request, thresholds);
  const more = request.limit > 0 && sorted.length > request.limit;
  const first = more ? sorted.slice(0, request.limit) : sorted;
  // Load separately stored large values last, and only for the keys that are in the response.
  const kvs: KeyValue[] = [];
  yield* streamPairs(state, request.keysOnly ? first.map(withoutValue) : first, (pairs) => {
    state.hold?.(
      bytesOfAll(pairs) - bytesOfAll(first.slice(kvs.length, kvs.length + pairs.length)),
    );
    for (const kv of pairs) kvs.push(kv);
  });
  return { kvs, more, count, revision };
}

/** Consumes key-value pairs in batches, in key order. */
export interface PairConsumer {
  /** The maximum number of key-value pairs to pass to `take`. Any further keys are only counted. */
  readonly limit: number;
  /** Receives a batch. It may return null to let other work run, or a promise to pause the read until that resolves. */
  take(kvs: readonly KeyValue[]): StepEnd;
}

/** Like `PairConsumer`, but receives stored versions, whose large values have not been loaded. */
interface VersionConsumer {
  readonly limit: number;
  take(versions: readonly Version[]): Steps<void>;
}

/**
 * Streams a range's key-value pairs at a revision, without holding them all in memory. Returns the number of keys.
 *
 * @param revision 0 for the newest
 * @throws RefusedRequest
 */
export function streamRange(
  state: RangeState,
  range: KeyRange,
  revision: number,
  { limit, take }: PairConsumer,
): Steps<number> {
  return streamAt(state, range, revisionAt(state, revision), {
    limit,
    take: (versions) => streamPairs(state, versions, take),
  });
}

/**
 * Whether a Range request is unfiltered and in ascending key order, so that results can be streamed as they are read.
 */
export function isInOrder(request: RangeRequest): boolean {
  const { sortTarget, sortOrder } = request;
  const isByKey = sortTarget === sortTargets.key && sortOrder !== sortOrders.descend;
  return isByKey && !hasFilter(request);
}

/**
 * Like `readRange`, but passes the key-value pairs to `take` in batches, as soon as their order is known.
 *
 * @throws RefusedRequest
 */
export function* streamResponse(
  state: RangeState,
  request: RangeRequest,
  take: PairConsumer['take'],
): Steps<Omit<RangeResult, 'kvs'>> {
  if (!isInOrder(request)) {
    const { kvs, ...rest } = yield* readRange(state, request);
    const { stepPairs } = state.thresholds;
    for (let at = 0; at < kvs.length; at += stepPairs) yield take(kvs.slice(at, at + stepPairs));
    return rest;
  }
  const { keysOnly, countOnly } = request;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  let found = 0;
  const count = yield* streamAt(state, rangeOf(request), revisionAt(state, request.revision), {
    // Read one extra key to set `more`. The range's key count is not used for that, because it may come from a cache.
    limit: countOnly ? 0 : limit + 1,
    take(versions) {
      const withinLimit = versions.slice(0, Math.max(0, limit - found));
      found += versions.length;
      return streamPairs(state, keysOnly ? withinLimit.map(withoutValue) : withinLimit, take);
    },
  });
  return { more: found > limit, count, revision: state.revision };
}

/** The memory used by these versions, excluding separately stored values. */
const bytesOfAll = (kvs: readonly Version[]): number =>
  kvs.reduce((sum, kv) => sum + bytesOf(hasInlineValue(kv) ? kv : withoutValue(kv)), 0);

const withoutValue = (version: Version): KeyValue => withValue(version, '');

function revisionAt({ revision, compactRevision }: RangeState, requested: number): number {
  const at = requested <= 0 ? revision : requested;
  if (at > revision) throw new RefusedRequest('futureRevision');
  if (at < compactRevision) throw new RefusedRequest('compacted');
  return at;
}

function streamAt(
  state: RangeState,
  range: KeyRange,
  at: number,
  consumer: VersionConsumer,
): Steps<number> {
  return at === state.revision
    ? streamLatest(state, range, consumer)
    : streamEarlier(state, range, at, consumer);
}

/** Streams a range as it was at an earlier revision. It undoes the changes since then if they are fewer than its keys. */
function* streamEarlier(
  state: RangeState,
  range: KeyRange,
  at: number,
  { limit, take }: VersionConsumer,
): Steps<number> {
  const keys = isOneKey(range) ? 0 : yield* awaited(state.live.count(range));
  const mayUndo = state.revision - at <= keys;
  const undo = mayUndo
    ? yield* RangeUndo.since(state, range, at, { maxChanges: keys, limit })
    : null;
  if (undo === null) return yield* streamHistorical(state, range, at, { limit, take });
  const count = yield* streamLatest(state, range, {
    limit: limit === 0 ? 0 : limit + undo.createdKeys,
    take: (latest) => undo.restore(latest, take),
  });
  yield* undo.restore(null, take);
  return count - undo.createdKeys + undo.deletedKeys;
}

function* streamLatest(
  { live, thresholds, onLong }: VersionsView,
  range: KeyRange,
  { limit, take }: VersionConsumer,
): Steps<number> {
  let count = 0;
  let rest = range;
  let step = thresholds.firstPairs;
  while (count < limit) {
    const batchSize = Math.min(step, limit - count);
    const found = live.read(rest, batchSize, false, thresholds.stepBytes / (count === 0 ? 8 : 1));
    // Call `awaited` only for a promise, because creating its generator would slow a short range read by 5 %.
    if (!(found instanceof Promise)) yield;
    const entries = found instanceof Promise ? yield* awaited(found) : found;
    count += entries.length;
    const hasMore = mayHaveMore(entries, batchSize);
    if (hasMore && count < limit && onLong) yield onLong();
    yield* take(entries.map(([, kv]) => kv));
    if (!hasMore) return count;
    step = nextStep(entries, thresholds);
    rest = { from: `${entries.at(-1)?.[0]}\0`, to: range.to };
  }
  return yield* awaited(live.count(range));
}

/** Returns how many entries to read in the next batch, based on the average entry size in the previous batch. */
function nextStep(entries: Entries<Version>, { stepPairs, stepBytes }: Thresholds): number {
  let bytes = 0;
  for (const [key, { value }] of entries)
    bytes += key.length + (typeof value === 'string' ? value.length : 0);
  return Math.max(
    1,
    Math.min(stepPairs, Math.floor((stepBytes * entries.length) / Math.max(1, bytes))),
  );
}

/** Whether looking up the last version of each key is cheaper than reading all versions. */
function hasManyVersions(old: Entries<Version>, firstPairs: number): boolean {
  const keys = new Set(old.map(([, { key }]) => key));
  return old.length > 0 && keys.size * firstPairs <= old.length;
}

/** A batch of versions that was read ahead from the `live` or the `old` map. */
interface Window {
  readonly entries: Entries<Version>;
  /**
   * The key at which the batch was cut off. Versions from this key on may not have been read yet. Null if the batch
   * reaches the end of the range.
   */
  readonly end: string | null;
}

function* readWindow(
  map: VersionsView['live' | 'old'],
  range: KeyRange,
  count: number,
  bytes: number,
): Steps<Window> {
  const entries = yield* awaited(map.read(range, count, false, bytes));
  return { entries, end: mayHaveMore(entries, count) ? (entries.at(-1)?.[1].key ?? '') : null };
}

/**
 * Returns the part of a read-ahead batch that starts at key `from`, or null if the batch is used up. A batch is only
 * refilled when it is used up, because each refill would scan over the same deleted keys again.
 */
function restOf({ entries, end }: Window, from: string): Window | null {
  if (end !== null && end <= from) return null;
  return { entries: entries.filter(([, { key }]) => key >= from), end };
}

/** Streams a range as it was at an earlier revision: for each key, the latest version at or before `revision`. */
function* streamHistorical(
  { live, old, thresholds, onLong }: VersionsView,
  range: KeyRange,
  revision: number,
  { limit, take }: VersionConsumer,
): Steps<number> {
  let count = 0;
  const { firstPairs, stepBytes } = thresholds;
  let step = firstPairs;
  let liveWindow: Window = { entries: [], end: range.from };
  let oldWindow = liveWindow;
  for (let from: string | null = range.from; from !== null;) {
    if (from !== range.from && onLong) yield onLong();
    const rest: KeyRange = { from, to: range.to };
    liveWindow = restOf(liveWindow, from) ?? (yield* readWindow(live, rest, step, stepBytes));
    oldWindow =
      restOf(oldWindow, from) ?? (yield* readWindow(old, oldRange(rest), step, stepBytes));
    const [newer, older] = [liveWindow.entries, oldWindow.entries];
    /**
     * The keys at which the `live` and `old` batches were cut off. Any key at or after the smaller of the two may have
     * versions that are not read yet.
     */
    const ends: string[] = [liveWindow.end, oldWindow.end].filter((key) => key !== null);
    step = hasManyVersions(older, firstPairs)
      ? firstPairs
      : nextStep([...newer, ...older], thresholds);
    const end: string | null = ends.length === 0 ? null : (ends.sort()[0] as string);
    const versions = new Map<string, Version>();
    for (const [, kv] of [...older, ...newer]) {
      const isPart = end === null || kv.key < end;
      if (isPart && kv.modRevision <= revision) versions.set(kv.key, kv);
    }
    if (end === from) {
      thresholds.onMode?.('a key has more versions than a step reads');
      const before = { from: delimited(end), to: delimited(end) + sortable(revision + 1) };
      const [last] = yield* awaited(old.read(before, 1, true));
      const [newest] = newer;
      if (newest?.[0] === end && newest[1].modRevision <= revision) versions.set(end, newest[1]);
      else if (last !== undefined) versions.set(end, last[1]);
    }
    const kvs = [...versions.keys()]
      .sort()
      .map((key) => versions.get(key) as Version)
      .filter(({ version }) => version !== 0);
    yield* take(kvs.slice(0, Math.max(0, limit - count)));
    count += kvs.length;
    from = end === from ? `${end}\0` : end;
    if (from !== null && range.to !== null && from >= range.to) from = null;
  }
  return count;
}

function hasFilter(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

function matchesFilter(kv: Version, request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    (minModRevision === 0 || kv.modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || kv.createRevision >= minCreateRevision)
  );
}

function* sort(
  kvs: Version[],
  { sortOrder, sortTarget }: RangeRequest,
  { stepPairs }: Thresholds,
): Steps<readonly Version[]> {
  const isDescending = sortOrder === sortOrders.descend;
  if (sortTarget === sortTargets.key) return isDescending ? kvs.reverse() : kvs;
  const sortValueOf = sortValues[sortTarget] ?? (({ key }: Version) => key);
  const sign = isDescending ? -1 : 1;
  return yield* sortSteps(kvs, stepPairs, (a, b) => {
    const [first, second] = [sortValueOf(a), sortValueOf(b)];
    if (first === second) return 0;
    return first < second ? -sign : sign;
  });
}

const sortValues: { readonly [target: number]: (kv: Version) => string | number } = {
  [sortTargets.version]: ({ version }) => version,
  [sortTargets.create]: ({ createRevision }) => createRevision,
  [sortTargets.mod]: ({ modRevision }) => modRevision,
  [sortTargets.value]: ({ value }) => value,
};

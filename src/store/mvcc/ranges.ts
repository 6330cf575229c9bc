/**
 * Reads ranges at any revision that is not compacted.
 *
 * A large range is read in steps, so that other work can run in between. Each step yields a read, which may be a
 * promise, and resumes with its result.
 */

import { type Entries, type KeyRange, mayHaveMore, stepBytes } from './ordered-map.ts';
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
import { atOnce, type Steps } from './steps.ts';
import { bytesOf, delimited, oldRange, sortable, type VersionsView } from './versions.ts';

/** How many entries the first step reads, and how many later ones read at most. */
const firstEntries = 100;
const stepEntries = 2000;
/** The first step loads little, because the read may have to begin again later. In bytes. */
const firstBytes = stepBytes / 8;

export interface RangeState extends VersionsView {
  readonly revision: number;
  readonly compactRevision: number;
  /** Is told of the pairs that a read keeps in memory, or no longer, in bytes. It may throw to end the read. */
  readonly hold?: (bytes: number) => void;
}

/** @throws RefusedRequest */
export function* readRange(state: RangeState, request: RangeRequest): Steps<RangeResult> {
  const at = revisionAt(state, request.revision);
  const { revision } = state;
  const range = rangeOf(request);
  const isFiltered = hasFilter(request);
  const isWhole = request.sortOrder !== sortOrders.none || isFiltered || request.limit <= 0;
  const limit = isWhole ? Number.POSITIVE_INFINITY : request.limit + 1;
  if (request.countOnly) {
    const count =
      at === revision
        ? ((yield state.live.count(range)) as number)
        : yield* takeOld(state, range, at, { limit: 0, take() {} });
    return { kvs: [], more: false, count, revision };
  }
  const needsValues = !request.keysOnly || request.sortTarget === sortTargets.value;
  let read: KeyValue[] = [];
  const take = (kvs: readonly KeyValue[]): void => {
    const wanted = isFiltered ? kvs.filter((kv) => isWithin(kv, request)) : kvs;
    const kept = needsValues ? wanted : wanted.map(withoutValue);
    state.hold?.(bytesOfAll(kept));
    for (const kv of kept) read.push(kv);
    if (request.limit <= 0 || request.limit > stepEntries) return;
    if (read.length <= 2 * request.limit) return;
    // Only the first ones matter, and one more, which tells that there are more.
    const first = new Set(atOnce(sort([...read], request)).slice(0, request.limit + 1));
    state.hold?.(-bytesOfAll(read.filter((kv) => !first.has(kv))));
    read = read.filter((kv) => first.has(kv));
  };
  const count = yield* takeAt(state, range, at, { limit, take });
  const sorted = yield* sort(read, request);
  const more = request.limit > 0 && sorted.length > request.limit;
  const kvs = more ? sorted.slice(0, request.limit) : sorted;
  return {
    kvs: request.keysOnly ? kvs.map(withoutValue) : kvs,
    more,
    count,
    revision,
  };
}

/** Takes pairs in the order of their keys, some at a time. */
export interface Taker {
  /** Pairs beyond this number are only counted. */
  readonly limit: number;
  /** If it returns a promise, the next pairs are read when that is fulfilled. */
  take(kvs: readonly KeyValue[]): Promise<void> | void;
}

/**
 * Hands over all pairs at a revision, without holding them all in memory. Returns their number.
 *
 * @param revision 0 for the newest
 * @throws RefusedRequest
 */
export function takeRange(
  state: RangeState,
  range: KeyRange,
  revision: number,
  taker: Taker,
): Steps<number> {
  return takeAt(state, range, revisionAt(state, revision), taker);
}

/** Whether the pairs of an answer come as they are read. Then they need not all be in memory. */
export function isInOrder(request: RangeRequest): boolean {
  const { sortTarget, sortOrder } = request;
  const isByKey = sortTarget === sortTargets.key && sortOrder !== sortOrders.descend;
  return isByKey && !hasFilter(request);
}

/**
 * The same as `readRange`, but hands the pairs over some at a time, as soon as their order is known.
 *
 * @throws RefusedRequest
 */
export function* takeAnswer(
  state: RangeState,
  request: RangeRequest,
  take: Taker['take'],
): Steps<Omit<RangeResult, 'kvs'>> {
  if (!isInOrder(request)) {
    const { kvs, ...rest } = yield* readRange(state, request);
    for (let at = 0; at < kvs.length; at += stepEntries)
      yield take(kvs.slice(at, at + stepEntries));
    return rest;
  }
  const { keysOnly, countOnly } = request;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const count = yield* takeRange(state, rangeOf(request), request.revision, {
    limit: countOnly ? 0 : limit,
    take: (kvs) => take(keysOnly ? kvs.map(withoutValue) : kvs),
  });
  return { more: !countOnly && count > limit, count, revision: state.revision };
}

const bytesOfAll = (kvs: readonly KeyValue[]): number =>
  kvs.reduce((sum, kv) => sum + bytesOf(kv), 0);

const withoutValue = (kv: KeyValue): KeyValue => ({ ...kv, value: '' });

function revisionAt({ revision, compactRevision }: RangeState, wanted: number): number {
  const at = wanted <= 0 ? revision : wanted;
  if (at > revision) throw new RefusedRequest('futureRevision');
  if (at < compactRevision) throw new RefusedRequest('compacted');
  return at;
}

function takeAt(state: RangeState, range: KeyRange, at: number, taker: Taker): Steps<number> {
  return at === state.revision ? takeNewest(state, range, taker) : takeOld(state, range, at, taker);
}

function* takeNewest(
  { live }: VersionsView,
  range: KeyRange,
  { limit, take }: Taker,
): Steps<number> {
  let count = 0;
  let rest = range;
  let step = firstEntries;
  while (count < limit) {
    const wanted = Math.min(step, limit - count);
    const entries = (yield live.read(
      rest,
      wanted,
      false,
      count === 0 ? firstBytes : stepBytes,
    )) as Entries<KeyValue>;
    count += entries.length;
    const waiting = take(entries.map(([, kv]) => kv));
    if (waiting !== undefined) yield waiting;
    if (!mayHaveMore(entries, wanted)) return count;
    step = nextStep(entries);
    rest = { from: `${entries.at(-1)?.[0]}\0`, to: range.to };
  }
  return (yield live.count(range)) as number;
}

/** How many entries to read after these. */
function nextStep(entries: Entries<KeyValue>): number {
  let bytes = 0;
  for (const [key, { value }] of entries) bytes += key.length + value.length;
  return Math.max(
    1,
    Math.min(stepEntries, Math.floor((stepBytes * entries.length) / Math.max(1, bytes))),
  );
}

/** Whether looking up the last version of each key is cheaper than reading all versions. */
function hasManyVersions(old: Entries<KeyValue>): boolean {
  const keys = new Set(old.map(([, { key }]) => key));
  return old.length > 0 && keys.size * firstEntries <= old.length;
}

/** Reads an earlier state: each key's last version that is not later than `revision`. */
function* takeOld(
  { live, old }: VersionsView,
  range: KeyRange,
  revision: number,
  { limit, take }: Taker,
): Steps<number> {
  let count = 0;
  let step = firstEntries;
  for (let from: string | null = range.from; from !== null; ) {
    const rest: KeyRange = { from, to: range.to };
    const newer = (yield live.read(rest, step, false, stepBytes)) as Entries<KeyValue>;
    const older = (yield old.read(oldRange(rest), step, false, stepBytes)) as Entries<KeyValue>;
    /** Later keys are left for the next step, because not all of their versions were read. */
    const ends: string[] = [newer, older].flatMap((entries) =>
      mayHaveMore(entries, step) ? [entries.at(-1)?.[1].key ?? ''] : [],
    );
    step = hasManyVersions(older) ? firstEntries : nextStep([...newer, ...older]);
    const end: string | null = ends.length === 0 ? null : (ends.sort()[0] as string);
    const versions = new Map<string, KeyValue>();
    for (const [, kv] of [...older, ...newer]) {
      const isPart = end === null || kv.key < end;
      if (isPart && kv.modRevision <= revision) versions.set(kv.key, kv);
    }
    if (end === from) {
      // One key has more versions than a step reads.
      const before = { from: delimited(end), to: delimited(end) + sortable(revision + 1) };
      const [last] = (yield old.read(before, 1, true)) as Entries<KeyValue>;
      const [newest] = newer;
      if (newest?.[0] === end && newest[1].modRevision <= revision) versions.set(end, newest[1]);
      else if (last !== undefined) versions.set(end, last[1]);
    }
    const kvs = [...versions.keys()]
      .sort()
      .map((key) => versions.get(key) as KeyValue)
      .filter(({ version }) => version !== 0);
    const waiting = take(kvs.slice(0, Math.max(0, limit - count)));
    if (waiting !== undefined) yield waiting;
    count += kvs.length;
    from = end === from ? `${end}\0` : end;
    if (from !== null && range.to !== null && from >= range.to) from = null;
  }
  return count;
}

export function hasFilter(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

function isWithin(kv: KeyValue, request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    (minModRevision === 0 || kv.modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || kv.createRevision >= minCreateRevision)
  );
}

function* sort(
  kvs: KeyValue[],
  { sortOrder, sortTarget }: RangeRequest,
): Steps<readonly KeyValue[]> {
  const isDescending = sortOrder === sortOrders.descend;
  if (sortTarget === sortTargets.key) return isDescending ? kvs.reverse() : kvs;
  const sortValueOf = sortValues[sortTarget] ?? (({ key }: KeyValue) => key);
  const sign = isDescending ? -1 : 1;
  return yield* sortSteps(kvs, (a, b) => {
    const [first, second] = [sortValueOf(a), sortValueOf(b)];
    if (first === second) return 0;
    return first < second ? -sign : sign;
  });
}

const sortValues: { readonly [target: number]: (kv: KeyValue) => string | number } = {
  [sortTargets.version]: ({ version }) => version,
  [sortTargets.create]: ({ createRevision }) => createRevision,
  [sortTargets.mod]: ({ modRevision }) => modRevision,
  [sortTargets.value]: ({ value }) => value,
};

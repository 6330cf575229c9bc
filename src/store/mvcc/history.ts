/** Reads the events of the keyspace, revision by revision, for watches. */

import { type Entries, mayHaveMore, type View, valueAt } from './ordered-map.ts';
import type { CachedChange } from './recent-changes.ts';
import type { KeyValue } from './requests.ts';
import { awaited, type Steps } from './steps.ts';
import { pairOf, toPair } from './values.ts';
import {
  bytesOf,
  type ChangeRecord,
  oldKey,
  revisionOf,
  sortable,
  type Version,
  type VersionsView,
} from './versions.ts';

export interface KeyEvent {
  readonly isDeletion: boolean;
  /** The key-value pair after the change. For a deletion, only the key and the revision are set. */
  readonly kv: KeyValue;
  /** The key-value pair before the change. Undefined if the key did not exist, or that version has been compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** The events of one revision, in the order in which they happened. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly KeyEvent[];
}

export interface HistoryState extends VersionsView {
  readonly changes: View<ChangeRecord>;
  readonly compactRevision: number;
}

export interface History {
  readonly revisions: readonly RevisionEvents[];
  /** The revision at which the next read should start; null if the end of the history was reached. */
  readonly next: number | null;
}

/** What a watcher needs for a change: nothing, the event, or the event with the previous key-value pair (slower). */
export type EventDetail = 'nothing' | 'event' | 'previous';

/** Selects the events that a reader needs. */
export interface EventFilter {
  wants(key: string, isDeletion: boolean): EventDetail;
  /** The memory limit for the events of one revision, in bytes. */
  readonly maxBytes: number;
}

const allEvents: EventFilter = { wants: () => 'previous', maxBytes: Number.POSITIVE_INFINITY };

/** Thrown when the selected events of a single revision exceed `EventFilter.maxBytes`. */
export class RevisionTooLargeError extends Error {
  readonly revision: number;

  constructor(revision: number) {
    super(`the events of revision ${revision} do not fit into the memory of this member`);
    this.revision = revision;
  }
}

/**
 * Reads a batch of events, starting at revision `from`, which must not have been compacted.
 *
 * @throws RevisionTooLargeError
 */
export function* readHistory(
  state: HistoryState,
  from: number,
  filter: EventFilter = allEvents,
): Steps<History> {
  const { stepEntries, stepBytes } = state.thresholds;
  const rest = { from: sortable(from), to: null };
  let changes = yield* awaited(state.changes.read(rest, stepEntries, false, stepBytes));
  let next: number | null = null;
  let grouped: ReadonlyMap<number, readonly ChangeRecord[]> | null = null;
  if (mayHaveMore(changes, stepEntries)) {
    // The read hit its limit, so it may contain only some of the last revision's changes.
    next = revisionOf(changes.at(-1)?.[0] ?? '');
    const whole = changes.filter(([at]) => revisionOf(at) !== next);
    if (whole.length > 0) changes = whole;
    else {
      grouped = new Map([[next, yield* readChanges(state, changes, next, filter)]]);
      next++;
    }
  }
  const revisions: RevisionEvents[] = [];
  let bytes = 0;
  for (const [revision, revisionChanges] of grouped ?? byRevision(changes)) {
    if (bytes > 2 * stepBytes) return { revisions, next: revision };
    const events = yield* eventsOf(state, revision, revisionChanges, filter);
    if (events === null && revisions.length > 0) return { revisions, next: revision };
    if (events === null) throw new RevisionTooLargeError(revision);
    for (const event of events) bytes += bytesOfEvent(event);
    revisions.push({ revision, events });
  }
  return { revisions, next };
}

export const bytesOfEvent = ({ kv, prevKv }: KeyEvent): number =>
  bytesOf(kv) + (prevKv === undefined ? 0 : bytesOf(prevKv));

/** Reads all changes in one large revision that match the filter. `first` is the batch that has already been read. */
function* readChanges(
  { changes, thresholds }: HistoryState,
  first: Entries<ChangeRecord>,
  revision: number,
  filter: EventFilter,
): Steps<readonly ChangeRecord[]> {
  const { stepEntries, stepBytes } = thresholds;
  thresholds.onMode?.('a revision is read in steps');
  const all: ChangeRecord[] = [];
  let bytes = 0;
  for (let found = first; found.length > 0;) {
    for (const [, change] of found) {
      if (!isNeeded(change, filter)) continue;
      all.push(change);
      bytes += bytesOf(change.hidden ?? { key: change.key, value: '' });
    }
    if (bytes > filter.maxBytes) throw new RevisionTooLargeError(revision);
    const rest = { from: `${found.at(-1)?.[0]}\0`, to: sortable(revision + 1) };
    found = yield* awaited(changes.read(rest, stepEntries, false, stepBytes));
  }
  return all;
}

/**
 * Whether a change record is needed to build the events that a filter selects. A change that the filter does not select
 * may be needed too: if a transaction changes a key twice, each of the two events is built from both change records.
 */
const isNeeded = ({ key, isDeletion, hidden }: ChangeRecord, { wants }: EventFilter): boolean =>
  wants(key, isDeletion) !== 'nothing' ||
  (hidden !== undefined && wants(key, false) !== 'nothing') ||
  wants(key, !isDeletion) === 'previous';

function byRevision(changes: Entries<ChangeRecord>): ReadonlyMap<number, ChangeRecord[]> {
  const found = new Map<number, ChangeRecord[]>();
  for (const [at, change] of changes) {
    const revision = revisionOf(at);
    const revisionChanges = found.get(revision);
    if (revisionChanges === undefined) found.set(revision, [change]);
    else revisionChanges.push(change);
  }
  return found;
}

/**
 * Builds the events of a revision, or returns null if they exceed `filter.maxBytes`. If a transaction changes a key
 * twice, `prevKv` of both events is the pair from before the transaction.
 */
export function* eventsOf(
  state: HistoryState,
  revision: number,
  changes: readonly CachedChange[],
  filter: EventFilter,
): Steps<KeyEvent[] | null> {
  const first = new Map<string, number>();
  const hidden = new Map<string, KeyValue>();
  if (changes.some(({ replaced }) => replaced === revision)) {
    for (const change of changes) {
      if (!first.has(change.key)) first.set(change.key, change.replaced);
      if (change.hidden !== undefined) hidden.set(change.key, change.hidden);
    }
  }
  const events: KeyEvent[] = [];
  let [bytes, pausedBytes] = [0, 0];
  for (const change of changes) {
    const { key, isDeletion, after, value } = change;
    const wanted = filter.wants(key, isDeletion);
    if (wanted === 'nothing') continue;
    const replaced = first.get(key) ?? change.replaced;
    // A put that creates a key has no `prevKv`, even if the same transaction has just deleted that key.
    const isPrevKept =
      wanted === 'previous' &&
      change.replaced > 0 &&
      replaced > 0 &&
      revision > state.compactRevision;
    const prevKv = isPrevKept ? yield* versionAt(state, key, replaced, change.before) : undefined;
    const kv = isDeletion
      ? tombstoneOf(key, revision)
      : (hidden.get(key) ??
        (after ? toPair(after, value) : yield* versionAt(state, key, revision)));
    if (kv === undefined) continue;
    const event = { isDeletion, kv, prevKv };
    events.push(event);
    bytes += bytesOfEvent(event);
    if (bytes > filter.maxBytes) return null;
    if (bytes - pausedBytes < state.thresholds.stepBytes) continue;
    pausedBytes = bytes;
    yield;
  }
  return events;
}

/**
 * Returns the key-value pair that was written to `key` at `revision`.
 *
 * @param known a version of the key that the caller already has. If it matches, no lookup is needed
 */
export function* versionAt(
  { live, old, values }: VersionsView,
  key: string,
  revision: number,
  known?: Version,
): Steps<KeyValue | undefined> {
  const candidate = known ?? (yield* valueAt(live, key));
  const version =
    candidate?.modRevision === revision ? candidate : yield* valueAt(old, oldKey(key, revision));
  return version && (yield* pairOf(values, version));
}

/** Creates a tombstone, which has only the key and the revision of its deletion. */
export const tombstoneOf = (key: string, modRevision: number): KeyValue => ({
  key,
  value: '',
  createRevision: 0,
  modRevision,
  version: 0,
  lease: 0n,
});

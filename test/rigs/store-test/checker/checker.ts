/**
 * Checks the responses that a store's clients received. No search is needed, because the store reports its own order:
 * each response has a revision, and the event history lists each revision's changes. It is enough to check that both
 * agree, and that the order respects real time.
 */

import type { TxnRequest, TxnResponse } from '../../../../src/store/api/kv.ts';
import { filterTypes, type WatchCreateRequest } from '../../../../src/store/api/watch.ts';
import { filterByRange, transact } from './model.ts';
import { mayBeStale } from './random-transactions.ts';
import { showOperations } from './ranges.ts';
import {
  firstIndexFromRevision,
  type Pair,
  type StoreEvent,
  showPair,
  Timeline,
  type Write,
} from './timeline.ts';

export type CallResult =
  | {
      readonly kind: 'ok';
      readonly revision: number;
      /** Whether the transaction's comparison succeeded, so that its writes were applied. */
      readonly succeeded: boolean;
      /** The values that the reads returned, followed by the previous value of each written key. */
      readonly values: readonly (string | null)[];
      /** How many keys were deleted. Default: 0 */
      readonly deleted?: number;
      /** The full response, for a transaction from `randomTransaction`. */
      readonly response?: TxnResponse;
    }
  /** The request was definitely rejected, and must never take effect. */
  | { readonly kind: 'refused' }
  /** The request's outcome is unknown: it may have taken effect, or may do so later. */
  | { readonly kind: 'unknown' };

/** A transaction's comparison: the key must have this value, or must not exist if the value is null. */
export interface Condition extends Write {
  /** The mod revision of this value, if the transaction compares that instead of the value. */
  readonly revision?: number;
}

/** A transaction: if `condition` holds, it reads, and then writes. Otherwise it only reads. */
export interface Call {
  readonly id: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly condition: Condition | null;
  readonly reads: readonly string[];
  /**
   * The transaction's puts and deletes. If there are any, at least one is a put, whose value identifies this
   * transaction.
   */
  readonly writes: readonly Write[];
  readonly answer: CallResult;
  /** A raw transaction, used instead of `condition`, `reads` and `writes`. See random-transactions.ts. */
  readonly drawn?: TxnRequest;
}

/** The events that one watch received, starting at revision `from`. */
export interface WatchRecord {
  readonly name: string;
  readonly from: number;
  /** The revision in the watch's progress notification. The watch must have received all events up to it. */
  readonly until?: number;
  readonly seen: readonly StoreEvent[];
  /** The watch's request. Default: all keys. */
  readonly request?: WatchCreateRequest;
}

/** Returns the ID of the request that wrote a value. Every written value starts with that ID. */
export const callIdOf = (value: string): number => Number.parseInt(value, 10);

/** Checks the clients' requests and responses against the store's event history. Returns one message per violation. */
export function checkCalls(calls: readonly Call[], events: readonly StoreEvent[]): string[] {
  const timeline = new Timeline(events);
  const byId = new Map(calls.map((call) => [call.id, call]));
  const { effects, violations } = attributeRevisions(timeline, byId);
  for (const call of calls) violations.push(...checkCall(call, timeline, effects.get(call.id)));
  violations.push(...checkRealTime(calls, effects));
  return violations;
}

/** Finds the revision in which each client request took effect, by matching written values to request IDs. */
function attributeRevisions(
  timeline: Timeline,
  calls: ReadonlyMap<number, Call>,
): { readonly effects: ReadonlyMap<number, number>; readonly violations: string[] } {
  const effects = new Map<number, number>();
  const violations: string[] = [];
  for (const [revision, events] of timeline.revisions) {
    const puts = events.filter(({ value }) => value !== null);
    // A put with `ignoreValue` keeps an earlier request's value, so identify the request by a put that changed the
    // value.
    const isNew = ({ key, value }: Write): boolean => timeline.valueAt(key, revision - 1) !== value;
    const { value } = puts.find(isNew) ?? puts[0] ?? { value: null };
    const call = value === null ? undefined : calls.get(callIdOf(value));
    if (call === undefined) {
      violations.push(
        `revision ${revision} contains changes that no client requested: ${showWrites(events)}`,
      );
      continue;
    }
    const earlier = effects.get(call.id);
    if (earlier !== undefined) {
      violations.push(
        `${showCall(call)} took effect twice: in revisions ${earlier} and ${revision}`,
      );
    }
    effects.set(call.id, revision);
    const expectedWrites = call.drawn
      ? transact(call.drawn, timeline, revision).writes
      : call.writes.filter(
          ({ key, value }) => value !== null || timeline.valueAt(key, revision - 1) !== null,
        );
    if (showWrites(expectedWrites) !== showWrites(events)) {
      violations.push(
        `${showCall(call)} made the wrong changes in revision ${revision}: ${showWrites(events)}`,
      );
    }
  }
  return { effects, violations };
}

function checkCall(call: Call, timeline: Timeline, effect: number | undefined): string[] {
  const { answer, condition, reads, writes } = call;
  const label = showCall(call);
  if (answer.kind === 'refused') {
    return effect === undefined
      ? []
      : [`${label} was refused, but took effect in revision ${effect}`];
  }
  if (answer.kind === 'unknown') return [];
  if (call.drawn) return checkAgainstModel(call.drawn, label, answer, timeline, effect);
  const { revision, succeeded, values, deleted = 0 } = answer;
  const hasWritten = succeeded && writes.length > 0;
  if (hasWritten && effect !== revision) {
    const where = effect === undefined ? 'is lost' : `took effect in revision ${effect}`;
    return [`${label} was acknowledged with revision ${revision}, and ${where}`];
  }
  if (!hasWritten && effect !== undefined) {
    return [`${label} reported a failed comparison, but took effect in revision ${effect}`];
  }
  const readRevision = hasWritten ? revision - 1 : revision;
  const reported = hasWritten ? [...reads, ...writes.map(({ key }) => key)] : reads;
  const violations = reported.flatMap((key, at) => {
    const expected = timeline.valueAt(key, readRevision);
    return values[at] === expected
      ? []
      : [`${label} read ${key} = ${values[at]} at revision ${readRevision}, expected ${expected}`];
  });
  const deletions = writes.filter(
    ({ key, value }) => value === null && timeline.valueAt(key, readRevision),
  );
  if (hasWritten && deletions.length !== deleted) {
    violations.push(`${label} reported ${deleted} deleted keys, expected ${deletions.length}`);
  }
  const holds =
    condition === null || timeline.valueAt(condition.key, readRevision) === condition.value;
  if (holds !== succeeded) {
    violations.push(
      `${label} returned succeeded=${succeeded} at revision ${readRevision}, expected ${holds}`,
    );
  }
  return violations;
}

/** Compares the full response with that of the reference model. */
function checkAgainstModel(
  request: TxnRequest,
  label: string,
  { revision, response }: Extract<CallResult, { kind: 'ok' }>,
  timeline: Timeline,
  effect: number | undefined,
): string[] {
  // For a read-only transaction, the revision in the response is the revision that was read.
  const expected = transact(request, timeline, effect ?? revision + 1);
  if ((effect !== undefined || expected.writes.length > 0) && effect !== revision) {
    const where = effect === undefined ? 'is lost' : `took effect in revision ${effect}`;
    return [`${label} was acknowledged with revision ${revision}, and ${where}`];
  }
  const reported = showOperations(response);
  const answers = showOperations(expected.response);
  const at = answers.findIndex((answer, at) => answer !== reported[at]);
  if (at < 0 && reported.length === answers.length) return [];
  return [`${label} reported ${reported[at]} at revision ${revision}, expected ${answers[at]}`];
}

/** Checks real-time order: a request that started after another completed must not be ordered before it by revision. */
function checkRealTime(calls: readonly Call[], effects: ReadonlyMap<number, number>): string[] {
  const ended = calls
    .filter(({ answer }) => answer.kind === 'ok')
    .sort((a, b) => a.endMs - b.endMs);
  const violations: string[] = [];
  let next = 0;
  let last: { readonly call: Call; readonly revision: number } | null = null;
  for (const call of [...calls].sort((a, b) => a.startMs - b.startMs)) {
    for (; next < ended.length; next++) {
      const earlier = ended[next] as Call;
      if (earlier.endMs >= call.startMs) break;
      const revision = earlier.answer.kind === 'ok' ? earlier.answer.revision : 0;
      if (last === null || revision > last.revision) last = { call: earlier, revision };
    }
    const effect = effects.get(call.id);
    const revision = effect ?? (call.answer.kind === 'ok' ? call.answer.revision : null);
    if (last === null || revision === null) continue;
    if (effect === undefined && call.drawn && mayBeStale(call.drawn)) continue;
    const isLate = effect === undefined ? revision < last.revision : revision <= last.revision;
    if (!isLate) continue;
    violations.push(
      `${showCall(call)} has revision ${revision}, although it began after ` +
        `${showCall(last.call)} had ended with revision ${last.revision}`,
    );
  }
  return violations;
}

/** Checks that some watch received an event for every revision. */
export function checkRevisions(events: readonly StoreEvent[], last: number): string[] {
  const known = new Set(events.map(({ revision }) => revision));
  const all = Array.from({ length: Math.max(0, last - 1) }, (_, at) => at + 2);
  return all
    .filter((revision) => !known.has(revision))
    .map((revision) => `no watch received an event for revision ${revision}`);
}

/** Checks that each watch received every event from its start revision once, in order, with the previous value. */
export function checkWatches(
  watches: readonly WatchRecord[],
  events: readonly StoreEvent[],
): string[] {
  const timeline = new Timeline(events);
  return watches.flatMap((watched) => checkWatchEvents(watched, events, timeline) ?? []);
}

/** Returns a watch's first violation, or null. `timeline` must be built from `events`. */
export function checkWatchEvents(
  { name, from, until, seen, request }: WatchRecord,
  events: readonly StoreEvent[],
  timeline: Timeline,
): string | null {
  const where = `the watch ${name} from revision ${from}`;
  const end = until === undefined ? events.length : firstIndexFromRevision(events, until + 1);
  const all = events.slice(firstIndexFromRevision(events, from), end);
  const expectedEvents =
    request === undefined ? all : all.filter((event) => matchesWatch(event, request));
  const count = until === undefined ? seen.length : expectedEvents.length;
  for (let at = 0; at < Math.max(count, seen.length); at++) {
    const [event, expected] = [seen[at], expectedEvents[at]];
    if (event === undefined || expected === undefined || showEvent(event) !== showEvent(expected)) {
      const known =
        until === undefined ? '' : `, despite a progress notification for revision ${until}`;
      return `${where} got ${showEvent(event)}, expected ${showEvent(expected)}${known}`;
    }
    const violation = checkEventPairs(event, expected, timeline);
    if (violation !== null) return `${where} ${violation}`;
  }
  return null;
}

/** Checks a watch event's key-value metadata and previous value. Returns a description of the violation, or null. */
function checkEventPairs(
  event: StoreEvent,
  expected: StoreEvent,
  timeline: Timeline,
): string | null {
  const { key, revision, before, previous } = event;
  // If one transaction put and then deleted the key, the revision's final state lacks the key, so compare with the
  // expected event instead.
  const pair = event.pair && (timeline.pairAt(key, revision) ?? expected.pair);
  if (event.pair && pair && showPair(event.pair) !== showPair(pair)) {
    return `got ${showPair(event.pair)}, expected ${showPair(pair)}`;
  }
  // A put that creates its key has no previous key-value, even if its transaction has just deleted one.
  const earlier = event.pair?.version === 1 ? null : timeline.pairAt(key, revision - 1);
  const [reported, expectedPrevious] =
    previous === undefined
      ? [before, earlier?.value ?? null]
      : [previous && showPair(previous), earlier && showPair(earlier)];
  if (reported === undefined || reported === expectedPrevious) return null;
  return `got the previous value ${reported} for ${key} at revision ${revision}, expected ${expectedPrevious}`;
}

function matchesWatch(event: Write, request: WatchCreateRequest): boolean {
  const filter = event.value === null ? filterTypes.noDelete : filterTypes.noPut;
  return filterByRange([event], request).length > 0 && !request.filters.includes(filter);
}

/** The state in a backup, as of its revision. */
export interface Backup {
  readonly revision: number;
  /** The backup's key-value pairs, sorted by key. */
  readonly pairs: readonly Pair[];
}

/** Checks that each backup contains exactly the key-value pairs that the store had at the backup's revision. */
export function checkBackups(backups: readonly Backup[], events: readonly StoreEvent[]): string[] {
  const timeline = new Timeline(events);
  return backups.flatMap(({ revision, pairs }) => {
    const [found, expected] = [pairs, timeline.stateAt(revision)].map((some) => some.map(showPair));
    const [surplus, missing] = [without(found, expected), without(expected, found)];
    if (surplus.length + missing.length === 0) return [];
    const [has, was] = [surplus, missing].map((some) => some.join(', ') || 'nothing');
    return [`a backup of revision ${revision} has ${has}, expected ${was}`];
  });
}

function without(some: readonly string[] = [], others: readonly string[] = []): string[] {
  const known = new Set(others);
  return some.filter((one) => !known.has(one));
}

const showEvent = (event: StoreEvent | undefined): string =>
  event === undefined ? 'nothing' : `${showWrites([event])} of revision ${event.revision}`;

export const showWrites = (writes: readonly Write[]): string =>
  [...writes]
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ key, value }) => (value === null ? `no ${key}` : `${key} = ${value}`))
    .join(', ');

function showCall({ id, startMs, endMs, condition, reads, writes, drawn }: Call): string {
  const parts = [
    ...(condition === null ? [] : [`if ${showWrites([condition])}`]),
    ...(reads.length === 0 ? [] : [`read ${reads.join(', ')}`]),
    ...(writes.length === 0 ? [] : [`write ${showWrites(writes)}`]),
  ];
  const what = parts.join('; ') || (drawn ? 'a transaction in calls.jsonl' : 'read a range');
  return `call ${id} (${what}; ${startMs.toFixed(0)} to ${endMs.toFixed(0)} ms)`;
}

/**
 * Delivers events to watches. A watch is *live* while it gets each revision as soon as this member has applied it. A
 * watch that begins in the past, or whose reader is slow, is *behind*: it reads the history step by step until it has
 * caught up. So a slow reader needs no buffer, and delays no other watch. Watches also fall behind when there are too
 * many events to deliver at once. They then get several revisions in each message, which costs much less.
 *
 * A watch gets every event of its keys once, in the order of revisions, and those of one revision together.
 */

import { messageOf } from '../../../common/message-of.ts';
import { readErrorOf } from '../../../persistence/disk/read-error.ts';
import { corruptionOf } from '../../../persistence/integrity/file-corruption.ts';
import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import {
  bytesOfEvent,
  type EventDetail,
  type EventFilter,
  eventsOf,
  type HistoryState,
  type KeyEvent,
  RevisionTooLargeError,
  readHistory,
} from '../../mvcc/history.ts';
import type { KeyRange } from '../../mvcc/ordered-map.ts';
import { releasing } from '../../mvcc/ordered-map.ts';
import type { RevisionChanges } from '../../mvcc/recent-changes.ts';
import { runSync, type Steps, stepByStep, tryRunSync } from '../../mvcc/steps.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { Log } from '../log/logger.ts';
import { pauses, wait } from '../pauses.ts';
import { RetainedHistory, type WatchedKeys } from './retained-history.ts';
import { WatchIndex } from './watch-index.ts';

export interface Watch extends KeyRange {
  /** The first revision whose events the watch still needs. */
  next: number;
  isWanted(event: KeyEvent): boolean;
  /** The data that this watch needs from the history. Default: the event. */
  wants?(isDeletion: boolean): EventDetail;
  /**
   * Watches with the same `groupKey` get identical messages from any given revision on, so they can catch up together.
   */
  readonly groupKey?: string;
  /** Whether the client currently cannot accept events of this size (backpressure). */
  isFull(bytes: number): boolean;
  /** Encodes a large event list in small steps ahead of `deliver`, so that it does not block the event loop. */
  prepare?(events: readonly KeyEvent[]): Steps<void>;
  /** Sends the events of one or more revisions, with `revision` in the response header. */
  deliver(revision: number, events: readonly KeyEvent[]): void;
  /** Called when the watch's next revision was compacted. The watch has ended. */
  compacted(compactRevision: number): void;
  /** Called when the watch's events are in a corrupt file. The watch has ended. */
  failed?(error: unknown): void;
}

export interface WatchHubOptions {
  readonly keyspace: () => WatchedKeys;
  readonly clock: Pick<Clock, 'after' | 'defer'>;
  readonly log: Log;
  readonly loop: EventLoop;
  /** Called when a watch is cancelled because its events in a single revision exceed `revisionBytes`. */
  readonly onTooLarge?: (watch: Watch, revision: number) => void;
}

/** The delay before retrying delivery to slow watch clients, in milliseconds. */
const slowReaderMs = 50;

export class WatchHub {
  readonly #options: WatchHubOptions;
  readonly #live = new WatchIndex<Watch>();
  readonly #behind = new Set<Watch>();
  /**
   * For each watch, the size of the last batch of events that its client could not accept. The batch is read again only
   * when the client can accept that many bytes.
   */
  readonly #refusedBytes = new WeakMap<Watch, number>();
  readonly #thresholds: Thresholds;
  readonly #retained: RetainedHistory;
  #keyspace: WatchedKeys;
  /** The live watches have all events up to this revision. */
  #liveRevision: number;
  #isAdvanceDue = false;
  #isCatchingUp = false;
  /** The number of failed history reads since all watches were last live. */
  #failures = 0;
  /** The number of events that were sent. */
  sentEvents = 0;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#keyspace = options.keyspace();
    this.#thresholds = this.#keyspace.thresholds;
    this.#retained = new RetainedHistory(options.clock, this.#thresholds);
    this.#liveRevision = this.#keyspace.revision;
  }

  get watchCount(): number {
    return this.#live.size + this.#behind.size;
  }

  get behindCount(): number {
    return this.#behind.size;
  }

  /** The revision up to which live watches have all events. */
  get revision(): number {
    this.advance();
    return this.#liveRevision;
  }

  add(watch: Watch): void {
    this.advance();
    const { compactRevision } = this.#keyspace;
    if (watch.next < compactRevision) watch.compacted(compactRevision);
    else if (watch.next > this.#liveRevision) this.#live.add(watch);
    else this.#fallBehind(watch);
  }

  delete(watch: Watch): void {
    if (!this.#live.delete(watch)) this.#behind.delete(watch);
  }

  /** Whether the watch has all events up to `this.revision`, and does not start at a future revision. */
  isCurrent(watch: Watch): boolean {
    return !this.#behind.has(watch) && watch.next <= this.#liveRevision + 1;
  }

  /** Called when the keyspace has changed. Defers the delivery to live watches. */
  changed(): void {
    if (this.#isAdvanceDue) return;
    this.#isAdvanceDue = true;
    this.#options.clock.defer(() => {
      this.#isAdvanceDue = false;
      this.advance();
    });
  }

  /** Preserves the history before a compaction, so that slightly lagging watches are not cancelled. */
  beforeCompaction(): void {
    this.advance();
    if (this.#behind.size > 0) this.#retained.retain(this.#keyspace);
  }

  /** Delivers all new events to the live watches. */
  advance(): void {
    const keyspace = this.#options.keyspace();
    const isReplaced = keyspace !== this.#keyspace;
    this.#keyspace = keyspace;
    if (isReplaced) this.#retained.dropBefore(Number.POSITIVE_INFINITY);
    const { revision } = keyspace;
    const recent = keyspace.recent.take(this.#liveRevision + 1, revision);
    if (this.#live.size > 0 && (isReplaced || revision > this.#liveRevision)) {
      if (isReplaced || recent === null) this.#moveAllBehind(this.#liveRevision + 1);
      else this.#notifyLive(recent);
    }
    this.#liveRevision = revision;
  }

  #notifyLive(recent: readonly RevisionChanges[]): void {
    this.#limitFanOut(recent);
    const state = this.#keyspace.view();
    const interest = this.#filterOf(this.#live);
    for (const { revision, changes } of recent) {
      // `events` is null if building them needs a disk read or too much memory. The watches then catch up
      // asynchronously.
      const events = tryRunSync(eventsOf(state, revision, changes, interest));
      if (events === null) {
        this.#moveAllBehind(revision);
        break;
      }
      for (const [watch, matched] of runSync(this.#matchWatches(this.#live, revision, events))) {
        if (watch.isFull(bytesOfEvents(matched))) this.#moveBehind(watch, revision);
        else this.#send(watch, revision, matched);
      }
    }
    state.release();
  }

  /**
   * Limits synchronous delivery to about `liveEvents` events. Watches on heavily watched keys catch up asynchronously
   * instead, so that they do not delay other watches.
   */
  #limitFanOut(recent: readonly RevisionChanges[]): void {
    const changeCount = recent.reduce((sum, { changes }) => sum + changes.length, 0);
    const maxWatches = Math.ceil(this.#thresholds.liveEvents / changeCount);
    if (this.#live.size <= maxWatches) return;
    for (const { key } of recent.flatMap(({ changes }) => changes)) {
      const watches: Watch[] = [];
      this.#live.find(key, (watch) => watches.push(watch));
      if (watches.length <= maxWatches) continue;
      this.#thresholds.onMode?.('a key has too many live watches');
      for (const watch of watches) this.#moveBehind(watch, this.#liveRevision + 1);
    }
  }

  #filterOf(index: WatchIndex<Watch>): EventFilter {
    const wants = (key: string, isDeletion: boolean): EventDetail =>
      wantedOf(index, key, isDeletion);
    return { wants, maxBytes: this.#thresholds.revisionBytes };
  }

  /** Maps each watch to the events that match it. */
  *#matchWatches(
    index: WatchIndex<Watch>,
    revision: number,
    events: readonly KeyEvent[],
  ): Steps<ReadonlyMap<Watch, KeyEvent[]>> {
    const { stepEntries } = this.#thresholds;
    const found = new Map<Watch, KeyEvent[]>();
    let work = 0;
    for (const event of events) {
      if (++work >= stepEntries) {
        work = 0;
        yield;
      }
      index.find(event.kv.key, (watch) => {
        work++;
        if (revision < watch.next || !watch.isWanted(event)) return;
        const matched = found.get(watch);
        if (matched === undefined) found.set(watch, [event]);
        else matched.push(event);
      });
    }
    return found;
  }

  #send(watch: Watch, revision: number, events: readonly KeyEvent[]): void {
    this.sentEvents += events.length;
    watch.deliver(revision, events);
  }

  #moveAllBehind(revision: number): void {
    this.#thresholds.onMode?.('live watches fall behind');
    for (const watch of this.#live.all()) this.#moveBehind(watch, revision);
  }

  /** Switches a watch from live delivery to catching up from the history, starting at `revision`. */
  #moveBehind(watch: Watch, revision: number): void {
    this.#live.delete(watch);
    watch.next = Math.max(watch.next, revision);
    this.#fallBehind(watch);
  }

  #fallBehind(watch: Watch): void {
    this.#behind.add(watch);
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    void this.#catchUp();
  }

  async #catchUp(): Promise<void> {
    const { clock, log, loop } = this.#options;
    const pause = pauses(loop);
    await new Promise<void>((resolve) => clock.defer(resolve));
    while (this.#behind.size > 0) {
      const group = this.#readyGroup();
      const hasRead = group.length > 0 && (await this.#sendHistory(group, pause));
      if (!hasRead) await wait(clock, slowReaderMs);
      this.#dropUnneeded();
    }
    this.#isCatchingUp = false;
    if (this.#failures > 1) log('info', 'the disk can be read again, so watches continue');
    this.#failures = 0;
  }

  #dropUnneeded(): void {
    if (this.#retained.firstRevision === Number.POSITIVE_INFINITY) return;
    let first = Number.POSITIVE_INFINITY;
    for (const { next } of this.#behind) first = Math.min(first, next);
    this.#retained.dropBefore(first);
  }

  /**
   * Corruption and disk errors end the watches, so that their clients fail over. Any other error is logged only on its
   * second occurrence: a single one may be transient, or caused by this member's shutdown.
   */
  #handleReadFailure(error: unknown, watches: readonly Watch[]): null {
    if (corruptionOf(error) !== null || readErrorOf(error) !== null) {
      for (const watch of watches) if (this.#behind.delete(watch)) watch.failed?.(error);
      return null;
    }
    this.#failures++;
    if (this.#failures === 2) {
      const { log } = this.#options;
      log('error', 'watches are paused, because the disk cannot be read', {
        error: messageOf(error),
        'problem-key': 'watches',
      });
    }
    return null;
  }

  /** The next group of lagging watches that can accept events, in round-robin order. */
  #readyGroup(): Watch[] {
    const group: Watch[] = [];
    for (const watch of this.#behind) {
      if (!watch.isFull(this.#refusedBytes.get(watch) ?? 0)) group.push(watch);
      else this.#thresholds.onMode?.('a watch waits for its reader');
      if (group.length === this.#thresholds.groupWatches) break;
    }
    for (const watch of group) {
      this.#behind.delete(watch);
      this.#behind.add(watch);
    }
    return group;
  }

  /** Sends these watches the next part of the history. Returns false if a disk read fails. A retry may succeed. */
  async #sendHistory(
    watches: readonly Watch[],
    pause: () => Promise<void> | null,
  ): Promise<boolean> {
    this.advance();
    const keyspace = this.#keyspace;
    const { compactRevision } = keyspace;
    const firstRevision = Math.min(compactRevision, this.#retained.firstRevision);
    for (const watch of watches) {
      if (watch.next < firstRevision && this.#behind.delete(watch))
        watch.compacted(compactRevision);
    }
    const identical = groupIdentical(watches.filter((watch) => this.#behind.has(watch)));
    if (identical.size === 0) return true;
    const index = new WatchIndex<Watch>();
    let from = Number.POSITIVE_INFINITY;
    for (const first of identical.keys()) {
      index.add(first);
      from = Math.min(from, first.next);
    }
    const view = this.#retained.viewFrom(from, keyspace);
    const { revision } = view;
    const reading = releasing(view, (state) =>
      stepByStep(this.#readBatch(index, state, from), pause),
    );
    const read = await reading.catch((error: unknown) =>
      error instanceof RevisionTooLargeError ? error : this.#handleReadFailure(error, watches),
    );
    if (read === null) return false;
    if (read instanceof RevisionTooLargeError)
      return await this.#bisect([...identical.values()], read, pause);
    const { eventsByWatch, postponed, next } = read;
    const readUpTo = next === null ? revision : next - 1;
    this.advance();
    // Handle watches without events first, so that they become live before this loop yields and new revisions arrive.
    const groups = [...identical].sort(
      ([a], [b]) => Number(eventsByWatch.has(a)) - Number(eventsByWatch.has(b)),
    );
    for (const [first, group] of groups) {
      if (postponed.has(first)) continue;
      if (group.length > 1) this.#thresholds.onMode?.('identical watches catch up together');
      const events = eventsByWatch.get(first);
      const bytes = bytesOfEvents(events ?? []);
      for (const watch of group) {
        const pausing = events && pause();
        if (pausing) await pausing;
        // During the pause, the watch may have been cancelled, or its client may have fallen behind.
        if (!this.#behind.has(watch)) continue;
        this.#refusedBytes.set(watch, bytes);
        if (watch.isFull(bytes)) continue;
        this.#refusedBytes.delete(watch);
        if (events !== undefined) this.#send(watch, revision, events);
        // Never move `next` backwards, because the watch may start after the revisions just read.
        watch.next = Math.max(watch.next, readUpTo + 1);
        // Make a caught-up watch live, unless delivering the events has cancelled it.
        if (watch.next > this.#liveRevision && this.#behind.delete(watch)) this.#live.add(watch);
      }
    }
    return true;
  }

  /**
   * Bisects the groups to find the watches whose events in one revision are too large. These watches are cancelled as
   * if the revision had been compacted, because every client handles that error by rereading its keys.
   */
  async #bisect(
    groups: readonly (readonly Watch[])[],
    { revision }: RevisionTooLargeError,
    pause: () => Promise<void> | null,
  ): Promise<boolean> {
    if (groups.length > 1) {
      const half = Math.ceil(groups.length / 2);
      const hasRead = await this.#sendHistory(groups.slice(0, half).flat(), pause);
      return hasRead && (await this.#sendHistory(groups.slice(half).flat(), pause));
    }
    for (const watch of groups.flat()) {
      if (!this.#behind.delete(watch)) continue;
      this.#thresholds.onMode?.('a revision is too large for a watch');
      this.#options.onTooLarge?.(watch, revision);
      watch.compacted(revision + 1);
    }
    return true;
  }

  /** The next events for these watches, and the revision at which to continue. */
  *#readBatch(index: WatchIndex<Watch>, state: HistoryState, from: number): Steps<HistoryBatch> {
    const { revisions, next: rest } = yield* readHistory(state, from, this.#filterOf(index));
    const eventsByWatch = new Map<Watch, KeyEvent[]>();
    let next = rest;
    let found = 0;
    for (const { revision, events } of revisions) {
      if (found >= this.#thresholds.groupEvents) {
        next = revision;
        break;
      }
      yield;
      for (const [watch, matched] of yield* this.#matchWatches(index, revision, events)) {
        found += matched.length;
        const earlier = eventsByWatch.get(watch);
        if (earlier === undefined) eventsByWatch.set(watch, matched);
        else for (const event of matched) earlier.push(event);
      }
    }
    const postponed = new Set<Watch>();
    let bytes = 0;
    for (const [watch, events] of eventsByWatch) {
      if (bytes > this.#thresholds.revisionBytes / 4) postponed.add(watch);
      else if (watch.prepare) yield* watch.prepare(events);
      bytes += bytesOfEvents(events);
    }
    if (postponed.size > 0) this.#thresholds.onMode?.('a group of watches is postponed');
    return { eventsByWatch, postponed, next };
  }
}

/** A part of the history, for a group of watches. */
interface HistoryBatch {
  readonly eventsByWatch: ReadonlyMap<Watch, KeyEvent[]>;
  /** The watches deferred to the next batch, because other watches' events have used up this batch's memory limit. */
  readonly postponed: ReadonlySet<Watch>;
  readonly next: number | null;
}

/** Groups of watches that get the same messages, keyed by the first watch of each. */
function groupIdentical(watches: readonly Watch[]): ReadonlyMap<Watch, readonly Watch[]> {
  const groups = new Map<unknown, [Watch, ...Watch[]]>();
  for (const watch of watches) {
    const { groupKey, next } = watch;
    const key = groupKey === undefined ? watch : `${next} ${groupKey}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [watch]);
    else group.push(watch);
  }
  return new Map(Array.from(groups.values(), (group) => [group[0], group]));
}

function wantedOf(index: WatchIndex<Watch>, key: string, isDeletion: boolean): EventDetail {
  let needed: EventDetail = 'nothing';
  index.find(key, (watch) => {
    const wanted = watch.wants?.(isDeletion) ?? 'event';
    if (needed !== 'previous' && wanted !== 'nothing') needed = wanted;
  });
  return needed;
}

function bytesOfEvents(events: readonly KeyEvent[]): number {
  let bytes = 0;
  for (const event of events) bytes += bytesOfEvent(event);
  return bytes;
}

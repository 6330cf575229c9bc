/**
 * A client's Watch stream. Its events are compared with the model's, using the checker of `raftwright test -w store`.
 */

import {
  type Event,
  eventTypes,
  type WatchCreateRequest,
  type WatchResponse,
  watchRequest,
  watchResponse,
} from '../../../src/store/api/watch.ts';
import { codes } from '../../../src/store/rpc/grpc/status.ts';
import { checkWatchEvents } from '../store-test/checker/checker.ts';
import { filterByRange } from '../store-test/checker/model.ts';
import type { StoreEvent } from '../store-test/checker/timeline.ts';
import type { Client, CompletedCall } from './client.ts';
import type { CallError, Sender } from './connection.ts';
import type { Exemption } from './exemptions.ts';
import type { MemberProcess } from './machine.ts';
import type { Operation } from './operations.ts';
import { isAllowed } from './users-model.ts';
import { show } from './world.ts';

interface Watch {
  readonly name: string;
  readonly request: WatchCreateRequest;
  readonly from: number;
  readonly seen: StoreEvent[];
  /** The revision of the latest progress notification. */
  until: number;
  /** Whether the watch's last message was a fragment. */
  isInMessage: boolean;
  /** The member's counters and compact revision when the watch was created. */
  readonly initial: MemberProcess['counts'] & { readonly compactRevision: number };
  /** The member's state when it was last known to have the history that the watch needs. */
  checkpoint: Checkpoint;
}

interface Checkpoint {
  readonly ms: number;
  /** The member's keyspace, which installing a snapshot replaces. */
  readonly keyspace: object;
  readonly writtenBytes: number;
}

/** A lower bound on the first revision that a watch has not received yet. */
const nextRevisionOf = ({ from, until, seen }: Watch): number =>
  Math.max(from, until + 1, (seen.at(-1)?.revision ?? 0) + 1);

const watchOperation = { method: 'Watch/Watch', text: 'Watch' };

export class WatchStream {
  readonly client: Client;
  readonly #call: Sender;
  /** The watch creation requests that the member has not answered yet, oldest first. */
  readonly #pendingRequests: WatchCreateRequest[];
  readonly #watches = new Map<number, Watch>();
  readonly #firstHistoryIndex: number;
  isOpen = true;

  constructor(client: Client, requests: readonly WatchCreateRequest[]) {
    this.client = client;
    this.#pendingRequests = [...requests];
    this.#firstHistoryIndex = client.localHistoryIndex;
    client.context.world.log(`${client.name}: Watch ${show(requests)}`);
    this.#call = client.connection.call('/etcdserverpb.Watch/Watch', {
      credentials: client.credentials,
      timeoutMs: Number.POSITIVE_INFINITY,
      onMessage: (message) => this.#receive(watchResponse.decode(message)),
      onEnd: (error) => this.#end(error),
    });
    for (const createRequest of requests) this.#call.send(watchRequest.encode({ createRequest }));
  }

  /** Whether each watch is known to have all events up to a revision. */
  hasAllUntil(revision: number): boolean {
    const watches = [...this.#watches.values()];
    // Do not wait if any watch starts at a future revision, because the stream then gets no progress notifications.
    if (!this.isOpen || watches.some(({ from }) => from > revision + 1)) return true;
    return this.#pendingRequests.length === 0 && watches.every(({ until }) => until >= revision);
  }

  /** Whether every watch on this stream has received an event at or after the given revision. */
  hasSeen(revision: number): boolean {
    const hasReachedRevision = ({ seen }: Watch): boolean =>
      (seen.at(-1)?.revision ?? 0) >= revision;
    return (
      this.#pendingRequests.length === 0 && [...this.#watches.values()].every(hasReachedRevision)
    );
  }

  /**
   * Waits until the stream has received all events up to the current revision, or has ended. Always resolves to true.
   */
  async catchUp(): Promise<true> {
    const { world, modelHistory } = this.client.context;
    for (;;) {
      this.requestProgress();
      if (this.hasAllUntil(modelHistory.model.state.revision)) return true;
      await world.sleep(20);
    }
  }

  requestProgress(): void {
    this.#call.send(watchRequest.encode({ progressRequest: {} }));
  }

  cancelOne(): void {
    const [watchId] = this.#watches.keys();
    if (watchId !== undefined) this.#call.send(watchRequest.encode({ cancelRequest: { watchId } }));
  }

  #receive(response: WatchResponse): void {
    const { created, canceled, events, compactRevision } = response;
    const [id, revision] = [Number(response.watchId), response.header?.revision ?? 0];
    // A message with events may carry an old revision in its header. As in etcd, the header of a cancellation due to
    // compaction has no revision.
    const states = this.client.statesFrom(created || canceled ? this.#firstHistoryIndex : 0);
    if (compactRevision === 0) this.client.checkHeader(watchOperation, response, states);
    if (created) return this.#begin(id, revision, response);
    const watch = this.#watches.get(id);
    if (id === -1) for (const each of this.#watches.values()) this.#check(each, revision);
    else if (watch === undefined)
      this.#fail(`${this.client.name} receives a response for the unknown watch ${id}`);
    else if (events.length > 0) this.#receiveEvents(watch, response);
    else if (!canceled) this.#check(watch, revision);
    else {
      this.#check(watch);
      this.#watches.delete(id);
      if (compactRevision > 0) this.#checkCancellation(watch, compactRevision);
    }
    const { keyspace } = this.client.connection.frontend.machine;
    for (const each of this.#watches.values())
      if (keyspace.compactRevision <= nextRevisionOf(each)) each.checkpoint = this.#checkpoint();
  }

  #checkpoint(): Checkpoint {
    const { keyspace } = this.client.connection.frontend.machine;
    const ms = this.client.context.world.clock.now();
    return { ms, keyspace, writtenBytes: keyspace.sizes.writtenBytes };
  }

  /** Describes the stream as a call that begins now, because only a current cause justifies an error. */
  #asCall(requestBytes = 0): CompletedCall<unknown>['call'] {
    const { connection, context, name } = this.client;
    return {
      isRead: true,
      connection,
      method: watchOperation.method,
      text: `${name}: Watch`,
      requestBytes,
      startMs: context.world.clock.now(),
      timeoutMs: Number.POSITIVE_INFINITY,
      earlier: [],
    };
  }

  #begin(id: number, revision: number, { canceled, cancelReason }: WatchResponse): void {
    const { client } = this;
    const request = this.#pendingRequests.shift() as WatchCreateRequest;
    const states = client.statesFrom(this.#firstHistoryIndex);
    const isPermitted: Operation['isPermitted'] = (_, { users }, user) =>
      isAllowed(users, user, { ...request, isWrite: false });
    if (canceled) {
      const message = cancelReason.replace(/^rpc error: .* desc = /, '');
      const code = /too many/.test(message) ? codes.resourceExhausted : codes.unknown;
      const completed = {
        reply: { error: { code, message } },
        local: states,
        hasWaited: false,
        call: this.#asCall(request.key.length + request.rangeEnd.length),
      };
      if (!client.isRejectedLocally({ isPermitted, request: new Uint8Array(0) }, completed))
        this.#fail(
          `the watch request ${show(request)} of ${client.name} was rejected: ${cancelReason}`,
        );
      return;
    }
    const name = `${id} of ${client.name}`;
    if (!client.mayBePermitted({ isPermitted }, states))
      this.#fail(`the watch ${name} was created, although its user may not read the watched keys`);
    const { process, frontend } = client.connection;
    const { compactRevision } = frontend.machine.keyspace;
    const initial = { ...process.counts, compactRevision };
    const from = request.startRevision || revision + 1;
    this.#watches.set(id, {
      name,
      request,
      from,
      seen: [],
      until: 0,
      isInMessage: false,
      initial,
      checkpoint: this.#checkpoint(),
    });
  }

  #receiveEvents(watch: Watch, { events, fragment, header }: WatchResponse): void {
    const { name, request, seen, initial } = watch;
    const revisions = events.map(({ kv }) => kv?.modRevision ?? 0);
    const [first = 0] = revisions;
    if (first <= watch.until)
      this.#fail(`the watch ${name} gets revision ${first} after a progress notification`);
    if (first === seen.at(-1)?.revision && !watch.isInMessage)
      this.#fail(`the watch ${name} gets revision ${first} in two messages`);
    if (revisions.some((revision) => revision > (header?.revision ?? 0)))
      this.#fail(`the watch ${name} gets events with a higher revision than the response header`);
    if (watch.from < initial.compactRevision)
      this.#fail(`the watch ${name} receives compacted events`);
    if (!request.prevKv && events.some(({ prevKv }) => prevKv))
      this.#fail(`the watch ${name} gets previous key-value pairs without having set prev_kv`);
    if (fragment) this.client.context.world.reach('events come in fragments');
    watch.isInMessage = fragment;
    for (const event of events) seen.push(this.#toStoreEvent(event, request));
  }

  #toStoreEvent({ type, kv: pair, prevKv }: Event, request: WatchCreateRequest): StoreEvent {
    const [key, revision] = [pair?.key ?? '', pair?.modRevision ?? 0];
    const isKept = revision > this.client.context.modelHistory.model.state.compactRevision;
    return {
      key,
      revision,
      ...(type === eventTypes.put && pair ? { value: pair.value, pair } : { value: null }),
      ...(request.prevKv && (isKept || prevKv) && { previous: prevKv ?? null }),
    };
  }

  /** Compares a watch's events with the model. If `until` is given, no event up to that revision may be missing. */
  #check(watch: Watch, until?: number): void {
    const { events, timeline } = this.client.context.modelHistory.model;
    const { name, request, from, seen } = watch;
    const watched = { name, request, from, seen, ...(until !== undefined && { until }) };
    const violation = checkWatchEvents(watched, events, timeline);
    if (violation !== null) this.#fail(violation);
    watch.until = Math.max(watch.until, until ?? 0);
  }

  /** A member may cancel a watch as compacted only if the next events are no longer available, or too large. */
  #checkCancellation(watch: Watch, compactRevision: number): void {
    const { name, request, from, initial } = watch;
    const { world, modelHistory } = this.client.context;
    const { process } = this.client.connection;
    world.reach('a watch ends as compacted');
    world.log(`  the watch ${name} ends as compacted at ${compactRevision}`);
    const last = modelHistory.model.timeline.revisions.get(compactRevision - 1) ?? [];
    if (
      process.counts.largeRevisions > initial.largeRevisions &&
      filterByRange(last, request).length > 0
    )
      return void world.recordExemption('largeRevision');
    const isCompacted =
      nextRevisionOf(watch) < compactRevision &&
      compactRevision <= modelHistory.model.state.compactRevision;
    if (isCompacted && from < initial.compactRevision) return;
    const cause = isCompacted ? this.#causeOfLostHistory(watch) : null;
    if (cause !== null) return void world.recordExemption(cause);
    const detail = `the watch ${name} from revision ${from} ends as compacted at ${compactRevision}`;
    world.fail('a watch that keeps up is not cancelled', detail);
  }

  /** A member retains compacted history for a watch, within limits of time and memory, unless a snapshot replaces it. */
  #causeOfLostHistory(watch: Watch): Exemption | null {
    const { keptHistoryMs, revisionBytes } = this.client.connection.process.thresholds;
    const [before, now] = [watch.checkpoint, this.#checkpoint()];
    if (now.keyspace !== before.keyspace) return 'replacedHistory';
    const compactedMs = this.client.context.modelHistory.compactedMs(nextRevisionOf(watch));
    const isExpired = now.ms - Math.max(before.ms, compactedMs) >= keptHistoryMs;
    const isTooLarge = now.writtenBytes - before.writtenBytes > revisionBytes;
    return isExpired || isTooLarge ? 'lostHistory' : null;
  }

  #end(error: CallError | null): void {
    this.isOpen = false;
    for (const watch of this.#watches.values()) this.#check(watch);
    if (error?.code === codes.unavailable)
      this.client.context.rejections.checkUnavailable({ ...this.#asCall(), error });
    if (error?.code === codes.internal)
      this.#fail(
        `the watch stream of ${this.client.name} ends with an internal error: ${error.message}`,
      );
  }

  #fail(detail: string): void {
    this.client.context.world.fail('watch events match the model', detail);
  }
}

/**
 * Under Maelstrom, a message between nodes costs about as much CPU time as a client's request, and
 * all processes share the same CPUs. So the number of messages limits throughput.
 *
 * This transport sends each message immediately while the node is idle, and batches messages while it is busy. It is a
 * token bucket: a batch of requests takes a token, and one token is added per *batch interval*. Responses linger for up
 * to a quarter of the interval, to share a line with other messages. The interval grows with the CPU load.
 *
 * A leader's batch costs two messages per follower. So beyond seven nodes, the interval also grows with the cluster
 * size and the round-trip time. In smaller clusters, only a long round trip increases it.
 *
 * A busy leader sends a batch only to as many followers as it needs for a majority. The others get their entries with
 * the next response to them, or one interval later.
 */

import { smallClusterSize } from '../../raft/settings.ts';
import type {
  Cancel,
  Clock,
  NodeId,
  PeerMessage,
  PeerMessageKind,
  Transport,
} from '../../replica/index.ts';

type InnerTransport<Command, Result> = Required<Omit<Transport<Command, Result>, 'measures'>>;

export interface PacingOptions {
  readonly clock: Clock;
  /** The other nodes. */
  readonly peers: readonly NodeId[];
  /** The recent CPU load, from 0 to 1. */
  readonly cpuLoad: () => number;
  /** The round-trip time to this node's followers, in milliseconds; 0 if it is not the leader. */
  readonly roundTripMs: () => number;
}

/** The capacity of the token bucket: the number of batches that an idle node may send back to back. */
const burst = 8;

/** The time between batches once the token bucket is empty, in milliseconds, at low and at high CPU load. */
const batchIntervalsMs = { idle: 10, busy: 35 };

/**
 * In a cluster of more than seven nodes, each additional node lengthens the batch interval by `ms` milliseconds or by
 * the fraction `share` of the round-trip time, whichever is larger.
 */
const perNode = { ms: 4, share: 0.04 };

/** A round-trip time above this threshold indicates congestion, so the excess is added to the batch interval. */
const longRoundTripMs = 350;

/**
 * The extra batch delay that is derived from the round-trip time is at most `ms` milliseconds, and at most the fraction
 * `share` of the round-trip time.
 */
const maxByRoundTrip = { ms: 300, share: 0.3 };

/**
 * As CPU utilization rises from `idle` to `busy`, the batch interval grows linearly from `batchIntervalsMs.idle` to
 * `batchIntervalsMs.busy`.
 */
const cpuLoadRange = { idle: 0.6, busy: 0.8 };

/** How long a response is held back to be sent together with other messages, as a fraction of the batch interval. */
const lingerShare = 1 / 4;

/** How a message is delayed while the node is busy. */
type Delay =
  /** Sent immediately, because elections and snapshots are rare. */
  | 'none'
  /** Waits briefly for other messages to the same node. */
  | 'linger'
  /** Waits for the next batch. */
  | 'batch';

const delayOf: { readonly [K in PeerMessageKind]: Delay } = {
  preVoteRequest: 'none',
  preVoteResponse: 'none',
  voteRequest: 'none',
  voteResponse: 'none',
  newerTerm: 'none',
  timeoutNow: 'none',
  snapshotRequest: 'none',
  snapshotResponse: 'none',
  appendResponse: 'linger',
  heartbeatResponse: 'linger',
  readIndexResponse: 'linger',
  forwardResponse: 'linger',
  forwardQuestion: 'linger',
  commitHint: 'linger',
  appendRequest: 'batch',
  heartbeatRequest: 'batch',
  readIndexRequest: 'batch',
  forwardRequest: 'batch',
};

const doNothing = (): void => {};

/** The outgoing messages queued for one peer. */
interface Queue<Command, Result> {
  messages: PeerMessage<Command, Result>[];
  /** Whether the next batch flushes this queue. */
  isInBatch: boolean;
  /** The time at which the queue is flushed, unless a batch flushes it earlier. */
  dueMs: number;
  cancel: Cancel;
  readonly flush: () => void;
}

export class PacingTransport<Command, Result> implements Transport<Command, Result> {
  readonly #inner: InnerTransport<Command, Result>;
  readonly #options: PacingOptions;
  readonly #queues = new Map<NodeId, Queue<Command, Result>>();
  /** The token bucket's level at the time `#refilledAtMs`. Each token allows one batch to be sent immediately. */
  #tokens = burst;
  #refilledAtMs: number;
  #isBatchDue = false;
  #batchIntervalMs = batchIntervalsMs.idle;
  /** The extra delay between batches for a large cluster or a long round-trip time. */
  #congestionDelayMs = 0;

  constructor(inner: InnerTransport<Command, Result>, options: PacingOptions) {
    this.#inner = inner;
    this.#options = options;
    this.#refilledAtMs = options.clock.now();
  }

  /** Sends a message immediately, or queues it for batching if the node is busy. */
  send(message: PeerMessage<Command, Result>): void {
    const { kind, to } = message;
    const queue = this.#queueTo(to);
    // Most queues hold only one message, so avoid `push` on an empty array, which allocates space for many elements.
    if (queue.messages.length === 0) queue.messages = [message];
    else add(queue.messages, message);
    const delay = delayOf[kind];
    this.#refill();
    const isBusy = this.#tokens < burst / 2;
    const lingerMs = isBusy ? lingerShare * this.#batchIntervalMs : 0;
    if (delay === 'none') this.#sendWithin(queue, 0);
    else if (delay === 'linger') this.#sendWithin(queue, lingerMs);
    else if (isBusy && this.#isOutsideQuorum(kind, to))
      this.#sendWithin(queue, this.#batchIntervalMs);
    else {
      queue.isInBatch = true;
      this.#scheduleBatch(lingerMs);
    }
  }

  reaches(peer: NodeId): boolean {
    return this.#inner.reaches(peer);
  }

  stop(): void {
    this.#inner.stop();
  }

  /** Whether this append or heartbeat can be delayed, because other reachable followers already form a quorum. */
  #isOutsideQuorum(kind: PeerMessageKind, to: NodeId): boolean {
    if (kind !== 'appendRequest' && kind !== 'heartbeatRequest') return false;
    const { peers } = this.#options;
    let needed = Math.ceil(peers.length / 2);
    for (const peer of peers) {
      if (!this.reaches(peer)) continue;
      if (peer === to) return false;
      if (--needed === 0) break;
    }
    return true;
  }

  #queueTo(node: NodeId): Queue<Command, Result> {
    const known = this.#queues.get(node);
    if (known !== undefined) return known;
    const queue: Queue<Command, Result> = {
      messages: [],
      isInBatch: false,
      dueMs: Number.POSITIVE_INFINITY,
      cancel: doNothing,
      flush: () => this.#flush(queue),
    };
    this.#queues.set(node, queue);
    return queue;
  }

  /** Refills the token bucket for the elapsed time, and adapts the batch interval to the CPU load. */
  #refill(): void {
    const nowMs = this.#options.clock.now();
    const gained = (nowMs - this.#refilledAtMs) / this.#batchIntervalMs;
    this.#tokens = Math.min(burst, this.#tokens + gained);
    this.#refilledAtMs = nowMs;
    const loadFraction =
      (this.#options.cpuLoad() - cpuLoadRange.idle) / (cpuLoadRange.busy - cpuLoadRange.idle);
    const extraMs =
      (batchIntervalsMs.busy - batchIntervalsMs.idle) * Math.min(1, Math.max(0, loadFraction));
    this.#batchIntervalMs = batchIntervalsMs.idle + extraMs + this.#congestionDelayMs;
  }

  #computeCongestionDelayMs(): number {
    const roundTripMs = this.#options.roundTripMs();
    const extraNodes = Math.max(0, this.#options.peers.length + 1 - smallClusterSize);
    const targetMs = Math.max(
      extraNodes * perNode.share * roundTripMs,
      roundTripMs - longRoundTripMs,
    );
    const maxMs = Math.min(maxByRoundTrip.share * roundTripMs, maxByRoundTrip.ms);
    return Math.max(extraNodes * perNode.ms, Math.min(targetMs, maxMs));
  }

  #scheduleBatch(minMs: number): void {
    if (this.#isBatchDue) return;
    this.#isBatchDue = true;
    this.#schedule(Math.max(minMs, (1 - this.#tokens) * this.#batchIntervalMs), this.#sendBatch);
  }

  readonly #sendBatch = (): void => {
    this.#isBatchDue = false;
    this.#congestionDelayMs = this.#computeCongestionDelayMs();
    this.#refill();
    this.#tokens = Math.max(0, this.#tokens - 1);
    for (const queue of this.#queues.values()) if (queue.isInBatch) this.#flush(queue);
  };

  #sendWithin(queue: Queue<Command, Result>, waitMs: number): void {
    const dueMs = this.#options.clock.now() + waitMs;
    if (dueMs >= queue.dueMs) return;
    queue.cancel();
    queue.dueMs = dueMs;
    queue.cancel = this.#schedule(waitMs, queue.flush);
  }

  /** Calls `action` after `waitMs`. The call is always asynchronous, even if the delay is 0. */
  #schedule(waitMs: number, action: () => void): Cancel {
    const { clock } = this.#options;
    if (waitMs > 0) return clock.after(waitMs, action);
    clock.defer(action);
    return doNothing;
  }

  #flush(queue: Queue<Command, Result>): void {
    queue.cancel();
    queue.dueMs = Number.POSITIVE_INFINITY;
    queue.isInBatch = false;
    const { messages } = queue;
    queue.messages = [];
    for (const message of messages) this.#inner.send(message);
  }
}

/** Appends a message to a peer's queue, or replaces an earlier queued message that the new one supersedes. */
function add<Command, Result>(
  messages: PeerMessage<Command, Result>[],
  message: PeerMessage<Command, Result>,
): void {
  const at = messages.findLastIndex(({ kind }) => kind === message.kind);
  const last = at === -1 ? undefined : messages[at];
  if (last !== undefined && isOutdated(last, message)) messages[at] = message;
  else messages.push(message);
}

type AnyMessage = PeerMessage<unknown, unknown>;

/** Whether `later` makes `earlier` unnecessary. Both were sent to the same node, in this order. */
export function isOutdated(earlier: AnyMessage, later: AnyMessage): boolean {
  if (earlier.kind !== later.kind || !('term' in earlier && 'term' in later)) return false;
  if (earlier.term !== later.term) return false;
  switch (later.kind) {
    // These messages carry only values that never decrease, such as the commit index, so the latest one suffices.
    case 'commitHint':
    case 'heartbeatRequest':
    case 'heartbeatResponse':
    case 'readIndexRequest':
      return true;
    case 'readIndexResponse':
      // A response with a null index is a rejection of just one request, so it does not supersede earlier responses.
      return later.index !== null;
    case 'appendResponse':
      return isAccepting(earlier) && isAccepting(later);
    default:
      return false;
  }
}

/** Whether the message is a successful append response. A later one covers all earlier ones in the same term. */
function isAccepting(message: AnyMessage): boolean {
  return message.kind === 'appendResponse' && message.result.kind === 'accepted';
}

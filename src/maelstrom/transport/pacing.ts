/**
 * Decides when messages to the other nodes are sent.
 *
 * A message costs the sender, Maelstrom and the receiver about as much processor time as a client's
 * request. So a busy node sends few, full messages, and an idle one sends each at once. A node may
 * send a few waves of requests immediately. After that, its requests leave in waves at a fixed
 * spacing, and its answers wait up to a quarter of that time for other messages to the same node.
 * On busy processors, the spacing is longer.
 *
 * A leader's wave costs two messages for each follower. So beyond seven nodes, the spacing also
 * grows with the cluster and with the round trip: a slow or overloaded network gets fewer waves.
 * Smaller clusters slow down only for a long round trip.
 *
 * In a wave that had to wait, a leader asks only as many followers as it needs for a majority. The
 * others get their entries with the next answer to them, or one spacing later.
 */

import { smallClusterSize } from '../../raft/settings.ts';
import type { Cancel, Clock, NodeId, PeerMessage, PeerMessageKind } from '../../replica/index.ts';

export interface PacingOptions<Command, Result> {
  readonly clock: Clock;
  /** The other nodes. */
  readonly peers: readonly NodeId[];
  /** Whether messages can reach a node, as far as is known. */
  readonly reaches: (peer: NodeId) => boolean;
  readonly send: (message: PeerMessage<Command, Result>) => void;
  /** The recent load of the processors, from 0 to 1. */
  readonly cpuLoad: () => number;
  /** The time in which this node's followers answer, in milliseconds; 0 if it does not lead. */
  readonly roundTripMs: () => number;
}

/** The number of waves that may be sent immediately. */
const burst = 8;

/** The time between later waves on idle and on busy processors, in milliseconds. */
const spacingsMs = { idle: 10, busy: 35 };

/** Each node beyond seven adds this time to the spacing, or this share of the round trip if more. */
const perNode = { ms: 4, share: 0.04 };

/** A longer round trip suggests a backlog. A cluster of any size adds the excess to the spacing. */
const longRoundTripMs = 350;

/** The most that the round trip adds to the spacing. */
const mostByRoundTrip = { ms: 300, share: 0.3 };

/** Between these loads, the spacing grows from the idle to the busy value. */
const loads = { idle: 0.6, busy: 0.8 };

/** The share of the spacing that an answer waits for other messages. */
const lingerShare = 1 / 4;

/** What a message waits for when the node is busy. */
type Patience =
  /** Nothing, because elections and snapshots are rare. */
  | 'none'
  /** Other messages to the same node, for a short time. */
  | 'company'
  /** The next wave. */
  | 'wave';

const patienceOf: { readonly [K in PeerMessageKind]: Patience } = {
  preVoteRequest: 'none',
  preVoteResponse: 'none',
  voteRequest: 'none',
  voteResponse: 'none',
  newerTerm: 'none',
  timeoutNow: 'none',
  snapshotRequest: 'none',
  snapshotResponse: 'none',
  appendResponse: 'company',
  heartbeatResponse: 'company',
  readIndexResponse: 'company',
  forwardResponse: 'company',
  forwardQuestion: 'company',
  commitHint: 'company',
  appendRequest: 'wave',
  heartbeatRequest: 'wave',
  readIndexRequest: 'wave',
  forwardRequest: 'wave',
};

const doNothing = (): void => {};

/** The messages that wait for one node. */
interface Queue<Command, Result> {
  messages: PeerMessage<Command, Result>[];
  /** Whether the next wave sends it. */
  isInWave: boolean;
  /** When it is sent if no wave comes before. */
  dueMs: number;
  cancel: Cancel;
  readonly leave: () => void;
}

export class Pacing<Command, Result> {
  readonly #options: PacingOptions<Command, Result>;
  readonly #queues = new Map<NodeId, Queue<Command, Result>>();
  /** The number of waves that could be sent immediately at `#countedAtMs`. */
  #inHand = burst;
  #countedAtMs: number;
  #isWaveDue = false;
  #spacingMs = spacingsMs.idle;
  /** The part of the spacing that a large cluster or a long round trip adds. */
  #crowdingMs = 0;

  constructor(options: PacingOptions<Command, Result>) {
    this.#options = options;
    this.#countedAtMs = options.clock.now();
  }

  /** Sends a message at once, or when it is efficient. */
  send(message: PeerMessage<Command, Result>): void {
    const { kind, to } = message;
    const queue = this.#queueTo(to);
    // Most queues get one message, and `push` would allocate room for many.
    if (queue.messages.length === 0) queue.messages = [message];
    else add(queue.messages, message);
    const patience = patienceOf[kind];
    this.#count();
    const hasMuchToSay = this.#inHand < burst / 2;
    const companyMs = hasMuchToSay ? lingerShare * this.#spacingMs : 0;
    if (patience === 'none') this.#sendWithin(queue, 0);
    else if (patience === 'company') this.#sendWithin(queue, companyMs);
    else if (hasMuchToSay && this.#isSpare(kind, to)) this.#sendWithin(queue, this.#spacingMs);
    else {
      queue.isInWave = true;
      this.#scheduleWave(companyMs);
    }
  }

  /** Whether the leader can expect a majority without this follower. */
  #isSpare(kind: PeerMessageKind, to: NodeId): boolean {
    if (kind !== 'appendRequest' && kind !== 'heartbeatRequest') return false;
    const { peers, reaches } = this.#options;
    let needed = Math.ceil(peers.length / 2);
    for (const peer of peers) {
      if (!reaches(peer)) continue;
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
      isInWave: false,
      dueMs: Number.POSITIVE_INFINITY,
      cancel: doNothing,
      leave: () => this.#leave(queue),
    };
    this.#queues.set(node, queue);
    return queue;
  }

  /** Updates the number of waves that may be sent immediately. */
  #count(): void {
    const nowMs = this.#options.clock.now();
    const gained = (nowMs - this.#countedAtMs) / this.#spacingMs;
    this.#inHand = Math.min(burst, this.#inHand + gained);
    this.#countedAtMs = nowMs;
    const busyness = (this.#options.cpuLoad() - loads.idle) / (loads.busy - loads.idle);
    const longer = (spacingsMs.busy - spacingsMs.idle) * Math.min(1, Math.max(0, busyness));
    this.#spacingMs = spacingsMs.idle + longer + this.#crowdingMs;
  }

  #chooseCrowdingMs(): number {
    const roundTripMs = this.#options.roundTripMs();
    const beyond = Math.max(0, this.#options.peers.length + 1 - smallClusterSize);
    const wantedMs = Math.max(beyond * perNode.share * roundTripMs, roundTripMs - longRoundTripMs);
    const mostMs = Math.min(mostByRoundTrip.share * roundTripMs, mostByRoundTrip.ms);
    return Math.max(beyond * perNode.ms, Math.min(wantedMs, mostMs));
  }

  #scheduleWave(leastMs: number): void {
    if (this.#isWaveDue) return;
    this.#isWaveDue = true;
    this.#soon(Math.max(leastMs, (1 - this.#inHand) * this.#spacingMs), this.#sendWave);
  }

  readonly #sendWave = (): void => {
    this.#isWaveDue = false;
    this.#crowdingMs = this.#chooseCrowdingMs();
    this.#count();
    this.#inHand = Math.max(0, this.#inHand - 1);
    for (const queue of this.#queues.values()) if (queue.isInWave) this.#leave(queue);
  };

  #sendWithin(queue: Queue<Command, Result>, waitMs: number): void {
    const dueMs = this.#options.clock.now() + waitMs;
    if (dueMs >= queue.dueMs) return;
    queue.cancel();
    queue.dueMs = dueMs;
    queue.cancel = this.#soon(waitMs, queue.leave);
  }

  /** Calls `action` after `waitMs`, but never before the current work is done. */
  #soon(waitMs: number, action: () => void): Cancel {
    const { clock } = this.#options;
    if (waitMs > 0) return clock.after(waitMs, action);
    clock.defer(action);
    return doNothing;
  }

  #leave(queue: Queue<Command, Result>): void {
    queue.cancel();
    queue.dueMs = Number.POSITIVE_INFINITY;
    queue.isInWave = false;
    const { messages } = queue;
    queue.messages = [];
    for (const message of messages) this.#options.send(message);
  }
}

/** Adds a message, in place of an earlier one that it makes unnecessary. */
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
    // Rounds, request numbers and commit indices only grow, so the last one includes the others.
    case 'commitHint':
    case 'heartbeatRequest':
    case 'heartbeatResponse':
    case 'readIndexRequest':
      return true;
    case 'readIndexResponse':
      // Without an index it is a refusal, and refuses only the request that it answers.
      return later.index !== null;
    case 'appendResponse':
      return isAccepting(earlier) && isAccepting(later);
    default:
      return false;
  }
}

/** Whether the message says how much is durable, which only grows. */
function isAccepting(message: AnyMessage): boolean {
  return message.kind === 'appendResponse' && message.result.kind === 'accepted';
}

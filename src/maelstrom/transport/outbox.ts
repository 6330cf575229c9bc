/**
 * Holds the messages for one peer, and decides when they leave. Under Maelstrom, a line between nodes costs about as
 * much CPU time as a client's request, so each one should carry many messages.
 *
 * Messages for an idle peer leave at the end of their turn. While an envelope is unanswered, messages accumulate, and leave
 * together when the response arrives. So envelopes grow with the load, as in group commit.
 *
 * On a slow network, waiting for the response would add a round trip to each request. So the next envelope also leaves
 * after a delay, which is proportional to the number of unanswered ones. With 5 nodes and a round trip of 200 ms,
 * about 7 envelopes are in flight, 28 ms apart. If the network is congested, more are unanswered, and the sender slows down.
 */

import type { NodeId } from '../../raft/index.ts';
import { smallClusterSize } from '../../raft/settings.ts';
import type { PeerMessage } from '../../replica/transport.ts';
import { answers, supersedes } from './message-pairs.ts';

type Message = PeerMessage<unknown, unknown>;

/** The delay for each unanswered envelope. It is multiplied by the number of peers, which all share one network. */
const delayPerEnvelopeMs = 1;

/**
 * A broadcast costs two messages per follower, so in a large cluster even prompt responses would saturate Maelstrom.
 * Each node beyond `smallClusterSize` adds this much to the minimum interval between broadcasts.
 */
const broadcastDelayPerNodeMs = 4;

/** Envelopes are at most this fraction of the election timeout apart, so that waiting never causes an election. */
const maxDelayShare = 1 / 4;

/** Limits the memory for a peer that is down. Older envelopes are treated as lost. */
const maxUnanswered = 64;

/** How long a message may wait, in ascending order. The most urgent message of an outbox takes the others along. */
const patience = { none: 0, whileBacklogged: 1, whileUnanswered: 2, broadcast: 3 } as const;

function patienceOf({ kind }: Message): number {
  switch (kind) {
    case 'appendRequest':
    case 'heartbeatRequest':
      return patience.broadcast;
    case 'forwardRequest':
    case 'readIndexRequest':
    case 'commitHint':
      return patience.whileUnanswered;
    case 'forwardResponse':
    case 'readIndexResponse':
      return patience.whileBacklogged;
    default:
      // The leader waits for acknowledgements, and the other kinds are rare.
      return patience.none;
  }
}

function expectsResponse(message: Message): boolean {
  return patienceOf(message) >= patience.whileUnanswered && message.kind !== 'commitHint';
}

export class Outbox {
  readonly peer: NodeId;
  readonly #clusterSize: number;
  readonly #electionTimeoutMs: () => number;
  #messages: Message[] = [];
  /** The patience of the most urgent message. */
  #patience: number = patience.broadcast;
  /** The last request of each unanswered envelope, oldest first. */
  readonly #unanswered: Message[] = [];
  /** When the last envelope with a request was sent. */
  #sentMs = Number.NEGATIVE_INFINITY;

  /** @param clusterSize the number of nodes, including this one */
  constructor(peer: NodeId, clusterSize: number, electionTimeoutMs: () => number) {
    this.peer = peer;
    this.#clusterSize = clusterSize;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  add(message: Message): void {
    const messages = this.#messages;
    let at = messages.length - 1;
    while (at >= 0 && messages[at]?.kind !== message.kind) at--;
    if (at !== -1 && supersedes(message, messages[at] as Message)) messages[at] = message;
    else messages.push(message);
    this.#patience = Math.min(this.#patience, patienceOf(message));
  }

  /** Call this for each message from the peer, because it may answer an envelope. */
  recordReceived(message: Message): void {
    const unanswered = this.#unanswered;
    let at = unanswered.length - 1;
    while (at >= 0 && !answers(message, unanswered[at] as Message)) at--;
    // Earlier envelopes were either lost or overtaken, so stop waiting for them too.
    for (; at >= 0; at--) unanswered.shift();
  }

  /** When the messages should leave. Infinite while there are none. */
  get dueMs(): number {
    return this.#messages.length === 0 ? Number.POSITIVE_INFINITY : this.#sentMs + this.#delayMs();
  }

  #delayMs(): number {
    const size = this.#clusterSize;
    const count = this.#unanswered.length;
    const isBacklogged = count > 1 || size > smallClusterSize;
    if (this.#patience <= (isBacklogged ? patience.none : patience.whileBacklogged)) return 0;
    const extraNodes = this.#patience === patience.broadcast ? size - smallClusterSize : 0;
    const delayMs = Math.max(
      delayPerEnvelopeMs * (size - 1) * count,
      broadcastDelayPerNodeMs * extraNodes,
    );
    return delayMs === 0 ? 0 : Math.min(delayMs, maxDelayShare * this.#electionTimeoutMs());
  }

  /** Empties the outbox, and returns the messages that must now be sent. */
  take(nowMs: number): readonly Message[] {
    const messages = this.#messages;
    this.#messages = [];
    this.#patience = patience.broadcast;
    const request = messages.findLast(expectsResponse);
    if (request !== undefined) {
      this.#sentMs = nowMs;
      if (this.#unanswered.push(request) > maxUnanswered) this.#unanswered.shift();
    }
    return messages;
  }
}

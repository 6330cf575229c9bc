/**
 * Batches the messages to each peer, because under Maelstrom a message between nodes costs about as much CPU time as a
 * client's request.
 *
 * A message to an idle peer leaves at once. While a batch is unanswered, messages accumulate, and leave together when
 * the response arrives. So batches grow with the load, as in group commit.
 *
 * On a slow network, waiting for the response would add a round trip to each request. So the next batch also leaves
 * after a delay, which is proportional to the number of unanswered batches. With 5 nodes and a round trip of 200 ms,
 * about 7 batches are in flight, 28 ms apart. If the network is congested, more are unanswered, and the sender slows down.
 */

import type { NodeId } from '../../raft/index.ts';
import { smallClusterSize } from '../../raft/settings.ts';
import type {
  Cancel,
  Clock,
  PeerMessage,
  PeerMessageKind,
  Transport,
} from '../../replica/index.ts';
import { answers, supersedes } from './message-pairs.ts';

interface InnerTransport<Command, Result>
  extends Required<Pick<Transport<Command, Result>, 'reaches' | 'stop'>> {
  sendBatch(messages: readonly PeerMessage<Command, Result>[]): void;
}

export interface BatchingOptions {
  readonly clock: Clock;
  /** The number of nodes, including this one. */
  readonly clusterSize: number;
  readonly electionTimeoutMs: () => number;
}

/** The delay for each unanswered batch. It is multiplied by the number of peers, which all share one network. */
const delayPerBatchMs = 1;

/**
 * A broadcast costs two messages per follower, so in a large cluster even prompt responses would saturate Maelstrom.
 * Each node beyond `smallClusterSize` adds this much to the minimum interval between broadcasts.
 */
const broadcastDelayPerNodeMs = 4;

/** Batches are at most this fraction of the election timeout apart, so that batching never causes an election. */
const maxDelayShare = 1 / 4;

/** Limits the memory for a peer that is down. Older batches are treated as lost. */
const maxUnanswered = 64;

type Role =
  /** A leader's request, which goes to every follower. */
  | 'broadcast'
  /** A follower's request on behalf of a client. */
  | 'request'
  /** A leader's response to a follower's request. It leaves at once, but waits like a notice on a backlogged link or in a large cluster. */
  | 'clientResponse'
  /** Waits for the next batch, but gets no response. */
  | 'notice'
  /** Leaves at once, with all queued messages. The leader waits for acknowledgements, and the other kinds are rare. */
  | 'urgent';

const roleOf: { readonly [K in PeerMessageKind]: Role } = {
  appendRequest: 'broadcast',
  heartbeatRequest: 'broadcast',
  forwardRequest: 'request',
  readIndexRequest: 'request',
  forwardResponse: 'clientResponse',
  readIndexResponse: 'clientResponse',
  forwardQuestion: 'notice',
  commitHint: 'notice',
  appendResponse: 'urgent',
  heartbeatResponse: 'urgent',
  preVoteRequest: 'urgent',
  preVoteResponse: 'urgent',
  voteRequest: 'urgent',
  voteResponse: 'urgent',
  newerTerm: 'urgent',
  timeoutNow: 'urgent',
  snapshotRequest: 'urgent',
  snapshotResponse: 'urgent',
};

/** Queues outgoing messages, and passes each peer's batch to the inner transport. */
export class BatchingTransport<Command, Result> implements Transport<Command, Result> {
  readonly #inner: InnerTransport<Command, Result>;
  readonly #options: BatchingOptions;
  readonly #queues = new Map<NodeId, PeerQueue<Command, Result>>();

  constructor(inner: InnerTransport<Command, Result>, options: BatchingOptions) {
    this.#inner = inner;
    this.#options = options;
  }

  send(message: PeerMessage<Command, Result>): void {
    const queue = this.#queues.get(message.to) ?? new PeerQueue(this.#inner, this.#options);
    this.#queues.set(message.to, queue);
    queue.push(message);
  }

  /** Call this for each incoming message, because it may answer a batch. */
  recordReceived(message: PeerMessage<Command, Result>): void {
    this.#queues.get(message.from)?.recordReceived(message);
  }

  reaches(peer: NodeId): boolean {
    return this.#inner.reaches(peer);
  }

  stop(): void {
    this.#inner.stop();
  }
}

/** The next batch for one peer, and the batches that the peer has not answered yet. */
class PeerQueue<Command, Result> {
  readonly #inner: InnerTransport<Command, Result>;
  readonly #options: BatchingOptions;
  #messages: PeerMessage<Command, Result>[] = [];
  /** The last request of each unanswered batch, oldest first. */
  readonly #unanswered: PeerMessage<Command, Result>[] = [];
  /** When the last batch with a request was sent. */
  #sentMs = Number.NEGATIVE_INFINITY;
  /** When the next batch leaves. Infinite while it is empty. */
  #dueMs = Number.POSITIVE_INFINITY;
  #cancelTimer: Cancel | null = null;

  constructor(inner: InnerTransport<Command, Result>, options: BatchingOptions) {
    this.#inner = inner;
    this.#options = options;
  }

  push(message: PeerMessage<Command, Result>): void {
    const at = this.#messages.findLastIndex(({ kind }) => kind === message.kind);
    const earlier = at === -1 ? undefined : this.#messages[at];
    if (earlier !== undefined && supersedes(message, earlier)) this.#messages[at] = message;
    else this.#messages.push(message);
    this.#schedule(message);
  }

  recordReceived(message: PeerMessage<Command, Result>): void {
    const at = this.#unanswered.findLastIndex((request) => answers(message, request));
    if (at === -1) return;
    // Earlier batches were either lost or overtaken, so stop waiting for them too.
    this.#unanswered.splice(0, at + 1);
    for (const queued of this.#messages) this.#schedule(queued);
  }

  /** How long after the previous batch a message may leave. */
  #delayMs(role: Role): number {
    const { clusterSize, electionTimeoutMs } = this.#options;
    const hasSpareCapacity = this.#unanswered.length <= 1 && clusterSize <= smallClusterSize;
    if (role === 'urgent' || (role === 'clientResponse' && hasSpareCapacity)) return 0;
    const delayMs = Math.max(
      delayPerBatchMs * (clusterSize - 1) * this.#unanswered.length,
      role === 'broadcast' ? broadcastDelayPerNodeMs * (clusterSize - smallClusterSize) : 0,
    );
    return Math.min(delayMs, maxDelayShare * electionTimeoutMs());
  }

  /** Makes the next batch leave no later than this message is due. */
  #schedule({ kind }: PeerMessage<Command, Result>): void {
    const dueMs = this.#sentMs + this.#delayMs(roleOf[kind]);
    if (dueMs >= this.#dueMs) return;
    const { clock } = this.#options;
    const waitMs = dueMs - clock.now();
    this.#cancelTimer?.();
    if (waitMs > 0) {
      this.#dueMs = dueMs;
      this.#cancelTimer = clock.after(waitMs, this.#flush);
    } else {
      // Wait until the current input is handled, because it may add more messages.
      this.#dueMs = Number.NEGATIVE_INFINITY;
      clock.defer(this.#flush);
    }
  }

  readonly #flush = (): void => {
    const batch = this.#messages;
    this.#messages = [];
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#cancelTimer = null;
    const request = batch.findLast(expectsResponse);
    if (request !== undefined) {
      this.#sentMs = this.#options.clock.now();
      if (this.#unanswered.push(request) > maxUnanswered) this.#unanswered.shift();
    }
    this.#inner.sendBatch(batch);
  };
}

function expectsResponse({ kind }: { readonly kind: PeerMessageKind }): boolean {
  return roleOf[kind] === 'broadcast' || roleOf[kind] === 'request';
}

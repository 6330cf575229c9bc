/**
 * A transport that routes around broken links. While any path of working links leads from one node
 * to another, messages arrive, and the protocol above behaves as if the nodes had a direct link.
 * This improves availability only: the protocol is correct without it.
 *
 * Normally a message goes directly to its receiver, and nothing else is sent. When a peer does not
 * answer for much longer than usual, this node starts a survey of all links (survey.ts). Within a
 * few network delays, every node knows which links work. From then on, a message takes the shortest
 * path. Its sender writes the path into it, so there is only one copy of it, and it passes each
 * node at most once. While a link is missing, surveys are repeated from time to time, to detect
 * when it works again.
 */

import type { NodeId } from '../../raft/index.ts';
import { numbersPerLife } from '../../raft/life.ts';
import type { Cancel, Clock } from '../clock.ts';
import type { PeerMessageKind } from '../parse-peer-message.ts';
import { Conversation, longBytes, RecentNumbers } from './conversation.ts';
import type { Packet, RelayedPacket } from './packet.ts';
import { Survey, type SurveyWord } from './survey.ts';

/** The fields of a message that this transport uses. */
export interface Addressed {
  readonly kind: PeerMessageKind;
  readonly from: NodeId;
  readonly to: NodeId;
}

/** The options of a relaying transport: the cluster, its links, and the form of messages. */
export interface RelayingTransportOptions<Message extends Addressed, Payload> {
  /** This node's id. */
  readonly id: NodeId;
  /** All nodes of the cluster, including this one. `add` adds others. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  /** Identifies this run of the node: a number below 2 ** 29, different after each start. */
  readonly life: number;
  /** Sends a packet over the direct link to a node. */
  readonly sendOver: (to: NodeId, packet: Packet<Payload>) => void;
  /** Converts a message to the form that the links carry. */
  readonly encode: (message: Message) => Payload;
  /** Converts a received payload to a message; null when it is malformed. */
  readonly decode: (from: NodeId, payload: Payload) => Message | null;
  /** Receives each message that has arrived for this node. */
  readonly deliver: (message: Message) => void;
  /** Recent messages to this peer may be lost. New ones will probably arrive. */
  readonly onLost: (peer: NodeId) => void;
}

/** How long a node collects survey messages before it sends its own, in milliseconds. */
const gatheringMs = 4;

/** The time between surveys while links are missing, in milliseconds. */
const surveyIntervalMs = 1000;

/** The settling time on the fastest network, and before anything was measured. */
const minSettlingMs = 100;
const firstSettlingMs = 500;

/** After a survey without a fault, the next one starts at least this much later. */
const pauseAfterNoneMs = 500;

interface Peer {
  readonly id: NodeId;
  readonly conversation: Conversation;
  /** The nodes that a message to this peer passes, the peer itself last. */
  path: readonly NodeId[];
  /** The peer has not answered in time, and no answer or survey has reached this node since. */
  isDoubted: boolean;
  readonly seen: RecentNumbers;
}

/**
 * Carries messages between the nodes of a cluster, around broken links, as long as a path of
 * working links exists. If no path is known, it tries the direct link. docs/protocol.md describes
 * how.
 */
export class RelayingTransport<Message extends Addressed, Payload> {
  readonly #options: RelayingTransportOptions<Message, Payload>;
  readonly #nodes: NodeId[];
  readonly #peers = new Map<NodeId, Peer>();
  readonly #survey: Survey;
  #nextNumber: number;
  /** Whether links are missing or being checked. */
  #isSurveying = false;
  #surveyStartMs = Number.NEGATIVE_INFINITY;
  #isSurveyDue = false;
  /** The time from this node's survey message to the first sign that another node received it. */
  readonly #surveyTrip: { meanMs: number | null; isMeasured: boolean } = {
    meanMs: null,
    isMeasured: false,
  };
  #cancelWatch: Cancel | null = null;
  #cancelNextSurvey: Cancel = () => {};
  #isStopped = false;

  constructor(options: RelayingTransportOptions<Message, Payload>) {
    this.#options = options;
    const { id, nodes, life } = options;
    this.#nodes = [...nodes];
    this.#survey = new Survey(id, this.#nodes);
    this.#nextNumber = life * numbersPerLife;
    for (const node of nodes) if (node !== id) this.#addPeer(node);
  }

  /** Adds a node to the cluster. */
  add(node: NodeId): void {
    if (this.#nodes.includes(node)) return;
    this.#nodes.push(node);
    this.#addPeer(node);
  }

  /** Removes a node from the cluster, so that its links are not missed. */
  remove(node: NodeId): void {
    const at = this.#nodes.indexOf(node);
    if (at < 0 || node === this.#options.id) return;
    this.#nodes.splice(at, 1);
    this.#peers.delete(node);
    // Paths may lead through it.
    for (const peer of this.#peers.values()) if (peer.path.includes(node)) peer.path = [peer.id];
  }

  #addPeer(peer: NodeId): void {
    this.#peers.set(peer, {
      id: peer,
      conversation: new Conversation(),
      path: [peer],
      isDoubted: false,
      seen: new RecentNumbers(),
    });
  }

  /** Whether messages to a node, and its answers, can arrive, as far as is known. */
  reaches(node: NodeId): boolean {
    return this.#peers.get(node)?.isDoubted !== true;
  }

  /**
   * Sends a message. An unknown receiver must be a new member, so it is added: other nodes may
   * already have links to it.
   */
  send(message: Message): void {
    const { to } = message;
    if (this.#isStopped || to === this.#options.id) return;
    const peer = this.#peers.get(to);
    if (peer === undefined) {
      this.add(to);
      return this.send(message);
    }
    const { clock, encode } = this.#options;
    if (peer.conversation.noteSent(message.kind, clock.now())) this.#watch();
    this.#sendAlong(peer.path, encode(message));
  }

  /** Sends something that is no message of the protocol above. It arrives at `decode`. */
  carry(to: NodeId, payload: Payload): void {
    const peer = this.#peers.get(to);
    if (peer !== undefined && !this.#isStopped) this.#sendAlong(peer.path, payload);
  }

  #sendAlong(wholePath: readonly NodeId[], payload: Payload): void {
    const { id, sendOver } = this.#options;
    const next = wholePath[0];
    if (next === undefined) return;
    if (wholePath.length === 1) return sendOver(next, { kind: 'direct', payload });
    const path = wholePath.slice(1);
    sendOver(next, { kind: 'relayed', origin: id, number: this.#nextNumber++, path, payload });
  }

  /** Records how much was sent to a peer. Long messages delay those sent after them. */
  noteBytes(to: NodeId, bytes: number): void {
    if (bytes < longBytes) return;
    this.#peers.get(to)?.conversation.noteBytes(bytes, this.#options.clock.now());
  }

  /** Handles a packet that has arrived over the link from a peer. */
  receive(from: NodeId, packet: Packet<Payload>): void {
    if (this.#isStopped || !this.#peers.has(from)) return;
    if (this.#isSurveying && packet.kind !== 'survey') this.#noteDirect(from);
    switch (packet.kind) {
      case 'direct':
        return this.#arrived(from, packet.payload);
      case 'relayed':
        return this.#takeRelayed(packet);
      case 'survey':
        return this.#receiveSurvey(from, packet.word);
    }
  }

  #takeRelayed(packet: RelayedPacket<Payload>): void {
    const { origin, number, payload } = packet;
    const [next, ...path] = packet.path;
    if (next === undefined) {
      if (this.#peers.get(origin)?.seen.add(number) === true) this.#arrived(origin, payload);
      return;
    }
    // The sender has chosen the path. One that passes each node once cannot be longer than this.
    if (next !== origin && this.#peers.has(next) && path.length < this.#peers.size - 1) {
      this.#options.sendOver(next, { kind: 'relayed', origin, number, path, payload });
    }
  }

  #arrived(from: NodeId, payload: Payload): void {
    const { clock, decode, deliver } = this.#options;
    const peer = this.#peers.get(from);
    const message = decode(from, payload);
    if (peer === undefined || message === null) return;
    const isAnswer = peer.conversation.noteHeard(message.kind, clock.now());
    deliver(message);
    // The peer was only busy. Do not wait for the next survey, which may be half a second away.
    if (!isAnswer || !peer.isDoubted || !this.#isReachable(peer)) return;
    this.#trust(peer);
    this.#noteLost(peer);
  }

  /** Cancels all timers. After this, nothing is surveyed or reported. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelWatch?.();
    this.#cancelNextSurvey();
  }

  /** Starts a timer for the first answer that will be overdue. */
  #watch(): void {
    if (this.#cancelWatch !== null || this.#isStopped) return;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { conversation } of this.#peers.values()) {
      earliestMs = Math.min(earliestMs, conversation.doubtAtMs ?? Number.POSITIVE_INFINITY);
    }
    if (earliestMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#options;
    this.#cancelWatch = clock.after(earliestMs - clock.now(), () => {
      this.#cancelWatch = null;
      this.#doubt(clock.now());
      this.#watch();
    });
  }

  #doubt(nowMs: number): void {
    let isNew = false;
    for (const peer of this.#peers.values()) {
      const { doubtAtMs } = peer.conversation;
      if (doubtAtMs === null || doubtAtMs > nowMs) continue;
      peer.conversation.forgetQuestions();
      // If no path leads to or from a peer, only surveys can tell when it is back.
      if (peer.isDoubted && !this.#isReachable(peer)) continue;
      peer.isDoubted = true;
      isNew = true;
    }
    if (isNew) this.#beginSurvey();
  }

  /** A message came over a link that was missing, so the link works again. */
  #noteDirect(from: NodeId): void {
    if (this.#survey.works(from, this.#options.id)) return;
    const sinceMs = this.#options.clock.now() - this.#surveyStartMs;
    if (sinceMs >= this.#settlingMs) this.#beginSurvey();
  }

  #isReachable({ id: peer }: Peer): boolean {
    const { id } = this.#options;
    return this.#survey.path(id, peer) !== null && this.#survey.path(peer, id) !== null;
  }

  /** Starts a survey, now or when enough time has passed since the last one. */
  #beginSurvey(): void {
    const { clock } = this.#options;
    const pauseMs = this.#hasFoundFault ? this.#settlingMs : pauseAfterNoneMs;
    const waitMs = this.#surveyStartMs + pauseMs - clock.now();
    if (waitMs > 0) return this.#scheduleSurvey(waitMs);
    this.#survey.begin();
    this.#joinSurvey();
  }

  /** Whether the current survey has found that a link is missing. */
  get #hasFoundFault(): boolean {
    return this.#isSurveying && !this.#survey.isComplete;
  }

  /** How long a survey needs until its result is complete. */
  get #settlingMs(): number {
    const { meanMs } = this.#surveyTrip;
    return meanMs === null ? firstSettlingMs : Math.max(minSettlingMs, 3 * meanMs);
  }

  #joinSurvey(): void {
    const { id, clock } = this.#options;
    const nodes = this.#nodes;
    this.#isSurveying = true;
    this.#surveyStartMs = clock.now();
    this.#surveyTrip.isMeasured = false;
    // The nodes wait for different times, so that the first one saves the others theirs.
    this.#scheduleSurvey(surveyIntervalMs * (1 + nodes.indexOf(id) / (4 * nodes.length)));
    this.#sendSurvey();
  }

  #scheduleSurvey(waitMs: number): void {
    this.#cancelNextSurvey();
    this.#cancelNextSurvey = this.#options.clock.after(waitMs, () => {
      if (this.#survey.isComplete && this.#areAllTrusted()) this.#isSurveying = false;
      else this.#beginSurvey();
    });
  }

  #areAllTrusted(): boolean {
    return [...this.#peers.values()].every(({ isDoubted }) => !isDoubted);
  }

  /** Sends what is known to the nodes that may not know it. */
  #sendSurvey(): void {
    for (const peer of this.#peers.keys()) {
      if (this.#survey.hasNoNewsFor(peer)) continue;
      this.#options.sendOver(peer, { kind: 'survey', word: this.#survey.word() });
    }
  }

  #receiveSurvey(from: NodeId, word: SurveyWord): void {
    const news = this.#survey.take(from, word);
    switch (news) {
      case 'nothing':
        return;
      case 'old':
        // Its sender does not know the current survey yet. This answer lets it take part.
        if (this.#isSurveyDue) return;
        return this.#options.sendOver(from, { kind: 'survey', word: this.#survey.word() });
      case 'joined':
        this.#joinSurvey();
        break;
      case 'more':
        break;
    }
    this.#measureSurveyTrip();
    this.#followSurvey();
    if (this.#isSurveyDue) return;
    this.#isSurveyDue = true;
    this.#options.clock.after(gatheringMs, () => {
      this.#isSurveyDue = false;
      if (!this.#isStopped) this.#sendSurvey();
    });
  }

  /** Whether the links to and from a peer both work. */
  #hasLink(peer: NodeId): boolean {
    const { id } = this.#options;
    return this.#survey.works(id, peer) && this.#survey.works(peer, id);
  }

  #measureSurveyTrip(): void {
    const { id, clock } = this.#options;
    const trip = this.#surveyTrip;
    // In a ring of one-way links, the news that this node was heard arrives through other nodes.
    if (trip.isMeasured || !this.#nodes.some((hearer) => this.#survey.works(id, hearer))) return;
    trip.isMeasured = true;
    const tookMs = clock.now() - this.#surveyStartMs;
    trip.meanMs = trip.meanMs === null ? tookMs : trip.meanMs + (tookMs - trip.meanMs) / 4;
  }

  /**
   * Updates each peer's path from the survey. A working path is kept until a new one is found, and
   * also while long messages may delay the survey message that would confirm it.
   */
  #followSurvey(): void {
    const nowMs = this.#options.clock.now();
    const lost: Peer[] = [];
    for (const peer of this.#peers.values()) {
      const path = this.#survey.path(this.#options.id, peer.id);
      const isKept = path === null || peer.conversation.isHeldUp(nowMs);
      const isAnother = !isKept && !isSamePath(path, peer.path);
      if (isAnother) peer.path = path;
      const isFound = peer.isDoubted && this.#isReachable(peer);
      if (isFound) this.#trust(peer);
      if (isAnother || isFound) lost.push(peer);
    }
    for (const peer of lost) this.#noteLost(peer);
  }

  /** A doubted peer can be reached again. */
  #trust(peer: Peer): void {
    peer.isDoubted = false;
    if (this.#hasLink(peer.id)) peer.conversation.noteFalseDoubt();
  }

  #noteLost({ id, conversation }: Peer): void {
    conversation.forgetQuestions();
    this.#options.onLost(id);
  }
}

function isSamePath(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node, at) => node === b[at]);
}

/**
 * Routes payloads around broken links, so that the protocol above behaves as if the nodes
 * had direct links. This improves availability only: the protocol is correct without it.
 *
 * A payload is one or more encoded messages. Normally it goes directly to its receiver, and nothing else is sent. When a peer does not
 * answer for much longer than usual, this node *suspects* it and looks for another path:
 *
 * - Clusters of up to seven nodes probe all their links (link-probe.ts). Within a few network delays, every node
 *   knows the shortest path to every other, however many links are broken.
 * - Larger clusters try one relay route after the other (relay-routes.ts).
 *
 * The sender writes the path into a packet, so the packet passes each node at most once.
 */

import { sequencesPerIncarnation } from '../../raft/incarnation.ts';
import type { NodeId } from '../../raft/index.ts';
import type { Cancel, Clock } from '../clock.ts';
import type { PeerMessageKind } from '../parse-peer-message.ts';
import { largeMessageBytes } from './failure-detector.ts';
import { LinkProber } from './link-prober.ts';
import type { Packet, RelayedPacket } from './packet.ts';
import { cancelPathSwitch, createPeer, isDirect, type Peer } from './peer.ts';
import { adoptReversePath, claimDirectLinkCheck, tryNextRoute } from './relay-routes.ts';

/** The messages in a payload. Their kinds tell whether the receiver must respond. */
export type Contents = readonly { readonly kind: PeerMessageKind }[];

export interface RouterOptions<Payload> {
  /** This node's id. */
  readonly id: NodeId;
  /** The initial nodes of the cluster, including this one. Use `Router.add` for nodes that join later. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  /** The node's incarnation number: below 2 ** 29, and different after each restart. */
  readonly incarnation: number;
  /** Sends a packet over the direct link to a node. */
  readonly sendOver: (to: NodeId, packet: Packet<Payload>) => void;
  /** Handles a payload that has arrived for this node, and returns its messages. */
  readonly deliver: (from: NodeId, payload: Payload) => Contents;
  /** If false, only direct links are used, and no peer is ever suspected. It must be the same on all nodes. */
  readonly isRelaying: boolean;
  /** Called when recent messages to this peer may have been lost, but new ones will probably arrive. */
  readonly onLost: (peer: NodeId) => void;
  /** The response timeout of the direct link in milliseconds, if the network layer measures one. Default: 0. */
  readonly responseTimeoutMs?: (peer: NodeId) => number;
}

/** If no path to a peer is known, the direct link is tried. docs/internals/protocol/network.md has the details. */
export class Router<Payload> {
  readonly #options: RouterOptions<Payload>;
  readonly #nodes: NodeId[];
  readonly #peers = new Map<NodeId, Peer>();
  readonly #prober: LinkProber;
  #nextNumber: number;
  #cancelTimeoutCheck: Cancel | null = null;
  #isStopped = false;

  constructor(options: RouterOptions<Payload>) {
    this.#options = options;
    const { id, nodes, clock, incarnation, sendOver } = options;
    this.#nodes = [...nodes];
    this.#prober = new LinkProber({
      id,
      nodes: this.#nodes,
      clock,
      send: (to, probe) => sendOver(to, { kind: 'probe', probe }),
      onUpdate: () => this.#updateRoutes(),
      onEnd: () => this.#dropDeadRoutes(),
      hasSuspects: () => [...this.#peers.values()].some(({ isSuspected }) => isSuspected),
    });
    this.#nextNumber = incarnation * sequencesPerIncarnation;
    for (const node of nodes) if (node !== id) this.#addPeer(node);
  }

  #addPeer(node: NodeId): void {
    const { responseTimeoutMs } = this.#options;
    this.#peers.set(
      node,
      createPeer(node, () => responseTimeoutMs?.(node) ?? 0),
    );
  }

  /** Adds a node to the cluster. */
  add(node: NodeId): void {
    if (this.#nodes.includes(node)) return;
    this.#nodes.push(node);
    this.#addPeer(node);
  }

  /** Removes a node from the cluster, so that its links are not treated as broken. */
  remove(node: NodeId): void {
    const at = this.#nodes.indexOf(node);
    if (at < 0 || node === this.#options.id) return;
    const wasLarge = !this.#prober.initiatesProbes;
    this.#nodes.splice(at, 1);
    for (const peer of this.#peers.values()) cancelPathSwitch(peer);
    this.#peers.delete(node);
    if (this.#isStopped) return;
    const peers = [...this.#peers.values()];
    for (const peer of peers) if (peer.path.includes(node)) this.#revertToDirectLink(peer);
    // If the cluster has shrunk enough to use link probes, start one. Small clusters have no other way to recheck
    // suspected peers and relay routes.
    const needsProbe = peers.some((peer) => peer.isSuspected || !isDirect(peer));
    if (wasLarge && needsProbe) this.#prober.begin();
  }

  /** Whether the node is believed to be reachable in both directions. */
  reaches(node: NodeId): boolean {
    return this.#peers.get(node)?.isSuspected !== true;
  }

  /**
   * Sends a payload. An unknown recipient is assumed to be a new cluster member and is added as a peer, because other
   * nodes may already have links to it.
   */
  send(to: NodeId, payload: Payload, contents: Contents, nowMs: number): void {
    const { id, isRelaying, sendOver } = this.#options;
    if (this.#isStopped || to === id) return;
    if (!isRelaying) return sendOver(to, { kind: 'direct', payload });
    if (!this.#peers.has(to)) this.add(to);
    const peer = this.#peers.get(to) as Peer;
    for (const { kind } of contents)
      if (peer.detector.recordSent(kind, nowMs)) this.#scheduleTimeoutCheck();
    const isChecking = !isDirect(peer) && mayCopy(contents) && claimDirectLinkCheck(peer, nowMs);
    this.#sendTo(peer, payload, isChecking);
  }

  /** Sends a payload that has no Raft message, if the recipient is a peer. */
  carry(to: NodeId, payload: Payload): void {
    const peer = this.#peers.get(to);
    if (peer !== undefined && !this.#isStopped) this.#sendTo(peer, payload, false);
  }

  /** @param isChecking whether to also send a copy over the direct link, to test whether it has recovered */
  #sendTo(peer: Peer, payload: Payload, isChecking: boolean): void {
    const { id, sendOver } = this.#options;
    if (isDirect(peer)) return sendOver(peer.id, { kind: 'direct', payload });
    const [next = peer.id, ...path] = peer.path;
    const packet = { kind: 'relayed', origin: id, number: this.#nextNumber++, payload } as const;
    sendOver(next, { ...packet, path });
    if (isChecking) sendOver(peer.id, { ...packet, path: [] });
  }

  /** Records the size of a message that was sent to a peer, because a large message delays those sent after it. */
  noteBytes(to: NodeId, bytes: number): void {
    if (bytes < largeMessageBytes) return;
    this.#peers.get(to)?.detector.recordBytesSent(bytes, this.#options.clock.now());
  }

  /**
   * Records progress of a large message on the direct link with a peer. The link works, but other messages may be late.
   */
  noteAlive(node: NodeId): void {
    this.#peers.get(node)?.detector.recordProgress(this.#options.clock.now());
  }

  /**
   * Handles a packet that has arrived over the link from a peer.
   *
   * @throws Error if only the sender uses relaying
   */
  receive(from: NodeId, packet: Packet<Payload>): void {
    if (this.#isStopped) return;
    if (!this.#options.isRelaying) {
      if (packet.kind === 'direct') return void this.#options.deliver(from, packet.payload);
      throw new Error(`relaying is enabled on ${from}, but not on this node`);
    }
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    if (packet.kind === 'probe') return this.#prober.receive(from, packet.probe);
    this.#prober.recordDirectPacket(from);
    if (packet.kind === 'relayed') return this.#receiveRelayed(from, packet);
    // Traffic to and from this peer uses the direct link again, so reset the backoff for testing that link.
    if (isDirect(peer)) peer.directLinkCheck = null;
    this.#recordArrival(peer, from);
    this.#deliver(peer, packet.payload);
  }

  #receiveRelayed(from: NodeId, packet: RelayedPacket<Payload>): void {
    const { origin, number, payload } = packet;
    const [next, ...path] = packet.path;
    if (next === undefined) {
      const peer = this.#peers.get(origin);
      if (peer === undefined) return;
      this.#recordArrival(peer, from);
      if (peer.seen.add(number)) this.#deliver(peer, payload);
      return;
    }
    // The sender chose the path, so validate it. A path without loops visits each peer at most once, which limits its
    // length.
    if (next !== origin && this.#peers.has(next) && path.length < this.#peers.size - 1) {
      this.#options.sendOver(next, { kind: 'relayed', origin, number, path, payload });
    }
  }

  /** In clusters too large for link probes, marks a packet's sender as reachable and updates the route back to it. */
  #recordArrival(peer: Peer, from: NodeId): void {
    if (this.#prober.initiatesProbes) return;
    const { isSuspected } = peer;
    const wasDirect = isDirect(peer);
    adoptReversePath(peer, from, this.#options.clock.now());
    peer.isSuspected = false;
    if (isDirect(peer)) {
      // The direct link works, so a suspected peer was merely slow. Do not report lost messages, because the resulting
      // retransmissions would add load.
      if (isSuspected) peer.detector.recordFalseSuspicion();
    } else if (isSuspected || wasDirect) this.#reportLoss(peer);
  }

  #deliver(peer: Peer, payload: Payload): void {
    const nowMs = this.#options.clock.now();
    let isResponse = false;
    for (const { kind } of this.#options.deliver(peer.id, payload))
      if (peer.detector.recordReceived(kind, nowMs)) isResponse = true;
    // A response proves that the direct link works, even if the link probe ended before it could confirm that.
    if (isResponse) cancelPathSwitch(peer);
    // A suspected peer that responds was merely busy. Mark it reachable now, instead of waiting up to half a second for
    // the next link probe.
    if (!isResponse || !peer.isSuspected || !this.#isReachable(peer)) return;
    this.#clearSuspicion(peer);
    this.#reportLoss(peer);
  }

  /** Cancels all timers. After this, no links are probed and no losses are reported. */
  stop(): void {
    this.#isStopped = true;
    for (const peer of this.#peers.values()) cancelPathSwitch(peer);
    this.#cancelTimeoutCheck?.();
    this.#prober.stop();
  }

  /** Sets a timer for the earliest response deadline of any peer. */
  #scheduleTimeoutCheck(): void {
    if (this.#cancelTimeoutCheck !== null || this.#isStopped) return;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { detector } of this.#peers.values()) {
      earliestMs = Math.min(earliestMs, detector.suspectAtMs ?? Number.POSITIVE_INFINITY);
    }
    if (earliestMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#options;
    this.#cancelTimeoutCheck = clock.after(earliestMs - clock.now(), () => {
      this.#cancelTimeoutCheck = null;
      this.#suspectOverduePeers(clock.now());
      this.#scheduleTimeoutCheck();
    });
  }

  #suspectOverduePeers(nowMs: number): void {
    const peers = [...this.#peers.values()];
    const late = peers.filter(
      ({ detector: { suspectAtMs } }) => suspectAtMs !== null && suspectAtMs <= nowMs,
    );
    // A peer that is known to be unreachable needs no new link probe.
    const isNew = late.some((peer) => !peer.isSuspected || this.#isReachable(peer));
    for (const peer of late) {
      peer.detector.clearPendingRequests();
      peer.isSuspected = true;
    }
    if (!this.#prober.initiatesProbes) for (const peer of late) tryNextRoute(peer, peers);
    else if (isNew) this.#prober.begin();
  }

  #isReachable({ id: peer }: Peer): boolean {
    const { id } = this.#options;
    const { probe } = this.#prober;
    return probe.path(id, peer) !== null && probe.path(peer, id) !== null;
  }

  /**
   * Updates the route to each peer from the link probe's results, keeping the old route if no new one is known. A peer
   * is not switched to a relay while large messages congest its direct link, because they may merely be delaying that
   * link's probe message.
   */
  #updateRoutes(): void {
    const nowMs = this.#options.clock.now();
    const lost: Peer[] = [];
    for (const peer of this.#peers.values()) {
      const path = this.#prober.probe.path(this.#options.id, peer.id);
      const isKept = path === null || (path.length > 1 && peer.detector.isCongested(nowMs));
      const hasChanged = !isKept && this.#offerPath(peer, path);
      const isFound = peer.isSuspected && this.#isReachable(peer);
      if (isFound) this.#clearSuspicion(peer);
      if (hasChanged || isFound) lost.push(peer);
    }
    for (const peer of lost) this.#reportLoss(peer);
  }

  /**
   * Switches a peer to a newly found route, and returns whether the route changed immediately. A switch from the direct
   * link to a relay is delayed by the link's response timeout, because a slow or lossy direct link may still be
   * confirmed after the relay route was found.
   */
  #offerPath(peer: Peer, path: readonly NodeId[]): boolean {
    const { clock, responseTimeoutMs } = this.#options;
    const waitMs = isDirect(peer) && path.length > 1 ? (responseTimeoutMs?.(peer.id) ?? 0) : 0;
    if (waitMs === 0) {
      cancelPathSwitch(peer);
      const hasChanged = !isSamePath(path, peer.path);
      peer.path = path;
      return hasChanged;
    }
    peer.cancelNextPath ??= clock.after(waitMs, () => {
      peer.cancelNextPath = null;
      if (peer.detector.isCongested(clock.now())) return;
      peer.path = path;
      this.#reportLoss(peer);
    });
    return false;
  }

  /**
   * Reverts to the direct link for peers whose relay did not take part in the last probe. Without this, a node with
   * high latency might keep a dead route, because each new probe can start before the previous one has found a
   * replacement route.
   */
  #dropDeadRoutes(): void {
    const { probe } = this.#prober;
    for (const peer of this.#peers.values()) {
      const isDead = peer.path.some((node) => node !== peer.id && !probe.isParticipant(node));
      if (isDead && probe.isLinkUp(peer.id, this.#options.id)) this.#revertToDirectLink(peer);
    }
  }

  /** Abandons a route whose relay is gone. The messages in transit on it are lost. */
  #revertToDirectLink(peer: Peer): void {
    peer.path = [peer.id];
    this.#reportLoss(peer);
  }

  /** Marks a suspected peer as reachable. If its direct link works in both directions, also raises its timeout. */
  #clearSuspicion(peer: Peer): void {
    const { id } = this.#options;
    const { probe } = this.#prober;
    peer.isSuspected = false;
    if (probe.isLinkUp(id, peer.id) && probe.isLinkUp(peer.id, id))
      peer.detector.recordFalseSuspicion();
  }

  #reportLoss({ id, detector }: Peer): void {
    detector.clearPendingRequests();
    this.#options.onLost(id);
  }
}

/**
 * A broken direct link is tested by sending copies of relayed payloads over it, but two kinds of message must not be
 * copied. A forwarded command must not arrive twice, and a receiver that restarted between the two copies would accept
 * both. A copy of a small snapshot chunk could overtake a large chunk, which would then be retransmitted.
 */
function mayCopy(contents: Contents): boolean {
  return contents.every(({ kind }) => kind !== 'forwardRequest' && kind !== 'snapshotRequest');
}

function isSamePath(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node, at) => node === b[at]);
}

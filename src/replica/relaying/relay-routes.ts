/**
 * Finds relay routes by trial and error, without extra messages. Large clusters use this instead of link probes, whose
 * cost grows with the number of links.
 *
 * A node that suspects a peer sends its next messages through a relay node, and rotates the relay until a response
 * arrives. The peer responds along the reverse path. A broken link therefore affects only its two endpoints, and at
 * most doubles the cost of their messages. A relay route has two hops, and each must work in both directions.
 */

import type { NodeId } from '../../raft/index.ts';
import { isDirect, type Peer } from './peer.ts';

/** The time between checks of a direct link doubles within this range, in milliseconds. */
const checkWaitMs = { first: 250, max: 4000 };

/** A node that cannot reach most peers directly uses a relay in only one of this many attempts. */
const relayPeriodWhenIsolated = 4;

/**
 * Chooses the next path to a suspected peer: through a healthy node, or over the direct link. If most peers are silent,
 * this node is probably partitioned or the network is overloaded, and relaying seldom helps.
 */
export function tryNextRoute(peer: Peer, peers: readonly Peer[]): void {
  const relays = peers.filter((other) => !other.isSuspected && isDirect(other));
  const period = 2 * relays.length >= peers.length ? 1 : relayPeriodWhenIsolated;
  peer.tries++;
  // Offsetting by the peer's position spreads a leader's relayed traffic over its followers.
  const rotation = peers.indexOf(peer) + peer.tries / period;
  const relay = peer.tries % period === 0 ? relays[rotation % relays.length] : undefined;
  peer.path = relay === undefined ? [peer.id] : [relay.id, peer.id];
}

/**
 * Adopts the reverse of the path on which a peer's packet has arrived. The direct link is always
 * adopted. A relay route is adopted only if the current path has been silent, because a packet on a
 * relay route may have left before the peer returned to the direct link.
 *
 * @param from the packet's last hop: a relay, or the peer itself
 */
export function adoptReversePath(peer: Peer, from: NodeId, nowMs: number): void {
  if (peer.path[0] !== from) {
    const isSilent = peer.isSuspected || nowMs - peer.heardAtMs >= peer.detector.measuredTimeoutMs;
    if (from !== peer.id && !isSilent) return;
    peer.path = from === peer.id ? [peer.id] : [from, peer.id];
  }
  peer.heardAtMs = nowMs;
}

/**
 * Whether to send a copy of a message over the direct link, while the message takes a relay route. If
 * the copy arrives, the peer knows that the link works again.
 */
export function claimDirectLinkCheck(peer: Peer, nowMs: number): boolean {
  const { check } = peer;
  if (check !== null && nowMs < check.atMs) return false;
  const waitMs = check === null ? checkWaitMs.first : Math.min(2 * check.waitMs, checkWaitMs.max);
  peer.check = { atMs: nowMs + waitMs, waitMs };
  return check !== null;
}

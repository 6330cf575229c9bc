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

/** The range of the exponential backoff between tests of a broken direct link, in milliseconds. */
const checkWaitMs = { first: 250, max: 4000 };

/** If a node cannot reach most peers directly, only one in this many of its route changes tries a relay. */
const relayPeriodWhenIsolated = 4;

/**
 * Chooses the next path to a suspected peer: through a healthy node, or over the direct link. If most peers are silent,
 * this node is probably partitioned or the network is overloaded, and relaying seldom helps.
 */
export function tryNextRoute(peer: Peer, peers: readonly Peer[]): void {
  const relays = peers.filter((other) => !other.isSuspected && isDirect(other));
  const period = 2 * relays.length >= peers.length ? 1 : relayPeriodWhenIsolated;
  peer.routeAttempts++;
  // Start the rotation at a different relay for each peer, so that a leader's relayed traffic is spread over its
  // followers.
  const rotation = peers.indexOf(peer) + peer.routeAttempts / period;
  const relay = peer.routeAttempts % period === 0 ? relays[rotation % relays.length] : undefined;
  peer.path = relay === undefined ? [peer.id] : [relay.id, peer.id];
}

/**
 * Routes future messages to a peer back along the path on which its packet arrived. A direct packet always switches the
 * route. A relayed packet does so only if nothing has arrived on the current route recently, because it may have been
 * sent before the peer switched back to the direct link.
 *
 * @param from the packet's last hop: a relay, or the peer itself
 */
export function adoptReversePath(peer: Peer, from: NodeId, nowMs: number): void {
  if (peer.path[0] !== from) {
    const isSilent =
      peer.isSuspected || nowMs - peer.lastReceivedMs >= peer.detector.measuredTimeoutMs;
    if (from !== peer.id && !isSilent) return;
    peer.path = from === peer.id ? [peer.id] : [from, peer.id];
  }
  peer.lastReceivedMs = nowMs;
}

/**
 * Whether it is time to test a broken direct link by sending a copy of a relayed message over it. Also schedules the
 * next test. If the copy arrives, the peer learns that the link has recovered.
 */
export function claimDirectLinkCheck(peer: Peer, nowMs: number): boolean {
  const { directLinkCheck } = peer;
  if (directLinkCheck !== null && nowMs < directLinkCheck.atMs) return false;
  const waitMs =
    directLinkCheck === null
      ? checkWaitMs.first
      : Math.min(2 * directLinkCheck.waitMs, checkWaitMs.max);
  peer.directLinkCheck = { atMs: nowMs + waitMs, waitMs };
  return directLinkCheck !== null;
}

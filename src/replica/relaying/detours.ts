/**
 * Finds paths by trial, without messages of its own. Large clusters do this instead of surveys,
 * whose cost grows with the number of links.
 *
 * A node that doubts a peer sends its next messages through another node, and changes that node
 * until an answer comes. The peer answers the way it was asked. So a broken link concerns only its
 * two ends, and at most doubles the cost of their messages. A detour has two links, and each must
 * work in both directions.
 */

import type { NodeId } from '../../raft/index.ts';
import { isDirect, type Peer } from './peer.ts';

/** The time between checks of a direct link doubles within this range, in milliseconds. */
const checkWaitMs = { first: 250, most: 4000 };

/** A node that trusts no majority takes a detour in one of this many tries. */
const triesPerUnlikelyDetour = 4;

/**
 * Chooses the next path to a doubted peer: through a trusted node, or the direct link. If most peers
 * are silent, this node is probably cut off or the network is overloaded, and detours seldom help.
 */
export function tryNextDetour(peer: Peer, peers: readonly Peer[]): void {
  const helpers = peers.filter((other) => !other.isDoubted && isDirect(other));
  const period = 2 * helpers.length >= peers.length ? 1 : triesPerUnlikelyDetour;
  peer.tries++;
  // The position of the peer spreads the detours of a leader over its followers.
  const rotation = peers.indexOf(peer) + peer.tries / period;
  const helper = peer.tries % period === 0 ? helpers[rotation % helpers.length] : undefined;
  peer.path = helper === undefined ? [peer.id] : [helper.id, peer.id];
}

/**
 * Adopts the reverse of the path on which a peer's packet has arrived. The direct link is always
 * adopted. A detour is adopted only if the present path has been silent, because a packet on a
 * detour may have left before the peer returned to the direct link.
 *
 * @param from the last node that the packet has passed, or the peer itself
 */
export function followArrival(peer: Peer, from: NodeId, nowMs: number): void {
  if (peer.path[0] !== from) {
    const isSilent = peer.isDoubted || nowMs - peer.heardAtMs >= peer.conversation.usualPatienceMs;
    if (from !== peer.id && !isSilent) return;
    peer.path = from === peer.id ? [peer.id] : [from, peer.id];
  }
  peer.heardAtMs = nowMs;
}

/**
 * Whether to send a copy of a message over the direct link, while the message takes a detour. If
 * the copy arrives, the peer knows that the link works again.
 */
export function takeCheck(peer: Peer, nowMs: number): boolean {
  const { check } = peer;
  if (check !== null && nowMs < check.atMs) return false;
  const waitMs = check === null ? checkWaitMs.first : Math.min(2 * check.waitMs, checkWaitMs.most);
  peer.check = { atMs: nowMs + waitMs, waitMs };
  return check !== null;
}

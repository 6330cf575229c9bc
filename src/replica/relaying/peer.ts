/** The per-peer state of a router. */

import type { NodeId } from '../../raft/index.ts';
import type { Cancel } from '../clock.ts';
import { DeduplicationWindow, FailureDetector } from './failure-detector.ts';

export interface Peer {
  readonly id: NodeId;
  readonly detector: FailureDetector;
  /** The hops on the route to this peer, ending with the peer itself. */
  path: readonly NodeId[];
  /** Cancels the pending switch to a relay route. Null if none is pending. */
  cancelNextPath: Cancel | null;
  /** Whether the peer missed a response timeout and has not been found reachable since. */
  isSuspected: boolean;
  /** The sequence numbers of recent relayed messages from this peer, for deduplication. */
  readonly seen: DeduplicationWindow;
  /**
   * When a packet from the peer last arrived over the current route. Used only in clusters of more than seven nodes.
   */
  lastReceivedMs: number;
  /** The number of routes tried for this peer, used to rotate through the relay nodes. */
  routeAttempts: number;
  /** When to next test the broken direct link, and the current backoff interval. Null while the direct link works. */
  directLinkCheck: { readonly atMs: number; readonly waitMs: number } | null;
}

/** Creates a peer's initial state. `linkTimeoutMs` returns the measured response timeout of its direct link. */
export function createPeer(id: NodeId, linkTimeoutMs: () => number): Peer {
  return {
    id,
    detector: new FailureDetector(linkTimeoutMs),
    path: [id],
    cancelNextPath: null,
    isSuspected: false,
    seen: new DeduplicationWindow(),
    lastReceivedMs: Number.NEGATIVE_INFINITY,
    routeAttempts: 0,
    directLinkCheck: null,
  };
}

/** Whether messages to the peer take the direct link. */
export function isDirect({ path }: Peer): boolean {
  return path.length === 1;
}

export function cancelPathSwitch(peer: Peer): void {
  peer.cancelNextPath?.();
  peer.cancelNextPath = null;
}

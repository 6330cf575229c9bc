/** The per-peer state of a relaying transport. */

import type { NodeId } from '../../raft/index.ts';
import type { Cancel } from '../clock.ts';
import { FailureDetector, RecentNumbers } from './failure-detector.ts';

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
  readonly seen: RecentNumbers;
  /** When the peer was last heard over the reverse of `path`. Only large clusters use it. */
  heardAtMs: number;
  /** The number of paths that were tried, which selects the next one. */
  tries: number;
  /** When the direct link is tried next, and the wait before that. Null while it works. */
  check: { readonly atMs: number; readonly waitMs: number } | null;
}

/** @param linkTimeoutMs see `RelayingTransportOptions` */
export function createPeer(id: NodeId, linkTimeoutMs: () => number): Peer {
  return {
    id,
    detector: new FailureDetector(linkTimeoutMs),
    path: [id],
    cancelNextPath: null,
    isSuspected: false,
    seen: new RecentNumbers(),
    heardAtMs: Number.NEGATIVE_INFINITY,
    tries: 0,
    check: null,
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

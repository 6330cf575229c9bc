/** Counts the bytes sent to and received from each peer. */

import type { Counter } from '../../observe/metrics/counter.ts';
import type { Registry } from '../../observe/metrics/registry.ts';
import type { NodeObserver } from '../node-options.ts';

/** The maximum number of senders to track before the cluster membership is known. */
const maxEarlySenders = 1000;

export interface LinkTraffic {
  readonly node: Pick<NodeObserver, 'onLineRead' | 'onLineWritten'>;
  /** Sets the peers once they are known. Lines from other senders are not counted. */
  readonly begin: (peers: readonly string[]) => void;
}

export function registerLinkTraffic(registry: Registry): LinkTraffic {
  const sent = registry.counter({
    name: 'raft_peer_sent_bytes_total',
    help: 'Bytes that this node sent to another, including messages that it relays.',
    unit: 'bytes',
    labels: ['peer'],
  });
  const received = registry.counter({
    name: 'raft_peer_received_bytes_total',
    help: 'Bytes that this node received from another, including messages that it relays.',
    unit: 'bytes',
    labels: ['peer'],
  });
  const sentTo = new Map<string, Counter>();
  const receivedFrom = new Map<string, Counter>();
  /** The bytes received from each sender before this node knew its peer list. Other nodes may start sending earlier. */
  let early: Map<string, number> | null = new Map();
  const recordEarlyBytes = (src: string, bytes: number): void => {
    if (early === null || (early.size >= maxEarlySenders && !early.has(src))) return;
    early.set(src, bytes + (early.get(src) ?? 0));
  };
  return {
    node: {
      onLineRead(src, bytes) {
        const counter = receivedFrom.get(src);
        if (counter === undefined) recordEarlyBytes(src, bytes);
        else counter.inc(bytes);
      },
      onLineWritten: (dest, bytes) => sentTo.get(dest)?.inc(bytes),
    },
    begin(peers) {
      for (const peer of peers) {
        sentTo.set(peer, sent.labels(peer));
        receivedFrom.set(peer, received.labels(peer));
        receivedFrom.get(peer)?.inc(early?.get(peer) ?? 0);
      }
      early = null;
    },
  };
}

/** Metrics of messages between nodes: their number and size. */

import { peerMessageKinds } from '../../replica/index.ts';
import type { Counter } from '../metrics/counter.ts';
import { exponentialBuckets } from '../metrics/histogram.ts';
import type { Registry } from '../metrics/registry.ts';
import { forKinds, type Instrument } from './instrument.ts';
import { counterOf } from './label-values.ts';
import type { RaftSource } from './raft-source.ts';

const dropReasons = ['stale', 'leaderIsAlive', 'impossible', 'malformed'] as const;

/** The observer for message metrics, plus a callback through which the transport reports malformed messages. */
export interface MessageInstrument extends Instrument {
  /** A malformed message from a peer was dropped before it reached the replica. */
  onMalformedPeerMessage(): void;
}

export function registerMessages(registry: Registry, source: RaftSource): MessageInstrument {
  const sent = counterOf(
    registry,
    {
      name: 'raft_messages_sent_total',
      help: 'Messages sent to other nodes, by type. Messages that are bundled together are counted individually.',
      labels: ['type'],
    },
    peerMessageKinds,
  );
  const received = counterOf(
    registry,
    {
      name: 'raft_messages_received_total',
      help: 'Messages from other nodes, by type.',
      labels: ['type'],
    },
    peerMessageKinds,
  );
  const dropped = counterOf(
    registry,
    {
      name: 'raft_messages_dropped_total',
      help: 'Messages from other nodes that were dropped, by reason. A few "stale" ones are normal, and "leader_is_alive" comes from nodes that were partitioned. "impossible" and "malformed" should never occur, and indicate a faulty node or network.',
      labels: ['reason'],
    },
    dropReasons,
  );
  const rejections = registry.counter({
    name: 'raft_append_rejections_total',
    help: 'Append requests of this leader that a follower rejected because it lacked the preceding entry. Normally occurs only after elections and message loss.',
    labels: ['peer'],
  });
  const batches = registry.histogram({
    name: 'raft_append_batch_entries',
    help: 'Entries per non-empty append request sent by this leader. Grows with the load.',
    upperBounds: exponentialBuckets(1, 2, 11),
  });
  return {
    onLoaded() {
      for (const peer of source.peers) rejections.labels(peer);
    },
    sent: {
      ...forKinds(peerMessageKinds, (kind) => incrementerOf(sent[kind])),
      appendRequest({ entries }) {
        sent.appendRequest.inc();
        if (entries.length > 0) batches.observe(entries.length);
      },
    },
    received: {
      ...forKinds(peerMessageKinds, (kind) => incrementerOf(received[kind])),
      appendResponse({ from, term, result }) {
        received.appendResponse.inc();
        if (result.kind !== 'inconsistent' || term !== source.core?.currentTerm) return;
        rejections.labels(from).inc();
      },
    },
    onDropped: (_kind, _from, reason) => dropped[reason].inc(),
    onMalformedPeerMessage: () => dropped.malformed.inc(),
  };
}

const incrementerOf = (counter: Counter) => (): void => counter.inc();

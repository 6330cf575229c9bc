/** Metrics of the links to the other nodes. */

import type { LinkMeasures } from '../../replica/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { RaftSource } from './raft-source.ts';

const gauges: readonly {
  readonly name: string;
  readonly help: string;
  readonly unit?: 'seconds' | 'bytes';
  readonly read: (link: LinkMeasures) => number | null;
}[] = [
  {
    name: 'raft_link_round_trip_seconds',
    help: 'Typical network round-trip time to a peer, excluding disk latency, in seconds. TCP transport only.',
    unit: 'seconds',
    read: ({ roundTripMs }) => roundTripMs / 1000,
  },
  {
    name: 'raft_link_waiting_bytes',
    help: 'Bytes of entries, snapshots and commands that were sent to a peer and are not yet acknowledged. TCP transport only.',
    unit: 'bytes',
    read: ({ waitingBytes }) => waitingBytes,
  },
  {
    name: 'raft_link_backlog_seconds',
    help: 'Queueing delay on the link to a peer, in seconds: how long the oldest unacknowledged bytes have waited beyond one round trip. If it stays high, the link is too slow for the load. TCP transport only.',
    unit: 'seconds',
    read: ({ backlogMs }) => backlogMs / 1000,
  },
  {
    name: 'raft_link_bandwidth_bytes_per_second',
    help: 'Throughput of the link to a peer when it was last saturated. TCP transport only, and absent until the link has been saturated.',
    read: ({ bytesPerSecond }) => bytesPerSecond,
  },
];

export function registerLinks(registry: Registry, source: RaftSource): void {
  for (const { read, ...definition } of gauges) {
    registry.collectGauge({ ...definition, labels: ['peer'] }, () =>
      source.peers.flatMap((peer) => {
        const link = source.measures(peer);
        const value = link && read(link);
        return value === null ? [] : { labels: [peer] as const, value };
      }),
    );
  }
}

/** Metrics of the links to the other nodes. */

import type { LinkMeasures } from '../../replica/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { RaftSource } from './raft-source.ts';

const figures: readonly {
  readonly name: string;
  readonly help: string;
  readonly unit?: 'seconds' | 'bytes';
  readonly read: (link: LinkMeasures) => number | null;
}[] = [
  {
    name: 'raft_link_round_trip_seconds',
    help: 'The usual round trip to another node, without its disk, in seconds. Only over TCP.',
    unit: 'seconds',
    read: ({ roundTripMs }) => roundTripMs / 1000,
  },
  {
    name: 'raft_link_waiting_bytes',
    help: 'Entries, snapshots and commands that were sent to another node and are not known to have arrived, in bytes. Only over TCP.',
    unit: 'bytes',
    read: ({ waitingBytes }) => waitingBytes,
  },
  {
    name: 'raft_link_backlog_seconds',
    help: 'How long the oldest of the waiting bytes have waited beyond a round trip, in seconds. If it stays high, the link is too slow for the load. Only over TCP.',
    unit: 'seconds',
    read: ({ backlogMs }) => backlogMs / 1000,
  },
  {
    name: 'raft_link_bandwidth_bytes_per_second',
    help: 'What the link to another node has carried when it was last full. Only over TCP, and only if it has been full.',
    read: ({ bytesPerSecond }) => bytesPerSecond,
  },
];

export function registerLinks(registry: Registry, source: RaftSource): void {
  for (const { read, ...definition } of figures) {
    registry.collectGauge({ ...definition, labels: ['peer'] }, () =>
      source.peers.flatMap((peer) => {
        const link = source.measures(peer);
        const value = link && read(link);
        return value === null ? [] : { labels: [peer] as const, value };
      }),
    );
  }
}

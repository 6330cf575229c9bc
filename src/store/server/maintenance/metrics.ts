/** The metrics that dashboards for etcd use, beside those of every replica. */

import { registerRaftMetrics } from '../../../observe/instruments/raft.ts';
import { registerWalMetrics, type WalObserver } from '../../../observe/instruments/wal.ts';
import {
  type Counter,
  exponentialBuckets,
  type ReadValue,
  type Registry,
  registerNodejsFamilies,
  registerProcessFamilies,
} from '../../../observe/metrics/index.ts';
import type { Clock, Observer } from '../../../replica/index.ts';
import type { CallObserver, Method, OnHandled } from '../../../rpc/grpc/server.ts';
import { codeName } from '../../../rpc/grpc/status.ts';
import {
  borrowing,
  isBorrowing,
  type Network,
  type NetworkPlace,
} from '../../../transport/network.ts';
import { apiVersion } from '../config/version.ts';
import type { Member } from '../member.ts';
import type { Services } from '../services.ts';

/** etcd's threshold for a slow apply, in milliseconds. */
const slowApplyMs = 100;

export interface StoreMetrics {
  readonly observer: Observer;
  readonly wal: WalObserver;
  readonly calls: CallObserver;
  /** Called when the member has started. */
  attach(member: Member, services: Services, storedBytes: () => number, quotaBytes: number): void;
  /** Counts the bytes that members exchange. */
  measured(network: Network): Network;
}

export function registerStoreMetrics(
  registry: Registry,
  version: string,
  clock: Clock,
): StoreMetrics {
  registerProcessFamilies(registry);
  registerNodejsFamilies(registry);
  const raft = registerRaftMetrics(registry, { version, clock });
  const labels = ['grpc_service', 'grpc_method', 'grpc_type'] as const;
  const started = registry.counter({
    name: 'grpc_server_started_total',
    help: 'gRPC calls that have begun.',
    labels,
  });
  const handled = registry.counter({
    name: 'grpc_server_handled_total',
    help: 'gRPC calls that have ended, by their outcome.',
    labels: [...labels, 'grpc_code'],
  });
  const durations = registry.histogram({
    name: 'grpc_server_handling_seconds',
    help: 'How long gRPC calls took.',
    unit: 'seconds',
    labels,
    upperBounds: exponentialBuckets(0.0001, 2, 18),
  });
  const count = (values: CallLabels): Calls => {
    const times = durations.labels(...values);
    const byCode: Pick<Counter, 'inc'>[] = [];
    return {
      started: started.labels(...values),
      onHandled(code, durationMs) {
        byCode[code] ??= handled.labels(...values, codeName(code));
        byCode[code].inc();
        times.observe(durationMs / 1000);
      },
    };
  };
  /** Keyed by method path, because a lookup by labels would cost more for each call. */
  const known = new Map<string, Calls>();
  const traffic = (name: string, help: string): Counter =>
    registry.counter({ name: `etcd_network_${name}_bytes_total`, help, unit: 'bytes' });
  const fromClients = traffic('client_grpc_received', 'Messages of gRPC clients, in bytes.');
  const toClients = traffic('client_grpc_sent', 'Messages to gRPC clients, in bytes.');
  const fromPeers = traffic('peer_received', 'Messages of other members, in bytes.');
  const toPeers = traffic('peer_sent', 'Messages to other members, in bytes.');
  const slowApplies = registry.counter({
    name: 'etcd_server_slow_apply_total',
    help: 'Batches of commands that took more than 100 ms to apply.',
  });
  let leaderChanges = 0;
  return {
    wal: registerWalMetrics(registry),
    observer: {
      ...raft.observer,
      onRoleChange(change) {
        raft.observer.onRoleChange?.(change);
        if (change.leader !== null) leaderChanges++;
      },
      onApplied(entries, durationMs) {
        raft.observer.onApplied?.(entries, durationMs);
        if (durationMs > slowApplyMs) slowApplies.inc();
      },
    },
    calls: {
      onStarted(path, method) {
        let calls = known.get(path);
        if (calls === undefined) {
          calls = count(labelsOf(path, method));
          known.set(path, calls);
        }
        calls.started.inc();
        return calls.onHandled;
      },
      onReceived: (bytes) => fromClients.inc(bytes),
      onSent: (bytes) => toClients.inc(bytes),
    },
    measured: (network) => ({
      maxMessageBytes: network.maxMessageBytes,
      async open(place) {
        const receive: NetworkPlace['receive'] = (from, message) => {
          fromPeers.inc(message.length);
          place.receive(from, message);
        };
        const links = await network.open({
          ...place,
          receive: isBorrowing(place) ? borrowing(receive) : receive,
        });
        return {
          get peers() {
            return links.peers;
          },
          send(to, message) {
            toPeers.inc(message.length);
            links.send(to, message);
          },
          close: () => links.close(),
        };
      },
    }),
    attach(member, services, storedBytes, quotaBytes) {
      raft.attach(member.replica);
      const quota = { name: 'etcd_server_quota_backend_bytes', help: 'The limit of the state.' };
      registry.collectGauge(quota, () => quotaBytes);
      registerEtcdFamilies(registry, member, storedBytes, () => leaderChanges);
      registerCoordination(registry, member, services);
      registerIdentity(registry, member);
      for (const alias of aliases) registry.alias(...alias);
    },
  };
}

/** Etcd's names for families that every node has. */
const aliases: readonly [name: string, original: string, labels?: readonly string[]][] = [
  ['etcd_disk_wal_fsync_duration_seconds', 'raft_wal_fsync_duration_seconds'],
  ['etcd_network_peer_round_trip_time_seconds', 'raft_peer_round_trip_time_seconds', ['To']],
  ['etcd_server_is_learner', 'raft_is_learner'],
  ['os_fd_used', 'process_open_fds'],
  ['os_fd_limit', 'process_max_fds'],
  ['etcd_server_proposals_failed_total', 'raft_proposals_failed_total'],
  ['etcd_debugging_mvcc_keys_total', 'raftwright_keys'],
  ['etcd_debugging_mvcc_watcher_total', 'raftwright_watches'],
  ['etcd_debugging_mvcc_slow_watcher_total', 'raftwright_slow_watches'],
];

type CallLabels = readonly [service: string, method: string, type: string];

interface Calls {
  readonly started: Pick<Counter, 'inc'>;
  readonly onHandled: OnHandled;
}

/** The bidirectional streams. On all others, a client sends only one message. */
const bothWays = ['/etcdserverpb.Watch/Watch', '/etcdserverpb.Lease/LeaseKeepAlive'];

function labelsOf(path: string, { kind }: Method): CallLabels {
  const [, service = '', method = ''] = path.split('/');
  const streamType = bothWays.includes(path) ? 'bidi_stream' : 'server_stream';
  return [service, method, kind === 'unary' ? kind : streamType];
}

type Collect = (name: string, help: string, read: ReadValue) => void;

/** Functions that register metrics whose values are read at each scrape. */
function collectorsOf(registry: Registry): {
  readonly gauge: Collect;
  readonly counter: Collect;
} {
  return {
    gauge: (name, help, read) => registry.collectGauge({ name, help }, read),
    counter: (name, help, read) => registry.collectCounter({ name, help }, read),
  };
}

function registerEtcdFamilies(
  registry: Registry,
  { replica, machine }: Member,
  storedBytes: () => number,
  leaderChanges: () => number,
): void {
  const { gauge, counter } = collectorsOf(registry);
  gauge('etcd_server_has_leader', 'Whether a leader is known: 1 or 0.', () =>
    replica.leader === null ? 0 : 1,
  );
  gauge('etcd_server_is_leader', 'Whether this member leads: 1 or 0.', () =>
    replica.status().role === 'leader' ? 1 : 0,
  );
  counter('etcd_server_leader_changes_seen_total', 'Changes of the leader.', leaderChanges);
  counter(
    'etcd_server_proposals_committed_total',
    'The index of the last committed entry.',
    () => replica.status().commitIndex,
  );
  counter(
    'etcd_server_proposals_applied_total',
    'The index of the last applied entry.',
    () => replica.status().appliedIndex,
  );
  gauge(
    'etcd_server_proposals_pending',
    'Requests that wait for an answer.',
    () => replica.openRequests,
  );
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'The size of all files, or that of all keys, if it is larger.',
    storedBytes,
  );
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'About how much memory all keys take, with their earlier versions.',
    () => machine.keyspace.bytes,
  );
  gauge(
    'etcd_debugging_mvcc_current_revision',
    'The newest revision.',
    () => machine.keyspace.revision,
  );
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    'The compacted revision.',
    () => machine.keyspace.compactRevision,
  );
  gauge('raftwright_keys', 'Keys in the store, unless they are on disk.', () =>
    machine.keyspace.isOnDisk ? undefined : machine.keyspace.keyCount,
  );
  const { counts } = machine;
  counter('etcd_mvcc_put_total', 'Puts, also those in transactions.', () => counts.puts);
  counter(
    'etcd_mvcc_delete_total',
    'Deletions, also those in transactions.',
    () => counts.deletions,
  );
  counter(
    'etcd_mvcc_range_total',
    'Reads at this member, also those in transactions.',
    () => counts.ranges,
  );
  counter('etcd_mvcc_txn_total', 'Transactions.', () => counts.transactions);
}

/** Gauges that are always 1, and carry their information in labels. */
function registerIdentity(registry: Registry, member: Member): void {
  const info = (name: string, help: string, label: string, value: string): void => {
    registry
      .gauge({ name, help, labels: [label] })
      .labels(value)
      .set(1);
  };
  registry.collectGauge(
    { name: 'etcd_server_id', help: "This member's id.", labels: ['server_id'] },
    () => [{ labels: [member.id.toString(16)], value: 1 }],
  );
  info('etcd_server_version', 'The version of the API.', 'server_version', apiVersion);
  const [major, minor] = apiVersion.split('.');
  info(
    'etcd_cluster_version',
    'The first two numbers of that version.',
    'cluster_version',
    `${major}.${minor}`,
  );
}

/** Watches and leases, as etcd's dashboards name them. */
function registerCoordination(registry: Registry, { machine }: Member, services: Services): void {
  const { hub, leaseClock, leaseTimes } = services;
  const { gauge, counter } = collectorsOf(registry);
  gauge('raftwright_watches', 'Watches at this member.', () => hub.watchCount);
  gauge(
    'raftwright_slow_watches',
    'Watches that read the history, because they are behind.',
    () => hub.behindCount,
  );
  counter(
    'etcd_debugging_mvcc_events_total',
    'Events that were sent to watches.',
    () => hub.sentEvents,
  );
  gauge('raftwright_leases', 'Leases in the store.', () => machine.keyspace.leases.size);
  counter(
    'etcd_debugging_server_lease_expired_total',
    'Leases that this member has ended as leader.',
    () => leaseClock.expiredCount,
  );
  counter(
    'etcd_debugging_lease_renewed_total',
    'Renewals of leases at this member as leader.',
    () => leaseTimes.renewedCount,
  );
}

/** The metrics that etcd dashboards use, in addition to the generic replica metrics. */

import {
  borrowing,
  isBorrowing,
  type Network,
  type NetworkPlace,
} from '../../../cluster/transport/network.ts';
import { registerRaftMetrics } from '../../../observe/instruments/raft.ts';
import { registerWalMetrics, type WalObserver } from '../../../observe/instruments/wal.ts';
import {
  type Counter,
  exponentialBuckets,
  type ReadValue,
  type Registry,
  registerProcessFamilies,
} from '../../../observe/metrics/index.ts';
import type { DiskObserver } from '../../../persistence/index.ts';
import type { Clock, Observer } from '../../../replica/index.ts';
import type { CallObserver, Method, OnHandled } from '../../rpc/grpc/server.ts';
import { codeName } from '../../rpc/grpc/status.ts';
import type { BackupSchedule } from '../backup-schedule/schedule.ts';
import type { Peers } from '../cluster/peers.ts';
import { apiVersion } from '../config/version.ts';
import type { Health } from '../health/health.ts';
import type { LeaseClock } from '../leases/lease-clock.ts';
import type { LeaseTimes } from '../leases/lease-times.ts';
import { kindOf, type Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { blockingMethods } from '../request-log/slow-requests.ts';
import type { DiskSpace } from '../space/disk-space.ts';
import type { WatchHub } from '../watches/watch-hub.ts';

/** etcd's threshold for a slow apply, in milliseconds. */
const slowApplyMs = 100;

interface MeasuredServices {
  readonly health: Pick<Health, 'evaluate'>;
  readonly space: Pick<DiskSpace, 'volumes'>;
  readonly hub: WatchHub;
  readonly leaseClock: LeaseClock;
  readonly leaseTimes: LeaseTimes;
  readonly backups: BackupSchedule | null;
}

export interface MeasuredParts {
  readonly problems: Problems;
  readonly member: Member;
  readonly services: MeasuredServices;
  readonly peers: Pick<Peers, 'links'>;
  readonly state: { readonly diskBytes: number; readonly keyCount: number | undefined };
  readonly flags: { readonly quotaBytes: number };
}

export interface StoreMetrics {
  readonly observer: Observer;
  readonly wal: WalObserver;
  readonly calls: CallObserver;
  /** Records the write latency of the storage engine's SSTables. */
  readonly tables: DiskObserver;
  /** Registers the metrics that read the member's state. Call it once the member has started. */
  attach(parts: MeasuredParts): void;
  /** Counts the bytes that members exchange. */
  instrument(network: Network): Network;
}

export function registerStoreMetrics(
  registry: Registry,
  version: string,
  clock: Clock,
): StoreMetrics {
  registerProcessFamilies(registry);
  const raft = registerRaftMetrics(registry, { version, clock });
  // Labels are in alphabetical order, as in etcd, because scripts match the full series name as text.
  const labels = ['grpc_method', 'grpc_service', 'grpc_type'] as const;
  const started = registry.counter({
    name: 'grpc_server_started_total',
    help: 'Number of gRPC calls started.',
    labels,
  });
  const handled = registry.counter({
    name: 'grpc_server_handled_total',
    help: 'Number of gRPC calls completed, by status code.',
    labels: ['grpc_code', ...labels],
  });
  const durations = registry.histogram({
    name: 'grpc_server_handling_seconds',
    help: 'Latency of gRPC calls, except those that wait by design, such as Lock.',
    unit: 'seconds',
    labels,
    upperBounds: exponentialBuckets(0.0001, 2, 18),
  });
  const count = (values: CallLabels): CallMetrics => {
    const [method] = values;
    // Otherwise etcd's alert etcdGRPCRequestsSlow would fire whenever clients wait for a lock.
    const times = blockingMethods.includes(method) ? null : durations.labels(...values);
    // Create the OK series up front, because the dashboard computes active streams as started minus handled.
    const byCode: Pick<Counter, 'inc'>[] = [handled.labels(codeName(0), ...values)];
    return {
      started: started.labels(...values),
      onHandled(code, durationMs) {
        byCode[code] ??= handled.labels(codeName(code), ...values);
        byCode[code].inc();
        times?.observe(durationMs / 1000);
      },
    };
  };
  /** The metrics of each RPC, cached by method path to avoid a label lookup per call. */
  const callsByPath = new Map<string, CallMetrics>();
  const traffic = (name: string, help: string): Counter =>
    registry.counter({ name: `etcd_network_${name}_bytes_total`, help, unit: 'bytes' });
  const fromClients = traffic('client_grpc_received', 'Bytes received from gRPC clients.');
  const toClients = traffic('client_grpc_sent', 'Bytes sent to gRPC clients.');
  const fromPeers = traffic('peer_received', 'Bytes received from peers.');
  const toPeers = traffic('peer_sent', 'Bytes sent to peers.');
  const slowApplies = registry.counter({
    name: 'etcd_server_slow_apply_total',
    help: 'Batches of commands that took more than 100 ms to apply.',
  });
  const commits = registry.histogram({
    name: 'etcd_disk_backend_commit_duration_seconds',
    help: "Latency of writing and fsyncing the storage engine's tables.",
    unit: 'seconds',
    upperBounds: exponentialBuckets(0.001, 2, 14),
  });
  let leaderChanges = 0;
  return {
    tables: { onPersisted: (_, writeMs, syncMs) => commits.observe((writeMs + syncMs) / 1000) },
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
        let calls = callsByPath.get(path);
        if (calls === undefined) {
          calls = count(labelsOf(path, method));
          callsByPath.set(path, calls);
        }
        calls.started.inc();
        return calls.onHandled;
      },
      onReceived: (bytes) => fromClients.inc(bytes),
      onSent: (bytes) => toClients.inc(bytes),
    },
    instrument: (network) => ({
      maxMessageBytes: network.maxMessageBytes,
      async open(endpoint) {
        const receive: NetworkPlace['receive'] = (from, message) => {
          fromPeers.inc(message.length);
          endpoint.receive(from, message);
        };
        const links = await network.open({
          ...endpoint,
          receive: isBorrowing(endpoint) ? borrowing(receive) : receive,
        });
        return {
          get peers() {
            return links.peers;
          },
          send(to, message, lane) {
            toPeers.inc(message.length);
            links.send(to, message, lane);
          },
          measures: (peer) => links.measures?.(peer) ?? null,
          close: () => links.close(),
        };
      },
    }),
    attach({ member, services, peers, state, flags, problems }) {
      raft.attach(member.replica);
      const { gauge } = collectorsOf(registry);
      gauge(
        'etcd_server_quota_backend_bytes',
        'The storage quota in bytes.',
        () => flags.quotaBytes,
      );
      gauge(
        'raftwright_keys',
        'Keys in the store. Absent while they are being counted.',
        () => state.keyCount,
      );
      gauge(
        'raftwright_tables_bytes',
        "Size of the storage engine's files.",
        () => state.diskBytes,
      );
      registerHealth(registry, services, problems);
      registerSpace(registry, services.space);
      registerEtcdFamilies(registry, member, () => leaderChanges);
      registerLinks(registry, member, peers);
      registerCoordination(registry, member, services);
      registerIdentity(registry, member);
      if (services.backups !== null) registerBackups(registry, services.backups);
      for (const alias of aliases) registry.alias(...alias);
    },
  };
}

/** etcd's names for metrics that the store also exports under another name. */
const aliases: readonly [name: string, original: string, labels?: readonly string[]][] = [
  ['etcd_disk_wal_fsync_duration_seconds', 'raft_wal_fsync_duration_seconds'],
  ['etcd_network_peer_round_trip_time_seconds', 'raft_peer_round_trip_time_seconds', ['To']],
  ['etcd_network_peer_sent_failures_total', 'raftwright_link_failures_total', ['To']],
  ['etcd_network_active_peers', 'raftwright_link_up', ['Local', 'Remote']],
  ['etcd_disk_wal_write_duration_seconds', 'raft_wal_write_duration_seconds'],
  ['etcd_disk_wal_write_bytes_total', 'raft_wal_written_bytes_total'],
  ['etcd_debugging_snap_save_total_duration_seconds', 'raft_snapshot_create_duration_seconds'],
  ['etcd_mvcc_db_total_size_in_use_in_bytes', 'etcd_mvcc_db_total_size_in_bytes'],
  // The metric's name until etcd 3.4, which the alerts and dashboards of that time use.
  ['etcd_debugging_mvcc_db_total_size_in_bytes', 'etcd_mvcc_db_total_size_in_bytes'],
  ['etcd_server_is_learner', 'raft_is_learner'],
  ['os_fd_used', 'process_open_fds'],
  ['os_fd_limit', 'process_max_fds'],
  ['etcd_server_proposals_failed_total', 'raft_proposals_failed_total'],
  ['etcd_debugging_mvcc_keys_total', 'raftwright_keys'],
  ['etcd_debugging_mvcc_watcher_total', 'raftwright_watches'],
  ['etcd_debugging_mvcc_slow_watcher_total', 'raftwright_slow_watches'],
];

type CallLabels = readonly [method: string, service: string, type: string];

interface CallMetrics {
  readonly started: Pick<Counter, 'inc'>;
  readonly onHandled: OnHandled;
}

/** The bidirectional streams. On all others, a client sends only one message. */
const bidiStreams = ['/etcdserverpb.Watch/Watch', '/etcdserverpb.Lease/LeaseKeepAlive'];

function labelsOf(path: string, { kind }: Method): CallLabels {
  const [, service = '', method = ''] = path.split('/');
  const streamType = bidiStreams.includes(path) ? 'bidi_stream' : 'server_stream';
  return [method, service, kind === 'unary' ? kind : streamType];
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
  member: Member,
  leaderChanges: () => number,
): void {
  const { replica, machine } = member;
  const { gauge, counter } = collectorsOf(registry);
  gauge('etcd_server_has_leader', 'Whether a leader is known: 1 or 0.', () =>
    replica.leader === null ? 0 : 1,
  );
  gauge('etcd_server_is_leader', 'Whether this member is the leader: 1 or 0.', () =>
    replica.status().role === 'leader' ? 1 : 0,
  );
  counter('etcd_server_leader_changes_seen_total', 'Number of leader changes seen.', leaderChanges);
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
  gauge('etcd_server_proposals_pending', 'Number of pending requests.', () => replica.openRequests);
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'Size of all keys and their history, as counted against the quota.',
    () => member.databaseBytes,
  );
  gauge(
    'etcd_debugging_mvcc_current_revision',
    'The newest revision.',
    () => machine.keys.revision,
  );
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    'The compacted revision.',
    () => machine.keys.compactRevision,
  );
  const { counts } = machine;
  counter('etcd_mvcc_put_total', 'Puts, including those in transactions.', () => counts.puts);
  counter(
    'etcd_mvcc_delete_total',
    'Deletions, including those in transactions.',
    () => counts.deletions,
  );
  counter(
    'etcd_mvcc_range_total',
    'Reads served by this member, including those in transactions.',
    () => counts.ranges,
  );
  counter('etcd_mvcc_txn_total', 'Transactions.', () => counts.transactions);
}

/** Registers the peer connection metrics, labelled with member IDs. */
function registerLinks(registry: Registry, member: Member, peers: MeasuredParts['peers']): void {
  const idOf = (node: string): string => member.idOfMember(node).toString(16);
  registry.collectCounter(
    {
      name: 'raftwright_link_failures_total',
      help: 'Number of broken or failed connections to another member.',
      labels: ['peer_id'],
    },
    () => peers.links.map(({ node, failures }) => ({ labels: [idOf(node)], value: failures })),
  );
  registry.collectGauge(
    {
      name: 'raftwright_link_up',
      help: 'Whether the connection to another member is up: 1 or 0.',
      labels: ['own_id', 'peer_id'],
    },
    () =>
      peers.links.map(({ node, isUp }) => ({
        labels: [idOf(member.node), idOf(node)],
        value: Number(isUp),
      })),
  );
}

function registerHealth(
  registry: Registry,
  { health }: MeasuredServices,
  problems: Problems,
): void {
  collectorsOf(registry).gauge(
    'raftwright_damaged',
    'Whether this member is damaged: 1 or 0.',
    () => Number(health.evaluate().has('damage')),
  );
  registry.collectGauge(
    {
      name: 'raftwright_condition',
      help: '1 for each kind of health condition that is active.',
      labels: ['kind'],
    },
    () => {
      const keys = [...health.evaluate().keys(), ...problems.open.map(({ key }) => key)];
      return [...new Set(keys.map(kindOf))].map((kind) => ({ labels: [kind], value: 1 }));
    },
  );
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
    'The major and minor version of the API.',
    'cluster_version',
    `${major}.${minor}`,
  );
}

function registerSpace(registry: Registry, { volumes }: MeasuredServices['space']): void {
  const { gauge } = collectorsOf(registry);
  gauge(
    'raftwright_disk_spare_bytes',
    'Disk space available for puts, if the file system reports it.',
    () => {
      const bytes = Math.min(...volumes.map((volume) => volume.availableBytesFor('puts')));
      return Number.isFinite(bytes) ? Math.floor(bytes) : undefined;
    },
  );
  gauge('raftwright_disk_reserve_bytes', 'Reserved disk space that puts may not use.', () =>
    Math.ceil(volumes.reduce((sum, { decision }) => sum + decision.floors.puts, 0)),
  );
}

function registerBackups(registry: Registry, backups: BackupSchedule): void {
  const { gauge, counter } = collectorsOf(registry);
  gauge('raftwright_backup_age_seconds', 'The age of the last successful backup, if any.', () =>
    backups.ageMs === null ? undefined : Math.round(backups.ageMs) / 1000,
  );
  gauge(
    'raftwright_backup_interval_seconds',
    'The interval between scheduled backups.',
    () => backups.intervalMs / 1000,
  );
  counter(
    'raftwright_backup_failures_total',
    'Number of failed scheduled backup attempts.',
    () => backups.failures,
  );
}

/** Registers the watch and lease metrics. */
function registerCoordination(
  registry: Registry,
  { machine }: Member,
  services: MeasuredServices,
): void {
  const { hub, leaseClock, leaseTimes } = services;
  const { gauge, counter } = collectorsOf(registry);
  gauge('raftwright_watches', 'Number of active watches on this member.', () => hub.watchCount);
  gauge(
    'raftwright_slow_watches',
    'Number of watches that are behind and catching up from history.',
    () => hub.behindCount,
  );
  counter(
    'etcd_debugging_mvcc_events_total',
    'Events that were sent to watches.',
    () => hub.sentEvents,
  );
  gauge('raftwright_leases', 'Leases in the store.', () => machine.leases.size);
  counter(
    'etcd_debugging_server_lease_expired_total',
    'Leases that this member expired as leader.',
    () => leaseClock.expiredCount,
  );
  counter(
    'etcd_debugging_lease_renewed_total',
    'Lease renewals handled by this member as leader.',
    () => leaseTimes.renewedCount,
  );
}

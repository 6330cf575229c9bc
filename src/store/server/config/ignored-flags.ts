/** The flags of etcd 3.4 to 3.7 that have no effect in this store, each with the reason. */

const engine = "it tunes etcd's storage engine, which the store does not use";
const adaptiveTimeouts = 'election and network timeouts adapt automatically';
const log = 'the log is kept as long as a member needs it';
const leases = 'leases longer than a minute always keep their remaining TTL across elections';
const versions = 'the features of a new version turn on when all members run it';
const tracing = 'the store does not support distributed tracing';
const v2 = 'the store has no v2 API';
const discovery = 'the client of the discovery service has fixed timeouts';
const gateway = 'the JSON gateway calls the member in-process, without a connection';
const retired = 'etcd has removed this setting';

type Reasons = { readonly [name: string]: string };

/** Boolean flags. */
export const ignoredBooleanFlags: Reasons = {
  'initial-election-tick-advance': adaptiveTimeouts,
  'pre-vote': 'pre-vote is always on',
  'memory-mlock': engine,
  'stop-grpc-service-on-defrag': engine,
  'txn-mode-write-with-shared-buffer': engine,
  'enable-lease-checkpoint': leases,
  'enable-lease-checkpoint-persist': leases,
  'next-cluster-version-compatible': versions,
  'enable-pprof': 'for a profile, start Node.js with --inspect or --cpu-prof',
  'enable-distributed-tracing': tracing,
  'enable-v2': v2,
  'socket-reuse-address': 'a port can always be reused immediately after a restart',
  'socket-reuse-port': 'the store never shares a port with another process',
  force: retired,
  snapshot: retired,
  v: retired,
  vv: retired,
};

/** Flags that have a value. */
export const ignoredValueFlags: Reasons = {
  'raft-read-timeout': adaptiveTimeouts,
  'raft-write-timeout': adaptiveTimeouts,
  'max-snapshots': log,
  'max-wals': log,
  'snapshot-catchup-entries': log,
  'backend-batch-interval': engine,
  'backend-batch-limit': engine,
  'backend-bbolt-freelist-type': engine,
  'bootstrap-defrag-threshold-megabytes': engine,
  'compaction-batch-limit': engine,
  'compaction-sleep-interval': engine,
  'downgrade-check-time': versions,
  metrics: 'the store always exports all metrics',
  'distributed-tracing-address': tracing,
  'distributed-tracing-instance-id': tracing,
  'distributed-tracing-sampling-rate': tracing,
  'distributed-tracing-service-name': tracing,
  'log-package-levels': 'the store has no per-package log levels: use --log-level',
  'client-cert-file': gateway,
  'client-key-file': gateway,
  'discovery-dial-timeout': discovery,
  'discovery-keepalive-time': discovery,
  'discovery-keepalive-timeout': discovery,
  'discovery-fallback': v2,
  'discovery-proxy': v2,
  'enable-v2v3': v2,
  'v2-deprecation': v2,
  proxy: v2,
  'proxy-dial-timeout': v2,
  'proxy-failure-wait': v2,
  'proxy-read-timeout': v2,
  'proxy-refresh-interval': v2,
  'proxy-write-timeout': v2,
  'cluster-active-size': retired,
  'cluster-remove-delay': retired,
  config: retired,
  'cluster-sync-interval': retired,
  'max-result-buffer': retired,
  'max-retry-attempts': retired,
  'retry-interval': retired,
  'peer-heartbeat-interval': retired,
  'peer-election-timeout': retired,
};

/** etcd's feature gates: the boolean flag that each maps to, or why it has no effect. */
export const featureGates: { readonly [name: string]: { flag: string } | { reason: string } } = {
  InitialCorruptCheck: { flag: 'initial-corrupt-check' },
  CompactHashCheck: { flag: 'compact-hash-check-enabled' },
  LeaseCheckpoint: { reason: leases },
  LeaseCheckpointPersist: { reason: leases },
  StopGRPCServiceOnDefrag: { reason: engine },
  TxnModeWriteWithSharedBuffer: { reason: engine },
  SetMemberLocalAddr: {
    reason:
      "the operating system chooses the source address of peer connections, which a member's certificate must cover",
  },
  FastLeaseKeepAlive: { reason: 'the store has only one lease renewal mechanism' },
  PriorityRequest: { reason: 'lease expiry is never queued behind client requests' },
  AllBeta: { reason: 'none of these feature gates has an effect' },
};

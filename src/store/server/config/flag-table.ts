/** The flags that have an effect, and their defaults. */

/** Flags that have a value. */
export const defaults = {
  name: 'default',
  local: '0',
  'config-file': '',

  'data-dir': 'raftwright.data',
  'wal-dir': '',

  'backup-dir': '',
  'backup-interval': '6h',
  'backup-keep': '8',

  'listen-client-urls': 'http://127.0.0.1:2379',
  'listen-client-http-urls': '',
  'advertise-client-urls': '',
  'listen-metrics-urls': '',
  'listen-peer-urls': 'http://127.0.0.1:2380',
  'initial-advertise-peer-urls': '',
  'initial-cluster': '',
  // etcd's default of 5s disconnects harmless clients. Ping floods are limited regardless.
  'grpc-keepalive-min-time': '0',
  'grpc-keepalive-interval': '2h',
  'grpc-keepalive-timeout': '20s',
  'max-concurrent-streams': '4294967295',
  'discovery-srv': '',
  'discovery-srv-name': '',
  'discovery-endpoints': '',
  'discovery-token': '',
  'discovery-request-timeout': '5s',
  'discovery-cacert': '',
  'discovery-cert': '',
  'discovery-key': '',
  'discovery-user': '',
  'discovery-password': '',
  discovery: '',

  'initial-cluster-state': 'new',
  'initial-cluster-token': 'etcd-cluster',

  'cert-file': '',
  'key-file': '',
  'trusted-ca-file': '',
  'client-crl-file': '',
  'client-cert-allowed-cn': '',
  'client-cert-allowed-hostname': '',
  'peer-cert-file': '',
  'peer-key-file': '',
  'peer-trusted-ca-file': '',
  'peer-client-cert-file': '',
  'peer-client-key-file': '',
  'peer-crl-file': '',
  'peer-cert-allowed-cn': '',
  'peer-cert-allowed-hostname': '',
  'cipher-suites': '',
  'tls-min-version': 'TLS1.2',
  'tls-max-version': '',
  'self-signed-cert-validity': '1',

  'auth-token': 'simple',
  'auth-token-ttl': '300',
  'bcrypt-cost': '10',
  // etcd's default of * lets every web page use the store.
  cors: '',
  'host-whitelist': '*',

  'snapshot-count': '100000',
  'heartbeat-interval': '100',
  'election-timeout': '1000',
  'preferred-leader': '',
  'max-learners': '',
  'max-request-bytes': '1572864',
  'max-txn-ops': '128',
  'quota-backend-bytes': '2147483648',
  'memory-bytes': '',
  'keys-in-memory-bytes': '',
  'memtable-bytes': '',
  'auto-compaction-mode': 'periodic',
  'auto-compaction-retention': '0',
  'watch-progress-notify-interval': '10m',
  'corrupt-check-time': '1h',
  'compact-hash-check-time': '1h',

  'audit-log': '',
  'warning-unary-request-duration': '300ms',
  'warning-apply-duration': '0',

  'log-level': 'info',
  logger: 'zap',
  'log-format': 'json',
  'log-outputs': 'default',
  'log-output': 'default',
  'log-rotation-config-json': '',
} as const;

/** Boolean flags. */
export const booleanDefaults = {
  'unsafe-no-fsync': false,
  rejoin: false,
  'force-new-cluster': false,

  'discovery-insecure-transport': true,
  'discovery-insecure-skip-tls-verify': false,

  'client-cert-auth': false,
  'peer-client-cert-auth': false,
  'peer-skip-client-san-verification': false,
  'auto-tls': false,
  'peer-auto-tls': false,

  'strict-reconfig-check': true,
  'initial-corrupt-check': false,
  'compact-hash-check-enabled': false,

  debug: false,
  'enable-log-rotation': false,

  'enable-grpc-gateway': true,
} as const;

export type ValueFlagName = keyof typeof defaults;
export type BooleanFlagName = keyof typeof booleanDefaults;
export type FlagName = ValueFlagName | BooleanFlagName;

/** The flags that etcd does not have. */
export const nonEtcdFlags: readonly string[] = [
  'local',
  'rejoin',
  'preferred-leader',
  'audit-log',
  'backup-dir',
  'backup-interval',
  'backup-keep',
  'memory-bytes',
  'keys-in-memory-bytes',
  'memtable-bytes',
] satisfies FlagName[];

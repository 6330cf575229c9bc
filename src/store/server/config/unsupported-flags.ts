/** Flags of etcd that the store does not have, and why. */

const engine = 'it is for the storage engine of etcd, and the store has another one';
const pace = 'elections and links adapt to the network by themselves';
const ownAuthority = 'use an authority that signs only for this cluster';
const bothSides = 'the certificate in --cert-file or --peer-cert-file is for both sides';
const revocation = 'certificates are not revoked: give them short lives';
const members = 'name all members in --initial-cluster';
const log = 'the log is kept as long as a member needs it';
const output = 'the log goes to stderr: let the service manager keep it';
const silent = 'TCP notices when a silent client is gone';
const tracing = 'there are metrics, and no traces';

const reasons: { readonly [name: string]: string } = {
  'wal-dir': 'log and snapshots are in --data-dir',
  'initial-election-tick-advance': pace,
  'raft-read-timeout': pace,
  'raft-write-timeout': pace,
  'force-new-cluster': '`raftwright restore` does it: see docs/backup.md',
  'config-file': 'give flags, or variables that begin with ETCD_',
  'client-crl-file': revocation,
  'peer-crl-file': revocation,
  'client-cert-file': bothSides,
  'client-key-file': bothSides,
  'peer-client-cert-file': bothSides,
  'peer-client-key-file': bothSides,
  'client-cert-allowed-hostname': ownAuthority,
  'peer-cert-allowed-cn': ownAuthority,
  'peer-cert-allowed-hostname': ownAuthority,
  'peer-skip-client-san-verification': 'members are known by their authority, not by their address',
  'cipher-suites': 'Node.js chooses them',
  'tls-max-version': 'the newest version that both sides know is used',
  'bcrypt-cost': 'passwords are stored as hashes by scrypt',
  'max-snapshots': log,
  'max-wals': log,
  'snapshot-catchup-entries': log,
  'backend-batch-interval': engine,
  'backend-batch-limit': engine,
  'backend-bbolt-freelist-type': engine,
  'bootstrap-defrag-threshold-megabytes': engine,
  'compaction-batch-limit': engine,
  'compaction-sleep-interval': engine,
  'memory-mlock': engine,
  'stop-grpc-service-on-defrag': engine,
  'txn-mode-write-with-shared-buffer': engine,
  'compact-hash-check-enabled': 'members compare their keys: see --corrupt-check-time',
  'compact-hash-check-time': 'members compare their keys: see --corrupt-check-time',
  'enable-lease-checkpoint': 'leases of more than a minute always keep their age over elections',
  'enable-lease-checkpoint-persist':
    'leases of more than a minute always keep their age over elections',
  'downgrade-check-time': 'a new version starts to count when all members have it',
  'v2-deprecation': 'there is no v2 API',
  'socket-reuse-address': 'each address belongs to one process',
  'socket-reuse-port': 'each address belongs to one process',
  'host-whitelist': 'ask clients for a certificate, by --trusted-ca-file',
  cors: 'pages of all sites may use the JSON gateway: put a server of your own before it',
  'max-concurrent-streams': 'the limit is fixed, and above what clients use',
  'max-learners': 'there is no limit',
  'enable-pprof': 'start Node.js with --inspect or --cpu-prof',
  'enable-log-rotation': output,
  'log-rotation-config-json': output,
  'enable-distributed-tracing': tracing,
};

/** Why etcd's flag of this name is not supported. Undefined for other names. */
export function reasonAgainst(name: string): string | undefined {
  if (name.startsWith('discovery')) return members;
  if (name.startsWith('distributed-tracing')) return tracing;
  if (name.startsWith('grpc-keepalive')) return silent;
  return Object.hasOwn(reasons, name) ? reasons[name] : undefined;
}

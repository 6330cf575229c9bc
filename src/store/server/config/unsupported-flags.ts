/** Flags of etcd that the store does not have, and why. */

const members = 'name all members in --initial-cluster';
const output = 'the log goes to stderr: let the service manager keep it';
const silent = 'TCP notices when a silent client is gone';

const reasons: { readonly [name: string]: string } = {
  'wal-dir': 'log and snapshots are in --data-dir',
  'force-new-cluster': '`raftwright restore` does it: see docs/backup.md',
  'socket-reuse-address': 'each address belongs to one process',
  'socket-reuse-port': 'each address belongs to one process',
  'host-whitelist': 'ask clients for a certificate, by --trusted-ca-file',
  cors: 'pages of all sites may use the JSON gateway: put a server of your own before it',
  'max-concurrent-streams': 'the limit is fixed, and above what clients use',
  'max-learners': 'there is no limit',
  'enable-log-rotation': output,
  'log-rotation-config-json': output,
};

/** Why etcd's flag of this name is not supported. Undefined for other names. */
export function reasonAgainst(name: string): string | undefined {
  if (name.startsWith('discovery')) return members;
  if (name.startsWith('grpc-keepalive')) return silent;
  return Object.hasOwn(reasons, name) ? reasons[name] : undefined;
}

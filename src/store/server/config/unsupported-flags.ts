/** Flags of etcd that the store does not have, and why. */

const ownAuthority = 'use an authority that signs only for this cluster';
const bothSides = 'the certificate in --cert-file or --peer-cert-file is for both sides';
const revocation = 'certificates are not revoked: give them short lives';
const members = 'name all members in --initial-cluster';
const output = 'the log goes to stderr: let the service manager keep it';
const silent = 'TCP notices when a silent client is gone';

const reasons: { readonly [name: string]: string } = {
  'wal-dir': 'log and snapshots are in --data-dir',
  'force-new-cluster': '`raftwright restore` does it: see docs/backup.md',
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

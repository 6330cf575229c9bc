/** `--config-file`, with the encodings and styles of real files. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { FlagError } from '../../../../src/store/server/config/flag-values.ts';
import { type MemberFlags, parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import type { Environment } from '../../../../src/store/server/config/read-flags.ts';

const directory = mkdtempSync(join(tmpdir(), 'config-'));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'etcd.yml');

function read(contents: string | Buffer, args: string[] = [], env: Environment = {}): MemberFlags {
  writeFileSync(file, contents);
  return parseMemberFlags(['--config-file', file, ...args], env);
}

const settingsOf = (flags: MemberFlags): MemberFlags => ({ ...flags, notices: [] });

const warnings = ({ notices }: MemberFlags): string[] =>
  notices
    .filter(({ level }) => level === 'warn')
    .map(({ fields }) => Object.values(fields).join(': ').replaceAll(`${directory}/`, ''));

const configYaml = `# The first member
---
name: 'n1'   # not n2
data-dir: /var/lib/a b#c
wal-dir:
cors: ''
listen-client-urls: "https://10.0.0.1:2379"
listen-peer-urls:
- https://10.0.0.1:2380
initial-cluster: >-
  n1=https://10.0.0.1:2380,
  n2=https://10.0.0.2:2380
quota-backend-bytes: 8.589934592e+09
Snapshot-Count: 10_000
auto-compaction-retention: 1
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 200
strict-reconfig-check: no
discovery: ~
client-transport-security: &tls
  cert-file: a.crt
  key-file: a.key
  # Clients need one too.
  trusted-ca-file: ca.crt
  auto-tls: false
peer-transport-security:
  <<: *tls
  cert-file: peer.crt
  allowed-cn: []
  ca-file:
log-outputs: [stderr]
`;

const sameFlags =
  `--name=n1 --listen-client-urls=https://10.0.0.1:2379 --listen-peer-urls=https://10.0.0.1:2380
  --initial-cluster=n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380 --quota-backend-bytes=8589934592
  --snapshot-count=10000 --auto-compaction-retention=1h --watch-progress-notify-interval=5s --heartbeat-interval=200
  --strict-reconfig-check=false --cert-file=a.crt --key-file=a.key --trusted-ca-file=ca.crt --peer-cert-file=peer.crt
  --peer-key-file=a.key --peer-trusted-ca-file=ca.crt --log-outputs=stderr`.split(/\s+/);

test('a config file is equivalent to its flags, with a byte order mark and CRLF too', () => {
  const expected = settingsOf(parseMemberFlags([...sameFlags, '--data-dir=/var/lib/a b#c'], {}));
  const windows = `\ufeff${configYaml.replaceAll('\n', '\r\n')}`;
  for (const contents of [configYaml, configYaml.trim(), windows]) {
    const flags = read(contents);
    assert.deepEqual([settingsOf(flags), warnings(flags)], [expected, []]);
  }
});

test('a config file may be JSON, and may be named by ETCD_CONFIG_FILE', () => {
  const settings = { name: 'n7', 'max-txn-ops': 7, 'wal-dir': null, 'unsafe-no-fsync': true };
  writeFileSync(file, JSON.stringify(settings, null, '\t'));
  const flags = parseMemberFlags([], { ETCD_CONFIG_FILE: file });
  assert.deepEqual([flags.name, flags.maxTxnOps, flags.skipsFsync], ['n7', 7, true]);
});

test("a config file overrides etcd's flags and variables, but not the store's own flags", () => {
  const env = { ETCD_DATA_DIR: '/other', ETCD_REJOIN: 'true' };
  const flags = read('name: n1', ['--name=n2', '--preferred-leader=n1'], env);
  assert.deepEqual(
    [flags.name, flags.dataDir, flags.isRejoining, flags.preferredLeader],
    ['n1', 'raftwright.data', true, 'n1'],
  );
  assert.deepEqual(warnings(flags), [
    'ETCD_DATA_DIR: the settings come from etcd.yml',
    '--name: the settings come from etcd.yml',
  ]);
});

test('config file settings that etcd silently ignores cause a warning', () => {
  const flags = read('name: a\nname: b\ncolour: red\nclient-cert-auth: true\nnaem: c');
  assert.deepEqual([flags.name, flags.hasCertificateUsers], ['b', false]);
  assert.deepEqual(warnings(flags), [
    'etcd.yml:1: name: line 2 sets it again',
    'etcd.yml:3: colour: unknown setting',
    'etcd.yml:4: client-cert-auth: etcd reads this setting only as client-transport-security.client-cert-auth',
    'etcd.yml:5: naem: unknown setting: name',
  ]);
  assert.deepEqual(warnings(read('# nothing\n')), ['--config-file: etcd.yml has no settings']);
});

test('the allowed certificate names in a config file may be lists', () => {
  const { clientTls } = read(configYaml.replace('auto-tls: false', 'allowed-cn:\n  - a\n  - b'));
  assert.deepEqual(clientTls?.rules.commonNames, ['a', 'b']);
});

test('config file errors include the file name and line', () => {
  const invalid: [contents: string | Buffer, reason: RegExp][] = [
    ['name: a\n\tdata-dir: b', /etcd.yml:2: indent with spaces/],
    ['\ndata-dri: x', /etcd.yml:2: data-dri is unknown: did you mean --data-dir\?$/],
    ['peer-transport-security:\n  cert-flie: x', /etcd.yml:2: .* did you mean --peer-cert-file/],
    ['\n\nmax-txn-ops: many', /etcd.yml:3: max-txn-ops: --max-txn-ops must be an integer/],
    ['unsafe-no-fsync: maybe', /etcd.yml:1: unsafe-no-fsync must be true or false/],
    ['name: [a, b]', /etcd.yml:1: name must not be a list$/],
    ['data-dir:\n  name: a', /etcd.yml:1: data-dir must not be a section$/],
    ['client-transport-security: true', /etcd.yml:1: client-transport-security must be a section/],
    [
      'client-transport-security:\n\u00a0\u00a0cert-file: a',
      /etcd.yml:2: invalid setting name "%C2%A0%C2%A0cert-file"/,
    ],
    ['a: &a {}\n<<: *a', /etcd.yml:2: << must be the first key/],
    [Buffer.from('\nname: caf\xe9', 'latin1'), /etcd.yml is not UTF-8 text/],
    ['#'.repeat(300_000), /etcd.yml is too long/],
  ];
  for (const [contents, reason] of invalid) {
    assert.throws(
      () => read(contents),
      (error) => error instanceof FlagError && reason.test(error.message),
      String(reason),
    );
  }
  const missing = ['--config-file', join(directory, 'none')];
  assert.throws(() => parseMemberFlags(missing, {}), /none cannot be read: ENOENT/);
});

/** A member accepts etcd's flags and environment variables, or explains why not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultSettings } from '../../../../src/raft/index.ts';
import { checkSettings } from '../../../../src/raft/settings.ts';
import { FlagError } from '../../../../src/store/server/config/flag-values.ts';
import { type MemberFlags, parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { raftSettings } from '../../../../src/store/server/config/raft-settings.ts';

test('the default flags configure a single local member', () => {
  const flags = parseMemberFlags([], { PATH: '/bin' });
  assert.equal(flags.name, 'default');
  assert.equal(flags.dataDir, 'raftwright.data');
  assert.deepEqual(flags.advertiseClientUrls, ['http://127.0.0.1:2379']);
  assert.deepEqual([...flags.initialCluster], [['default', ['http://127.0.0.1:2380']]]);
});

test('a single-member cluster may have several URLs', () => {
  const urls = ['http://127.0.0.1:2380', 'http://10.0.0.1:2380'];
  const flags = parseMemberFlags(['--listen-peer-urls', urls.join()], {});
  assert.deepEqual([...flags.initialCluster], [['default', urls]]);
});

test('a joining member accepts an --initial-cluster in which another newly added member has no name yet', () => {
  const flags = ['--name=n3', '--initial-cluster=n1=http://h:1,=http://h:2,n3=http://h:3'];
  const joining = parseMemberFlags([...flags, '--initial-cluster-state=existing'], {});
  assert.deepEqual([...joining.initialCluster.keys()], ['n1', 'n3']);
  assert.throws(() => parseMemberFlags(flags, {}), /got \S*=http:\/\/h:2$/);
});

test('--listen-client-http-urls adds a client listener that is not advertised', () => {
  const flags = parseMemberFlags(['--listen-client-http-urls', 'http://127.0.0.1:2378'], {});
  const listening = flags.listenClientUrls.map((url) => new URL(url).port);
  assert.deepEqual(
    [listening, flags.advertiseClientUrls],
    [['2379', '2378'], ['http://127.0.0.1:2379']],
  );
  const samePort = ['--listen-client-http-urls', 'http://0.0.0.0:2379'];
  assert.throws(() => parseMemberFlags(samePort, {}), /need separate ports/);
});

test("flags are accepted in all of etcd's syntaxes, and override environment variables", () => {
  const env = { ETCD_NAME: 'n9', ETCD_DATA_DIR: '/data', ETCDCTL_API: '3' };
  const cluster = 'n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380';
  const args = [
    '--name',
    'n1',
    '-initial-cluster',
    cluster,
    '--max-txn-ops=7',
    '--max-request-bytes=10485760',
    '--unsafe-no-fsync',
  ];
  const flags = parseMemberFlags([...args, '--pre-vote=true'], env);
  assert.deepEqual([flags.name, flags.dataDir, flags.maxTxnOps], ['n1', '/data', 7]);
  assert.deepEqual([...flags.initialCluster.keys()], ['n1', 'n2']);
  assert.ok(flags.skipsFsync);
});

test("boolean flags accept all of Go's spellings of true and false", () => {
  const isOn = (value: string) => parseMemberFlags([], { ETCD_UNSAFE_NO_FSYNC: value }).skipsFsync;
  assert.ok(['1', 't', 'T', 'true', 'TRUE', 'True'].every(isOn));
  assert.ok(!['0', 'f', 'F', 'false', 'FALSE', 'False'].some(isOn));
  assert.throws(() => isOn('yes'), /must be true or false, got yes$/);
});

test('a quota applies unless --quota-backend-bytes is -1', () => {
  const quota = (bytes: number) =>
    parseMemberFlags([`--quota-backend-bytes=${bytes}`], {}).quotaBytes;
  assert.deepEqual([quota(5), quota(0), quota(-1)], [5, 2 ** 31, 2 ** 50]);
});

test('empty environment variables and Kubernetes service variables are ignored', () => {
  const service = {
    ETCD_SERVICE_HOST: '10.0.0.1',
    ETCD_SERVICE_PORT: '2379',
    ETCD_SERVICE_PORT_CLIENT: '2379',
    ETCD_PORT: 'tcp://10.0.0.1:2379',
    ETCD_PORT_2379_TCP: 'tcp://10.0.0.1:2379',
    ETCD_PORT_2379_TCP_ADDR: '10.0.0.1',
    ETCD_CLIENT_PORT: 'tcp://10.0.0.1:2379',
  };
  const env = { ...service, ETCD_NAME: '', ETCD_CLIENT_CERT_AUTH: '' };
  assert.deepEqual(parseMemberFlags([], env), parseMemberFlags([], {}));
});

test('unknown ETCD_ variables cause a warning, or an error if they look like a misspelled ETCD_DATA_DIR', () => {
  const image = { ETCD_VERSION: '3.6.1', ETCD_UNSUPPORTED_ARCH: 'arm64', ETCD_VERIFY: 'all' };
  const { notices, ...rest } = parseMemberFlags([], { ...image, ETCD_NAME: 'default' });
  const named = notices.map(({ fields }) => fields['environment-variable']);
  assert.deepEqual(named, Object.keys(image));
  assert.deepEqual({ ...rest, notices: [] }, parseMemberFlags([], {}));
  assert.throws(() => parseMemberFlags([], { ETCD_DATADIR: 'x' }), /did you mean --data-dir/);
});

test('--auto-compaction-retention is a duration or a number of revisions', () => {
  const retention = (...args: readonly string[]) => parseMemberFlags(args, {}).retention;
  const flag = '--auto-compaction-retention';
  assert.equal(retention(), null);
  assert.deepEqual(retention(flag, '2'), { mode: 'periodic', ms: 7_200_000 });
  assert.deepEqual(retention(flag, '1h30m'), { mode: 'periodic', ms: 5_400_000 });
  const byRevision = retention(flag, '1000', '--auto-compaction-mode=revision');
  assert.deepEqual(byRevision, { mode: 'revision', revisions: 1000 });
});

test('election timeouts are adaptive unless the timing flags are set', () => {
  const settings = (args: string[]) => raftSettings(parseMemberFlags(args, {}), 0);
  const { electionTimeoutTicks, heartbeatTicks } = defaultSettings;
  assert.deepEqual(settings([]).electionTimeoutTicks, electionTimeoutTicks);
  const slow = settings(['--heartbeat-interval=250', '--election-timeout=5000']);
  assert.deepEqual([slow.electionTimeoutTicks, slow.heartbeatTicks], [{ min: 500, max: 1000 }, 25]);
  const quickest = settings(['--heartbeat-interval=10', '--election-timeout=50']);
  assert.equal(quickest.electionTimeoutTicks.min, electionTimeoutTicks.min);
  assert.ok(quickest.heartbeatTicks < heartbeatTicks);
  for (const each of [slow, quickest]) checkSettings(each);
});

test('--auth-token selects simple or JWT tokens', () => {
  const signing = (text: string) => parseMemberFlags([], { ETCD_AUTH_TOKEN: text }).signing;
  assert.equal(signing('simple'), null);
  const keys = { publicKeyFile: '/a=b.pub', privateKeyFile: '/a.key' };
  const both = signing('jwt,pub-key=/a=b.pub,priv-key=/a.key,sign-method=RS256,ttl=10m');
  assert.deepEqual(both, { method: 'RS256', ...keys, ttlMs: 600_000 });
  const one = signing('jwt,sign-method=EdDSA,pub-key=/a=b.pub');
  assert.deepEqual(one, { method: 'EdDSA', ...keys, privateKeyFile: null, ttlMs: 300_000 });
});

test('unsupported or invalid flags are rejected with an error that names them', () => {
  const invalid: [args: string[], env: { [name: string]: string }, reason: RegExp][] = [
    [['--heartbeat-interval', '300'], {}, /^--election-timeout must be at least five times/],
    [
      ['--auto-compaction-retention', 'soon'],
      {},
      /must be a duration, such as 10m or 720h, got soon$/,
    ],
    [['--data-dri', 'x'], {}, /^unknown flag --data-dri: did you mean --data-dir\?$/],
    [['--listen-peer-urls=http://h:1,https://h:1'], {}, /separate ports for http and https$/],
    [['grpc-proxy', 'start'], {}, /^the store has no grpc-proxy command/],
    [['--name'], {}, /^--name needs a value$/],
    [['n1'], {}, /^unexpected argument "n1": expected a flag$/],
    [['--initial-cluster-state', 'old'], {}, /^--initial-cluster-state must be new or existing/],
    [['--listen-client-urls', 'https://h:1'], {}, /^https:.* needs --cert-file and --key-file$/],
    [['--listen-client-urls', 'http://h:1,https://h:2'], {}, /^https:.* needs --cert-file/],
    [
      ['--listen-peer-urls', 'https://h:1', '--initial-cluster', 'default=http://h:1'],
      {},
      /^https:.* needs --peer-cert-file/,
    ],
    [['--listen-client-urls', '127.0.0.1:2379'], {}, /URLs such as http:/],
    [['--initial-cluster', 'a=http://h:1'], {}, /does not contain this member's name/],
    [['--max-txn-ops', ''], {}, /^--max-txn-ops must be an integer from 0, got $/],
    [['--auth-token', 'jwt2'], {}, /^--auth-token must be simple or jwt,OPTIONS/],
    [['--auth-token', 'jwt,key=x'], {}, /^--auth-token accepts pub-key=.*, got key=x$/],
    [['--auth-token', 'jwt,ttl=1s,ttl=2s'], {}, /each once, got ttl=2s$/],
    [['--auth-token', 'jwt,ttl=soon'], {}, /^--auth-token ttl must be a duration/],
    [['--log-level', 'loud'], {}, /^--log-level must be debug or info/],
  ];
  for (const [args, env, reason] of invalid) {
    assert.throws(
      () => parseMemberFlags(args, env),
      (error) => error instanceof FlagError && reason.test(error.message),
      args.join(' '),
    );
  }
});

test('the flags with which kubeadm starts etcd are accepted', () => {
  const certificates = '/etc/kubernetes/pki/etcd';
  const flags = (gate: string): MemberFlags =>
    parseMemberFlags(
      [
        '--advertise-client-urls=https://10.0.0.1:2379',
        `--cert-file=${certificates}/server.crt`,
        '--client-cert-auth=true',
        '--data-dir=/var/lib/etcd',
        gate,
        '--experimental-watch-progress-notify-interval=5s',
        '--initial-advertise-peer-urls=https://10.0.0.1:2380',
        '--initial-cluster=master=https://10.0.0.1:2380',
        `--key-file=${certificates}/server.key`,
        '--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379',
        '--listen-metrics-urls=http://127.0.0.1:2381',
        '--listen-peer-urls=https://10.0.0.1:2380',
        '--name=master',
        `--peer-cert-file=${certificates}/peer.crt`,
        '--peer-client-cert-auth=true',
        `--peer-key-file=${certificates}/peer.key`,
        `--peer-trusted-ca-file=${certificates}/ca.crt`,
        '--snapshot-count=10000',
        `--trusted-ca-file=${certificates}/ca.crt`,
      ],
      {},
    );
  const known = flags('--experimental-initial-corrupt-check=true');
  assert.deepEqual(known.listenMetricsUrls, ['http://127.0.0.1:2381']);
  assert.deepEqual([known.progressIntervalMs, known.hasInitialCorruptCheck], [5000, true]);
  assert.deepEqual(flags('--feature-gates=InitialCorruptCheck=true'), known);
});

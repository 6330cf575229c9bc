import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCiphers } from 'node:tls';
import { FlagError } from '../../../../src/store/server/config/flag-values.ts';
import { type MemberFlags, parseMemberFlags } from '../../../../src/store/server/config/flags.ts';

const parse = (line: string): MemberFlags => parseMemberFlags(line.trim().split(/\s+/), {});

const clients = '--listen-client-urls=https://h:1';
const peers = '--listen-peer-urls=https://h:2';
const clientPair = '--cert-file=c --key-file=k';
const peerPair = '--peer-cert-file=c --peer-key-file=k';

test("auto-TLS certificates cover all of a member's addresses, and are stored in its data directory", () => {
  const { clientTls, peerTls } = parse(`--auto-tls --data-dir=/data --self-signed-cert-validity=2
    --listen-client-urls=https://10.0.0.1:2379,https://[::1]:2379,https://[::1]:2378
    --advertise-client-urls=https://db:2379,https://:2379`);
  assert.equal(peerTls, null);
  assert.equal(clientTls?.pair?.key, '/data/fixtures/client/key.pem');
  assert.deepEqual(clientTls?.own, {
    hosts: ['10.0.0.1', '::1', 'db'],
    validityMs: 2 * 365 * 86_400_000,
  });
});

test('certificate files take precedence over auto-TLS', () => {
  const flags = parse(`${clients} ${peers} --auto-tls --peer-auto-tls ${clientPair} ${peerPair}`);
  assert.deepEqual([flags.clientTls?.own, flags.peerTls?.own], [null, null]);
});

test('empty TLS flags enable nothing, and are not logged', () => {
  const { clientTls, peerTls, disabledChecks, notices } = parse(`--cert-file= --key-file=
    --trusted-ca-file= --client-cert-auth=false --auto-tls=false --client-crl-file=
    --peer-cert-file= --peer-key-file= --peer-client-cert-auth=false --peer-cert-allowed-cn=
    --cipher-suites= --tls-min-version= --tls-max-version= --self-signed-cert-validity=0`);
  assert.deepEqual([clientTls, peerTls, disabledChecks.size, notices], [null, null, 0, []]);
});

test('the same flags as in etcd make client certificates mandatory, and a flag that has no effect causes a warning', () => {
  const table: [flags: string, side: 'client' | 'peer', isDemanded: boolean, told: RegExp][] = [
    [`${clients} ${clientPair}`, 'client', false, /^$/],
    [`${clients} ${clientPair} --trusted-ca-file=a`, 'client', true, /^$/],
    [`${clients} ${clientPair} --client-cert-auth`, 'client', true, /^every system CA/],
    [
      `${clients} ${clientPair} --client-crl-file=r`,
      'client',
      false,
      /--trusted-ca-file is not set/,
    ],
    [`${clients} --auto-tls --client-cert-auth`, 'client', false, /--auto-tls is on/],
    [`${clients} --auto-tls --trusted-ca-file=a`, 'client', true, /^$/],
    [
      `${clientPair} --client-cert-auth`,
      'client',
      false,
      /despite --client-cert-auth, .* is https/,
    ],
    ['--cert-file=c', 'client', false, /^$/],
    [`${peers} ${peerPair}`, 'peer', false, /^anyone who can reach the peer port can act/],
    [
      `${peers} ${peerPair} --peer-cert-allowed-cn=n`,
      'peer',
      false,
      /--peer-trusted-ca-file is not set/,
    ],
    [`${peers} ${peerPair} --peer-client-cert-auth`, 'peer', true, /^every system CA/],
    [`${peers} ${peerPair} --peer-trusted-ca-file=a --peer-client-cert-auth=0`, 'peer', true, /^$/],
    [`${peers} --peer-auto-tls --peer-trusted-ca-file=a`, 'peer', false, /--peer-auto-tls is on/],
    [`${peers} --peer-auto-tls`, 'peer', false, /^anyone who can reach the peer port can act/],
    ['--peer-client-cert-auth --peer-trusted-ca-file=a', 'peer', false, /is https/],
  ];
  for (const [line, side, isRequired, warning] of table) {
    const flags = parse(line);
    assert.equal(flags[`${side}Tls`]?.requiresClientCert ?? false, isRequired, line);
    const warnings = flags.notices.flatMap(({ level, msg }) => (level === 'warn' ? msg : []));
    const causes = [...flags.disabledChecks.values()].map(({ cause }) => cause);
    assert.match([...warnings, ...causes].join(), warning, line);
  }
});

test('TLS can be enabled for the metrics listener alone, or for outbound peer connections alone when behind a proxy', () => {
  assert.ok(parse(`--listen-metrics-urls=https://h:1 ${clientPair}`).clientTls);
  const { peerTls } = parse('--initial-advertise-peer-urls=https://proxy:1');
  assert.deepEqual([peerTls?.pair, peerTls?.rules.checksServerHost], [null, true]);
});

test("Go's cipher suite names map to suites that Node.js knows, strongest first", () => {
  const suites = `TLS_RSA_WITH_AES_128_CBC_SHA TLS_RSA_WITH_AES_256_CBC_SHA
    TLS_RSA_WITH_AES_128_CBC_SHA256 TLS_RSA_WITH_AES_128_GCM_SHA256 TLS_RSA_WITH_AES_256_GCM_SHA384
    TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA
    TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA
    TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256 TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256
    TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
    TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
    TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305 TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256
    TLS_AES_128_GCM_SHA256 TLS_RSA_WITH_3DES_EDE_CBC_SHA`.split(/\s+/);
  const { clientTls, notices } = parse(`${clients} ${clientPair} --cipher-suites=${suites}`);
  const names = clientTls?.protocol.ciphers?.toLowerCase().split(':') ?? [];
  assert.equal(new Set(names.filter((name) => getCiphers().includes(name))).size, 3 + 17);
  assert.equal(names[3], 'ecdhe-ecdsa-aes128-gcm-sha256');
  assert.match(JSON.stringify(notices), /no effect.*3DES/);
});

test('TLS settings that etcd rejects are rejected with an error that names the flag', () => {
  const suite = '--cipher-suites=TLS_AES_128_GCM_SHA256';
  for (const [line, reason] of [
    ['--cipher-suites=AES128-SHA', /^--cipher-suites expects Go's suite names, .* got AES128-SHA$/],
    [`${suite} --tls-min-version=TLS1.3`, /^--cipher-suites is for TLS 1.2/],
    [`${suite} --tls-max-version=TLS1.2`, /^--cipher-suites has no suite/],
    ['--tls-min-version=TLS1.3 --tls-max-version=TLS1.2', /must not be higher than/],
    ['--tls-max-version=TLS1.1', /^--tls-max-version must be TLS1.2 or TLS1.3/],
    [`${clients} --auto-tls --key-file=k`, /^--key-file needs --cert-file$/],
    ['--listen-metrics-urls=https://h:1', /needs --cert-file and --key-file$/],
    [`${peerPair} --peer-client-cert-file=c`, /needs --peer-client-key-file$/],
    [
      `${peerPair} --peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b`,
      /are mutually exclusive/,
    ],
  ] as const) {
    const matches = (error: unknown) => error instanceof FlagError && reason.test(error.message);
    assert.throws(() => parse(line), matches, line);
  }
});

/** Flag values as scripts and containers pass them, and as Go parses them. */

import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type MemberFlags, parseMemberFlags } from '../../../../src/store/server/config/flags.ts';

const parse = (...args: readonly string[]): MemberFlags => parseMemberFlags(args, {});
const noticesOf = ({ notices }: MemberFlags): string[] =>
  notices.map(({ level, fields }) => `${level} ${Object.values(fields)[0]}`);

test('line endings, quotes and spaces around a flag value are stripped, with a warning', () => {
  for (const value of ['n1\r', 'n1 ', ' n1', '"n1"', "'n1'", '"n1"\r', 'n1\n']) {
    const flags = parseMemberFlags([`--data-dir=${value}`], { '\ufeffETCD_NAME': value });
    assert.deepEqual([flags.name, flags.dataDir], ['n1', 'n1']);
    assert.deepEqual(noticesOf(flags), ['warn ETCD_NAME', 'warn --data-dir']);
  }
  const empty = { ETCD_NAME: '""', ETCD_DATA_DIR: '\r', ETCD_UNSAFE_NO_FSYNC: '"true"\r' };
  const { name, dataDir, skipsFsync } = parseMemberFlags([], empty);
  assert.deepEqual([name, dataDir, skipsFsync], ['default', 'raftwright.data', true]);
  assert.ok(parse('--rejoin\r').isRejoining && parse('--rejoin', '\r').isRejoining);
  assert.deepEqual(noticesOf(parse('--discovery-password= sec"ret"')), []);
  assert.throws(() => parseMemberFlags([], { ETCD_NAME: '"n1' }), /ETCD_NAME has a stray quote/);
});

test('an existing directory with a carriage return in its name is still used', (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'flags-'));
  renameSync(directory, `${directory}\r`);
  context.after(() => rmSync(`${directory}\r`, { recursive: true }));
  assert.equal(parseMemberFlags([], { ETCD_DATA_DIR: `${directory}\r` }).dataDir, `${directory}\r`);
});

test('a flag error names the environment variable that caused it', () => {
  const env = { ETCD_MAX_TXN_OPS: 'many' };
  assert.throws(
    () => parseMemberFlags([], env),
    /: ETCD_MAX_TXN_OPS: --max-txn-ops must be an integer/,
  );
});

test("a script's own ETCD_ variable is tolerated even if it resembles a flag", () => {
  const env = { ETCD_DATADIR: '/data', ETCD_CONF_FILE: '/x', ETCD_SNAPSHOT: '/backup.db' };
  assert.equal(parseMemberFlags(['--data-dir=/data'], env).dataDir, '/data');
});

test('an IPv4 address may have the brackets that templates add for IPv6', () => {
  const { listenClientUrls } = parse(
    '--listen-client-urls=http://[10.0.0.1]:2379,http://[::1]:2379',
  );
  assert.deepEqual(listenClientUrls, ['http://10.0.0.1:2379', 'http://[::1]:2379']);
});

test("numeric and duration flags use Go's syntax", () => {
  const numbers = ['010', '0x10', '1_000', '+7', '0'];
  const read = numbers.map((text) => parse('--max-txn-ops', text).maxTxnOps);
  assert.deepEqual(read, [8, 16, 1000, 7, 0]);
  assert.throws(() => parse('--max-txn-ops=09'), /must be an integer/);
  const timeOf = (text: string): number => parse('--corrupt-check-time', text).corruptCheckMs;
  const times = ['720h', '1h0m0s', '.5s', '2000000µs', '3000000000ns', '1ms', '0', '0s'];
  assert.deepEqual(times.map(timeOf), [2_592_000_000, 3_600_000, 500, 2000, 3000, 100, 0, 0]);
  for (const text of ['5', '1d', '1h 5m', 'x1h', '']) assert.throws(() => timeOf(text), /duration/);
});

test('a flag value of 0 selects the default', () => {
  const names = [
    ...['snapshot-count', 'max-request-bytes', 'quota-backend-bytes', 'auth-token-ttl'],
    ...['watch-progress-notify-interval', 'warning-unary-request-duration'],
  ];
  assert.deepEqual(parse(...names.map((name) => `--${name}=0`)), parse());
});

test('--auto-compaction-retention accepts long durations, and never treats a duration as a revision count', () => {
  const flag = '--auto-compaction-retention=720h';
  const expected = { mode: 'periodic', ms: 720 * 3_600_000 };
  assert.deepEqual(parse(flag, '--auto-compaction-mode=').retention, expected);
  const mixed = parse(flag, '--auto-compaction-mode=revision');
  assert.deepEqual(
    [mixed.retention, noticesOf(mixed)],
    [null, ['warn --auto-compaction-retention']],
  );
});

test('--max-request-bytes is capped by the memory budget', () => {
  const large = '--max-request-bytes=33554432';
  assert.equal(parse(large, '--memory-bytes=512MiB').maxRequestBytes, 2 ** 25);
  const short = parse(large, '--memory-bytes=256MiB');
  assert.deepEqual([short.maxRequestBytes, noticesOf(short)], [2 ** 24, [`warn ${2 ** 24}`]]);
});

test('feature gates are applied, or logged as having no effect', () => {
  const parseWithGates = (list: string, ...more: string[]) =>
    parse(`--feature-gates=${list}`, ...more);
  assert.deepEqual(noticesOf(parseWithGates('LeaseCheckpoint=true, InitialCorruptCheck = 1,')), [
    'info --feature-gates LeaseCheckpoint',
  ]);
  assert.ok(parseWithGates('AllAlpha=true').hasInitialCorruptCheck);
  assert.ok(!parseWithGates('InitialCorruptCheck=false,AllAlpha=true').hasInitialCorruptCheck);
  const times = ['--corrupt-check-time=0s', '--experimental-compact-hash-check-time=5m'];
  assert.equal(parseWithGates('CompactHashCheck=true', ...times).corruptCheckMs, 300_000);
  assert.equal(parseWithGates('CompactHashCheck=false', ...times).corruptCheckMs, 0);
  assert.throws(() => parseWithGates('Teleport=true'), /unknown feature gate Teleport$/);
});

test('flags for etcd features that the store lacks are logged as having no effect', () => {
  const args = ['--enable-pprof', '--max-wals', '5', '--pre-vote=false', '--enable-v2', '--'];
  const flags = parseMemberFlags(args, { ETCD_PROXY: 'off' });
  assert.deepEqual({ ...flags, notices: [] }, parse());
  assert.deepEqual(noticesOf(flags), [
    ...['info ETCD_PROXY', 'info --enable-pprof', 'info --max-wals', 'info --pre-vote'],
    'warn --enable-v2',
  ]);
  assert.throws(() => parse('--proxy=on'), /--proxy is not supported/);
  assert.throws(() => parse('--bcrypt-cost=17'), /--bcrypt-cost must be an integer from 0 to 16/);
});

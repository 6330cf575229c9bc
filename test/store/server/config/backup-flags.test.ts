import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';

const parse = (line: string, env = {}) => parseMemberFlags(line.split(' '), env);

test('--backup-dir enables scheduled backups, and environment variables work like the flags', () => {
  assert.equal(parse('--name a').backups, null);
  assert.deepEqual(parse('--backup-dir b').backups, {
    directory: resolve('b'),
    intervalMs: 6 * 3_600_000,
    keep: 8,
  });
  const env = { ETCD_BACKUP_DIR: '/b', ETCD_BACKUP_INTERVAL: '1m', ETCD_BACKUP_KEEP: '2' };
  assert.deepEqual(parse('--name a', env).backups, {
    directory: '/b',
    intervalMs: 60_000,
    keep: 2,
  });
});

test('invalid or incomplete backup flags are rejected with the reason', () => {
  for (const [line, message] of [
    ['--backup-interval 1h', /--backup-interval needs --backup-dir/],
    ['--backup-keep 3 --backup-dir=', /--backup-keep needs --backup-dir/],
    ['--backup-dir b --backup-interval 60', /--backup-interval must be a duration .* got 60/],
    ['--backup-dir b --backup-interval 0', /of at least 100ms/],
    ['--backup-dir b --backup-keep 0', /--backup-keep must be an integer from 1, got 0/],
    ['--backup-dir s3://bucket', /got the URL s3:\/\/bucket/],
    ['--backup-dir ./d/ --data-dir d', /needs a directory of its own/],
    ['--backup-dir d/state/b --data-dir d', /needs a directory of its own/],
    ['--backup-dir w --wal-dir w', /needs a directory of its own/],
  ] as const) {
    assert.throws(() => parse(line), message);
  }
  assert.throws(() => parse('--name a', { ETCD_BACKUP_KEEP: '3' }), /ETCD_BACKUP_KEEP: --backup/);
});

test('a --backup-dir inside the data directory causes a warning', () => {
  assert.match(`${parse('--data-dir d --backup-dir d/b').notices[0]?.msg}`, /backups are inside/);
  assert.deepEqual(parse('--data-dir d --backup-dir d2').notices, []);
});

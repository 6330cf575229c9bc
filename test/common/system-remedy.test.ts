import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemCodeOf, systemRemedy } from '../../src/common/system-remedy.ts';
import { isDiskFull } from '../../src/persistence/disk.ts';
import { quotaError } from './quota-error.ts';

test('an exceeded quota is recognized by its errno, also as the cause of an error', () => {
  const ofSynchronousCall = Object.assign(quotaError('write'), { code: 'UNKNOWN' });
  const wrapped = new Error('it cannot be saved', { cause: quotaError('fsync') });
  for (const error of [quotaError('write'), ofSynchronousCall, wrapped]) {
    assert.equal(systemCodeOf(error), 'EDQUOT');
    assert.ok(isDiskFull(error));
    assert.match(systemRemedy(error) ?? '', /raise the disk quota/);
  }
});

test('other unnamed errors do not count as a full disk', () => {
  const stale = Object.assign(new Error(), { errno: -116, code: 'UNKNOWN', syscall: 'write' });
  for (const error of [stale, new Error('ENOSPC'), null]) assert.ok(!isDiskFull(error));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemCodeOf, systemRemedy } from '../../src/common/system-remedy.ts';
import { isDiskFull } from '../../src/persistence/disk.ts';
import { quotaError } from './quota-error.ts';

test('a used-up quota is known by its number, also as the cause of an error', () => {
  const ofSynchronousCall = Object.assign(quotaError('write'), { code: 'UNKNOWN' });
  const wrapped = new Error('it cannot be saved', { cause: quotaError('fsync') });
  for (const error of [quotaError('write'), ofSynchronousCall, wrapped]) {
    assert.equal(systemCodeOf(error), 'EDQUOT');
    assert.ok(isDiskFull(error));
    assert.match(systemRemedy(error) ?? '', /raise the disk quota/);
  }
});

test('other errors without a name are no lack of space', () => {
  const stale = Object.assign(new Error(), { errno: -116, code: 'UNKNOWN', syscall: 'write' });
  for (const error of [stale, new Error('ENOSPC'), null]) assert.ok(!isDiskFull(error));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { apiError } from '../../../../src/store/api/errors.ts';
import { unlimitedAccount } from '../../../../src/store/rpc/memory-shares.ts';
import { Admission } from '../../../../src/store/server/kv/admission.ts';
import { Quota } from '../../../../src/store/server/kv/quota.ts';

test('a put gets NOSPACE and raises the alarm only if the size above the quota is exact', async () => {
  for (const isSizeExact of [true, false]) {
    const clock = new VirtualClock();
    const size = { databaseBytes: 200, isSizeExact };
    const member = { machine: { size }, thresholds: { spaceWaitMs: 1000 }, loop: {} };
    const reports = { hasAmpleSpace: true, isShort: false };
    const quota = new Quota(member as never, 100, reports);
    const problems = { note() {} };
    const admission = new Admission({ member, quota, reports, clock, problems } as never);
    const errors: string[] = [];
    const fail = ({ message }: Error): number => errors.push(message);
    const call = { timeoutMs: 2, isOver: false, account: unlimitedAccount, fail };
    admission.admit(Buffer.alloc(1), call as never, { hasPut: true }, () => assert.fail());
    await clock.advance(10);
    assert.deepEqual(errors, [apiError(isSizeExact ? 'noSpace' : 'tooManyRequests').message]);
    assert.equal(quota.alarm, isSizeExact ? 'raised' : null);
  }
});

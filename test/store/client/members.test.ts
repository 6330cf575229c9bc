import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberListResponse, statusResponse } from '../../../src/store/api/maintenance.ts';
import type { Channel } from '../../../src/store/client/channel.ts';
import { healthOf } from '../../../src/store/client/members.ts';

test('health() reports no majority if a leaderless server still lists its members, as etcd 3.4 does', async () => {
  const call = async (path: string): Promise<Buffer> =>
    Buffer.from(
      path.endsWith('/Status')
        ? statusResponse.encode({ leader: 0n })
        : memberListResponse.encode({ members: [] }),
    );
  const { hasMajority, error } = await healthOf({ call } as unknown as Channel, []);
  assert.deepEqual([hasMajority, error?.code], [false, 14]);
});

/** Requests far above the default size limit, on three members. */

import assert from 'node:assert/strict';
import { deepTest } from '../../../support/tiers.ts';
import { Members, post } from '../members.ts';

deepTest('a 30 MB value is replicated to all members, and survives a restart', async () => {
  const members = await Members.start(3, ['--max-request-bytes=33554432']);
  const value = Buffer.alloc(30_000_000, 'value').toString('base64');
  const untilAnswered = async (port: number, path: string, body: object) => {
    for (;;) {
      const answer = await post(port, path, { key: 'aw==', ...body });
      if (answer.status === 200) return answer.body;
      assert.match(String(answer.body['message']), /timed out|leader|not capable/);
    }
  };
  for (const port of members.ports) await untilAnswered(port, 'kv/put', { value });
  await members.kill(0);
  await members.restart(0);
  for (const port of members.ports) {
    const { kvs } = await untilAnswered(port, 'kv/range', {});
    assert.ok((kvs as { value: string }[])[0]?.value === value);
  }
});

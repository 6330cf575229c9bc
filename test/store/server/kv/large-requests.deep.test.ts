/** Requests far above the default size limit, on three members. */

import assert from 'node:assert/strict';
import { deepTest } from '../../../support/tiers.ts';
import { Members, post } from '../members.ts';

deepTest('a 30 MB value is replicated to all members, and survives a restart', async () => {
  const members = await Members.start(3, ['--max-request-bytes=33554432']);
  const value = Buffer.alloc(30_000_000, 'value').toString('base64');
  const postUntilOk = async (port: number, path: string, body: object) => {
    for (;;) {
      const response = await post(port, path, { key: 'aw==', ...body });
      if (response.status === 200) return response.body;
      assert.match(String(response.body['message']), /timed out|leader/);
    }
  };
  for (const port of members.ports) await postUntilOk(port, 'kv/put', { value });
  await members.kill(0);
  await members.restart(0);
  for (const port of members.ports) {
    const { kvs } = await postUntilOk(port, 'kv/range', {});
    assert.ok((kvs as { value: string }[])[0]?.value === value);
  }
});

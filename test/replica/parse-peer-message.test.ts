import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePeerMessage } from '../../src/replica/index.ts';
import { jsonPeerFormat } from '../../src/replica/parse-peer-message.ts';

const format = jsonPeerFormat({
  parseCommand: (value: unknown): unknown => value,
  parseResult: (value: unknown): unknown => value,
});
const fields = { id: 1, attempt: 2, command: 'add', timeoutMs: 100 };

test('parsePeerMessage accepts an optional, bounded bytes field in a forwarded command', () => {
  const parse = (more: object) =>
    parsePeerMessage('n1', 'n2', { type: 'forwardRequest', ...fields, ...more }, format);
  const envelope = { kind: 'forwardRequest', from: 'n1', to: 'n2' };
  assert.deepEqual(parse({}), { ...envelope, ...fields });
  assert.deepEqual(parse({ bytes: 57 }), { ...envelope, ...fields, bytes: 57 });
  for (const bytes of [-1, 0.5, '57', null, Number.MAX_SAFE_INTEGER]) {
    assert.throws(
      () => parse({ bytes }),
      /^\w*Fault: (bytes must be a non-negative|the bytes field exceeds the maximum)/,
      `${bytes}`,
    );
  }
});

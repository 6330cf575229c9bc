import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sessionFormat } from '../../../src/cluster/transport/session-format.ts';

test('cached encodings of small commands do not keep the buffer pool alive', () => {
  const bytes = { encode: (it: Uint8Array) => it, decode: (it: Uint8Array) => it };
  const format = sessionFormat({ command: bytes, result: bytes });
  const retained = new Set<ArrayBufferLike>();
  for (let sequence = 1; sequence <= 1000; sequence++) {
    // Stands for the responses to reads between two writes.
    const command = Buffer.allocUnsafe(30_000).subarray(0, 20);
    const encoded = format.command.encode({
      kind: 'command',
      session: 1,
      sequence,
      firstOpen: 1,
      command,
    });
    retained.add(encoded.buffer);
  }
  assert.ok(retained.size <= 2, `${retained.size} slabs`);
});

/** Messages as CBOR. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Entry } from '../../src/raft/index.ts';
import { decodeCbor, encodeCbor } from '../../src/transport/cbor.ts';
import { EntryEncoder } from '../../src/transport/packets.ts';

test('short and long bytes keep their places, also in later values', () => {
  const values = [[3000], [0, 2047, 2048, 5, 300_000, 2048], Array(200).fill(2000), [1]].map(
    (lengths) => lengths.map((length, index) => ({ data: Buffer.alloc(length, index), index })),
  );
  assert.deepEqual(values.map(encodeCbor).map(decodeCbor), values);
});

test('entries are encoded once for all followers, and never taken for others', () => {
  const encoded: string[] = [];
  const encoder = new EntryEncoder<string>({
    encode(command) {
      encoded.push(command);
      return Buffer.from(command);
    },
    decode: String,
  });
  const entry = (index: number, command: string) =>
    ({ kind: 'command', index, term: 1, command, bytes: 1 }) as Entry<string> & { command: string };
  const [a, b, c] = [entry(1, 'a'), entry(2, 'b'), entry(2, 'c')];
  for (const entries of [[], [a, b], [a, b], [a, c], [a], []]) {
    const expected = entries.map((each) => ({ ...each, command: Buffer.from(each.command) }));
    assert.deepEqual(decodeCbor(encodeCbor(encoder.encode(entries))), expected);
  }
  assert.equal(encoded.join(''), 'abaca');
});

/** The CBOR encoding of peer messages. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCbor, encodeCbor } from '../../../src/cluster/transport/cbor.ts';
import {
  binaryPeerFormat,
  decodePacket,
  EntryEncoder,
  encodePacket,
  messageFields,
} from '../../../src/cluster/transport/packets.ts';
import type { Entry } from '../../../src/raft/index.ts';
import type { PeerMessage } from '../../../src/replica/index.ts';
import { parsePeerMessage } from '../../../src/replica/parse-peer-message.ts';

test('small and large byte strings survive a CBOR round trip when the encoder is reused', () => {
  const values = [[3000], [0, 2047, 2048, 5, 300_000, 2048], Array(200).fill(2000), [1]].map(
    (lengths) => lengths.map((length, index) => ({ data: Buffer.alloc(length, index), index })),
  );
  assert.deepEqual(values.map(encodeCbor).map(decodeCbor), values);
});

test('log entries are encoded once for all followers, and the cache does not confuse entries at the same index', () => {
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

test('a decoded peer message is unchanged when the network reuses its receive buffer', () => {
  const identityFormat = {
    encode: (bytes: Uint8Array) => bytes,
    decode: (bytes: Uint8Array) => bytes,
  };
  const format = { command: identityFormat, result: identityFormat };
  const membership = { index: 0, membership: { voters: ['a', 'b'], outgoing: [], learners: [] } };
  for (const length of [1, 5000, 100_000]) {
    const data = Buffer.alloc(length, 7);
    const entries = [{ kind: 'command', index: 1, term: 1, command: data, bytes: length }];
    const append = {
      prevIndex: 0,
      prevTerm: 0,
      entries,
      commitIndex: 0,
      round: 1,
      electionTicks: 9,
    };
    const part = { snapshot: { index: 1, term: 1, membership }, offset: 0, data, isLast: true };
    for (const fields of [
      { kind: 'appendRequest', term: 1, ...append },
      { kind: 'snapshotRequest', term: 1, round: 1, ...part },
      { kind: 'forwardRequest', id: 1, attempt: 1, command: data, timeoutMs: 5 },
      {
        kind: 'forwardResponse',
        id: 1,
        attempt: 1,
        outcome: { kind: 'done', result: data, index: 1 },
      },
    ]) {
      const sent = { from: 'a', to: 'b', ...fields } as unknown as PeerMessage<
        Uint8Array,
        Uint8Array
      >;
      const payload = messageFields(sent, format, new EntryEncoder(identityFormat));
      const bytes = encodePacket({ kind: 'direct', payload });
      const packet = decodePacket(bytes);
      assert.ok(packet.kind === 'direct');
      const received = parsePeerMessage('a', 'b', packet.payload, binaryPeerFormat(format));
      bytes.fill(0);
      assert.deepEqual(received, sent);
    }
  }
});

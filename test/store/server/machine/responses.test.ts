/** The encoding of responses. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headerResponse, responseHeader, txnResponse } from '../../../../src/store/api/kv.ts';
import type { TxnResult } from '../../../../src/store/mvcc/requests.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { encodeHeader, encodeTxn } from '../../../../src/store/server/machine/responses.ts';

test('a large transaction response encoded in parts equals the response encoded at once', () => {
  const pairs = Array.from({ length: 2500 }, (_, at) => ({
    key: `k${at}`,
    value: 'v',
    createRevision: 2,
    modRevision: 3,
    version: 2,
    lease: 0n,
  }));
  /** Encodes and decodes a transaction response with one operation of each kind. */
  const decoded = (kvs: typeof pairs) => {
    const [count, revision] = [pairs.length, 4];
    const responses: TxnResult['responses'] = [
      { kind: 'put', result: { prevKv: kvs[0], revision } },
      { kind: 'range', result: { kvs, more: true, count, revision } },
      { kind: 'delete', result: { deleted: count, prevKvs: kvs, revision } },
    ];
    const within = { succeeded: true, responses, revision: 0 };
    const result = {
      ...within,
      responses: [...responses, { kind: 'txn', result: within } as const],
    };
    const parts = runSync(encodeTxn(result, 1000));
    return { parts: parts.length, answer: txnResponse.decode(Buffer.concat(parts)) };
  };
  const [few, many] = [decoded(pairs.slice(0, 1)), decoded(pairs)];
  assert.equal(few.parts, 1);
  assert.ok(many.parts > 1);
  const { responses } = many.answer;
  for (const answers of [responses, responses[3]?.responseTxn?.responses ?? []]) {
    assert.deepEqual(answers[1]?.responseRange?.kvs, pairs);
    assert.deepEqual(answers[2]?.responseDeleteRange?.prevKvs, pairs);
  }
  // Apart from its key-value pairs, the large response must equal the small one.
  const withoutPairs = (answer: unknown): string =>
    JSON.stringify(answer, (name, value) =>
      name === 'kvs' || name === 'prevKvs' ? [] : typeof value === 'bigint' ? `${value}` : value,
    );
  assert.equal(withoutPairs(many.answer), withoutPairs(few.answer));
});

test('the hand-written header encoder matches the generic protobuf encoder', () => {
  const ids = { clusterId: 2n ** 64n - 1n, memberId: 2n ** 63n };
  for (const number of [0, 1, 128, Number.MAX_SAFE_INTEGER]) {
    const header = { revision: number, raftTerm: number, ...ids };
    const bytes = encodeHeader(responseHeader.encode(ids), number, number);
    assert.deepEqual(bytes, headerResponse.encode({ header }));
  }
});

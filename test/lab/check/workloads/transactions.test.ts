/** Tests the transactional workloads' request generation and reply validation. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { txnListAppend } from '../../../../src/lab/check/workloads/txn-list-append.ts';
import { txnRwRegister } from '../../../../src/lab/check/workloads/txn-rw-register.ts';
import {
  defaultWorkloadOptions,
  type WorkloadDefinition,
  type WorkloadOptions,
} from '../../../../src/lab/check/workloads/workload-definition.ts';
import type { ClientEvent } from '../../../../src/lab/model/history/history.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { MalformedReply } from '../../../../src/lab/model/workload/workload.ts';
import type { Json } from '../../../../src/machine/json.ts';

type Step = readonly [verb: string, key: number, value: number | null];

function generateTransactions(
  workload: WorkloadDefinition,
  count: number,
  options: Partial<WorkloadOptions> = {},
) {
  const load = workload.create({
    nodes: ['n0', 'n1', 'n2'],
    concurrency: 3,
    rng: new Rng(7),
    options: { ...defaultWorkloadOptions, ...options },
  });
  return Array.from({ length: count }, (_, it) => load.next(it % 3).value as readonly Step[]);
}

test('generated transactions have 1 to maxTxnLength steps, with as many reads as writes', () => {
  const transactions = generateTransactions(txnListAppend, 4000, { maxTxnLength: 3 });
  const lengths = new Set(transactions.map((it) => it.length));
  assert.deepEqual([...lengths].sort(), [1, 2, 3]);
  const steps = transactions.flat();
  const reads = steps.filter(([verb]) => verb === 'r');
  assert.ok(Math.abs(reads.length / steps.length - 0.5) < 0.03);
  assert.ok(reads.every(([, , value]) => value === null));
  assert.ok(steps.every(([verb]) => verb === 'r' || verb === 'append'));
  const others = generateTransactions(txnRwRegister, 100).flat();
  assert.ok(others.every(([verb]) => verb === 'r' || verb === 'w'));
});

test('transaction workloads write unique values to each key, and retire a key after maxWritesPerKey writes', () => {
  const steps = generateTransactions(txnListAppend, 4000, {
    keyCount: 5,
    maxWritesPerKey: 8,
  }).flat();
  const written = new Map<number, number[]>();
  for (const [verb, key, value] of steps) {
    if (verb === 'append') written.set(key, [...(written.get(key) ?? []), value ?? 0]);
  }
  assert.ok(written.size > 100);
  for (const values of written.values()) {
    assert.deepEqual(
      values,
      Array.from({ length: values.length }, (_, it) => it + 1),
    );
    assert.ok(values.length <= 8);
  }
  const open = [...written.values()].filter(({ length }) => length < 8);
  assert.ok(open.length <= 5, 'at most keyCount keys are active');
});

test('KeyPool picks each key about twice as often as the key before it', () => {
  const steps = generateTransactions(txnListAppend, 4000, {
    keyCount: 4,
    maxWritesPerKey: 1_000_000,
  }).flat();
  const count = (it: number): number => steps.filter(([, key]) => key === it).length;
  for (const key of [0, 1, 2]) {
    const ratio = count(key + 1) / count(key);
    assert.ok(ratio > 1.7 && ratio < 2.4, `${key}: ${ratio}`);
  }
});

const requestedSteps: readonly Json[] = [
  ['r', 1, null],
  ['append', 1, 5],
];
const operation = { f: 'txn', key: null, value: requestedSteps };

function completionOf(workload: WorkloadDefinition, body: { readonly [name: string]: Json }) {
  return workload.protocol.toCompletion(operation, { type: 'txn_ok', in_reply_to: 1, ...body });
}

test('a txn reply repeats the steps of its request, with the read results filled in', () => {
  assert.deepEqual(txnListAppend.protocol.toRequest(operation), {
    type: 'txn',
    txn: requestedSteps,
  });
  const txn = [
    ['r', 1, [4]],
    ['append', 1, 5],
  ];
  assert.deepEqual(completionOf(txnListAppend, { txn }), { type: 'ok', value: txn });
  const none = [
    ['r', 1, null],
    ['append', 1, 5],
  ];
  assert.deepEqual(completionOf(txnListAppend, { txn: none }), { type: 'ok', value: none });
});

const malformedReplies: readonly (readonly [
  what: string,
  body: { readonly [name: string]: Json },
  pattern: RegExp,
])[] = [
  ['without a txn field', {}, /must have "txn"/],
  ['with an extra field', { txn: requestedSteps, at: 5 }, /must not have "at"/],
  ['with a msg_id of null', { txn: requestedSteps, msg_id: null }, /msg_id/],
  ['whose txn is not an array', { txn: 'done' }, /is not an array/],
  [
    'with fewer operations than the request',
    { txn: [['r', 1, []]] },
    /has length 1, but the request had length 2/,
  ],
  [
    'whose key differs from the request',
    {
      txn: [
        ['r', 2, []],
        ['append', 1, 5],
      ],
    },
    /step 0 that does not match the request/,
  ],
  [
    'whose operation type differs from the request',
    {
      txn: [
        ['r', 1, []],
        ['r', 1, 5],
      ],
    },
    /step 1 that does not match the request/,
  ],
  [
    'whose written value differs from the request',
    {
      txn: [
        ['r', 1, []],
        ['append', 1, 6],
      ],
    },
    /step 1 that writes a different value/,
  ],
  [
    'with a read result that is not a list',
    {
      txn: [
        ['r', 1, 5],
        ['append', 1, 5],
      ],
    },
    /step 0 whose read is not an array or null/,
  ],
  [
    'with an operation that has two elements instead of three',
    {
      txn: [
        ['r', 1],
        ['append', 1, 5],
      ],
    },
    /step 0 that is not a three-element array/,
  ],
];

for (const [what, body, pattern] of malformedReplies) {
  test(`transaction workloads reject a reply ${what}`, () => {
    assert.throws(
      () => completionOf(txnListAppend, body),
      (error) => error instanceof MalformedReply && pattern.test(error.message),
    );
  });
}

test('an aborted transaction is a definite failure, and a timeout is indeterminate', () => {
  const { protocol } = txnListAppend;
  const error = { type: 'error', in_reply_to: 1, code: 30, text: 'conflict' };
  assert.equal(protocol.toCompletion(operation, error).type, 'fail');
  assert.equal(protocol.toCompletion(operation, { ...error, code: 13 }).type, 'info');
  assert.equal(protocol.unanswered(operation, 'net-timeout').type, 'info');
});

function check(
  workload: WorkloadDefinition,
  consistencyModels: readonly string[],
  ...events: Json[][]
) {
  const history = events.map(
    ([process, type, value], it): ClientEvent => ({
      time: it,
      process: process as number,
      type: type as ClientEvent['type'],
      f: 'txn',
      key: null,
      value: value ?? null,
    }),
  );
  return workload.check(history, {
    nodes: ['n0'],
    concurrency: 1,
    consistencyModels,
    lineOf: (event) => event.time + 1,
  });
}

test('transaction workloads check history.jsonl events against the requested models', () => {
  const events: Json[][] = [
    [0, 'invoke', [['append', 10, 'x']]],
    [0, 'ok', [['append', 10, 'x']]],
    [1, 'invoke', [['r', 10, null]]],
    [1, 'ok', [['r', 10, null]]],
  ];
  const strictly = check(txnListAppend, [], ...events);
  assert.equal(strictly.verdict, 'invalid');
  assert.match(strictly.reasons.join('\n'), /T1 {8}├──┤ {4}read 10 \[\] {3}process 1, lines 3–4/);
  assert.match(strictly.reasons.join('\n'), /T2 appended "x" to key 10, which T1 did not see/);
  assert.deepEqual(strictly.figures['anomalies'], { 'G-single-realtime': 1 });
  const weakly = check(txnListAppend, ['serializable'], ...events);
  assert.deepEqual([weakly.verdict, weakly.reasons], ['valid', []]);
});

test('transaction workloads handle failed, indeterminate and incomplete operations', () => {
  const verdictsAfter = (type: string): string => {
    const first: Json[][] = [[0, 'invoke', [['w', 1, 1]]]];
    if (type !== 'open') first.push([0, type, [['w', 1, 1]]]);
    const read = (value: Json): string =>
      check(
        txnRwRegister,
        [],
        ...first,
        [1, 'invoke', [['r', 1, null]]],
        [1, 'ok', [['r', 1, value]]],
      ).verdict;
    return `${read(1)}, ${read(null)}`;
  };
  assert.equal(verdictsAfter('ok'), 'valid, invalid');
  assert.equal(verdictsAfter('fail'), 'invalid, valid');
  assert.equal(verdictsAfter('info'), 'valid, valid');
  assert.equal(verdictsAfter('open'), 'valid, valid');
});

test('txn-rw-register accepts a read of 0 from an unwritten key, the default of a Go map', () => {
  const read: Json[][] = [
    [0, 'invoke', [['r', 1, null]]],
    [0, 'ok', [['r', 1, 0]]],
  ];
  const write = (value: number): Json[][] => [
    [1, 'invoke', [['w', 1, value]]],
    [1, 'ok', [['w', 1, value]]],
  ];
  assert.equal(check(txnRwRegister, [], ...read, ...write(1)).verdict, 'valid');
  assert.equal(check(txnRwRegister, [], ...write(1), ...read).verdict, 'invalid', 'a stale read');
  assert.equal(
    check(txnRwRegister, [], ...read, ...write(0)).verdict,
    'invalid',
    '0 is read before it is written',
  );
});

test('the consistency model determines whether a transaction needs a quorum', () => {
  const both = (model: string) =>
    [txnListAppend, txnRwRegister].map((it) => it.answersAlone?.([model]));
  assert.deepEqual(both('read-uncommitted'), [true, true]);
  assert.deepEqual(both('PL-2'), [true, true]);
  // If two nodes each append locally, neither resulting list is a prefix of the other.
  assert.deepEqual(both('read-atomic'), ['sometimes', true]);
  assert.deepEqual(both('snapshot-isolation'), ['sometimes', 'sometimes']);
  assert.deepEqual(both('serializable'), ['sometimes', 'sometimes']);
  assert.deepEqual(both('strong-snapshot-isolation'), [false, false]);
  assert.equal(txnListAppend.answersAlone?.([]), false, 'the default is strict serializability');
});

/** Tests the kafka workload's request generation and reply validation. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kafka } from '../../../../src/lab/check/workloads/kafka.ts';
import { defaultWorkloadOptions } from '../../../../src/lab/check/workloads/workload-definition.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import type { ClientOperation } from '../../../../src/lab/model/workload/client-operation.ts';
import { MalformedReply } from '../../../../src/lab/model/workload/workload.ts';
import type { Json } from '../../../../src/machine/json.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';

const setup = {
  nodes: ['n0', 'n1'],
  concurrency: 4,
  rng: new Rng(3),
  options: { ...defaultWorkloadOptions, keyCount: 3 },
};

/** Creates an in-memory kafka node whose polls return at most two messages per key. */
function createMemoryNode() {
  const logs = new Map<string, Json[]>();
  const committed = new Map<string, number>();
  return ({ f, key, value }: ClientOperation): Json => {
    if (f === 'send') {
      const log = logs.get(key as string) ?? [];
      logs.set(key as string, log);
      return log.push(value) - 1;
    }
    if (f === 'list_committed_offsets') {
      const keys = (value as readonly string[]).filter((it) => committed.has(it));
      return Object.fromEntries(keys.map((it) => [it, committed.get(it) ?? 0]));
    }
    const offsets = Object.entries(value as { readonly [key: string]: number });
    if (f === 'commit_offsets') {
      for (const [it, offset] of offsets) {
        committed.set(it, Math.max(offset, committed.get(it) ?? -1));
      }
      return value;
    }
    const shown = offsets.map(([it, from]): [string, Json] => [
      it,
      (logs.get(it) ?? []).slice(from, from + 2).map((message, place) => [from + place, message]),
    ]);
    return Object.fromEntries(shown.filter(([, pairs]) => (pairs as readonly Json[]).length > 0));
  };
}

/** Runs the kafka workload for a while, and returns it with the number of messages sent. */
function warmedUpWorkload() {
  const load = kafka.create(setup);
  const answer = createMemoryNode();
  let sent = 0;
  for (let count = 0; count < 500; count++) {
    const operation = load.next(count % 4);
    if (operation.f === 'send') sent++;
    load.completed?.(count % 4, operation, { type: 'ok', value: answer(operation) });
  }
  return { load, answer, sent };
}

test('a kafka client polls from offset 0, continues where its last poll ended, and commits the polled offsets', () => {
  const load = kafka.create(setup);
  const answer = createMemoryNode();
  const next = new Map<string, number>();
  let polled: { readonly [key: string]: number } | null = null;
  const counts = new Map<string, number>();
  for (let count = 0; count < 2000; count++) {
    const operation = load.next(0);
    const { f } = operation;
    counts.set(f, (counts.get(f) ?? 0) + 1);
    if (polled !== null) {
      assert.deepEqual([f, operation.value], ['commit_offsets', polled]);
      polled = null;
    }
    const value = answer(operation);
    if (f === 'poll') {
      const pairs = Object.entries(value as { readonly [key: string]: readonly [number, Json][] });
      for (const [key, from] of Object.entries(operation.value as { [key: string]: number })) {
        assert.equal(from, next.get(key) ?? 0, 'no offset is polled twice or skipped');
      }
      for (const [key, messages] of pairs) next.set(key, (messages.at(-1)?.[0] ?? -1) + 1);
      if (pairs.length > 0) {
        polled = Object.fromEntries(pairs.map(([key, it]) => [key, it.at(-1)?.[0] ?? 0]));
      }
    }
    if (f === 'list_committed_offsets') {
      // This client polls a newly assigned key from 0, and ignores the committed offset.
      const keys = operation.value as readonly string[];
      for (const key of next.keys()) if (!keys.includes(key)) next.delete(key);
    }
    load.completed?.(0, operation, { type: 'ok', value });
  }
  for (const f of kafka.functions) assert.ok((counts.get(f) ?? 0) > 50, `${f}: ${counts.get(f)}`);
});

test('a kafka client that replaces an earlier one does not inherit its poll offsets', () => {
  const { load } = warmedUpWorkload();
  load.replaceProcess(1);
  const asked = Array.from({ length: 20 }, () => load.next(1));
  const polls = asked.filter(({ f }) => f === 'poll').map(({ value }) => value);
  assert.deepEqual([...new Set(polls.map((it) => JSON.stringify(it)))], ['{}']);
});

test('in the final phase, one kafka client per node polls all keys until a poll returns no messages', () => {
  const { load, answer, sent } = warmedUpWorkload();
  const finalOperations = kafka.final?.(setup, load);
  assert.ok(finalOperations !== undefined);
  assert.deepEqual([...finalOperations(2)], [], 'with two nodes, client 2 has no final operations');
  const seen = new Set<string>();
  for (const operation of finalOperations(1)) {
    const value = answer(operation);
    load.completed?.(1, { ...operation, final: true }, { type: 'ok', value });
    if (operation.f !== 'poll') continue;
    for (const [key, pairs] of Object.entries(value as { [key: string]: readonly Json[] })) {
      for (const pair of pairs) seen.add(`${key} ${JSON.stringify(pair)}`);
    }
  }
  assert.equal(seen.size, sent);
});

test('final kafka polls continue until a node with small responses has returned everything', () => {
  const { load, answer, sent } = warmedUpWorkload();
  let seen = 0;
  for (const operation of kafka.final?.(setup, load)(0) ?? []) {
    // The node fills its whole response from the first non-empty key.
    const [first] = Object.entries(answer(operation) as { readonly [key: string]: Json });
    const isPoll = operation.f === 'poll';
    const value = isPoll ? Object.fromEntries(first === undefined ? [] : [first]) : {};
    if (isPoll && first !== undefined) seen += (first[1] as readonly Json[]).length;
    load.completed?.(0, { ...operation, final: true }, { type: 'ok', value });
  }
  assert.equal(seen, sent);
});

test('final kafka polls stop after a few failures if a node never responds', () => {
  const load = kafka.create(setup);
  for (let count = 0; count < 200; count++) {
    const operation = load.next(0);
    if (operation.f === 'list_committed_offsets') {
      load.completed?.(0, operation, { type: 'ok', value: {} });
    }
  }
  let asked = 0;
  for (const operation of kafka.final?.(setup, load)(0) ?? []) {
    asked++;
    load.completed?.(0, { ...operation, final: true }, { type: 'fail', error: 'net-timeout' });
  }
  assert.ok(asked > 1 && asked < 50, String(asked));
});

test('the kafka workload treats null as an empty list, and a negative committed offset as none', () => {
  const completionOf = (f: string, body: Body): unknown =>
    kafka.protocol.toCompletion({ f, key: null, value: null }, { in_reply_to: 1, ...body });
  assert.deepEqual(completionOf('poll', { type: 'poll_ok', msgs: { k: null } }), {
    type: 'ok',
    value: { k: null },
  });
  const listed = { type: 'list_committed_offsets_ok', offsets: { k: -1 } };
  assert.deepEqual(completionOf('list_committed_offsets', listed), {
    type: 'ok',
    value: { k: -1 },
  });
});

const malformedReplies: readonly (readonly [f: string, body: Body, pattern: RegExp])[] = [
  ['send', { type: 'send_ok', offset: -1 }, /"offset" of send_ok is not an offset/],
  ['send', { type: 'send_ok', offset: '1' }, /is not an offset/],
  ['send', { type: 'send_ok', offset: 1, key: 'k' }, /must not have "key"/],
  ['poll', { type: 'poll_ok' }, /must have "msgs"/],
  ['poll', { type: 'poll_ok', msgs: [] }, /is not an object/],
  [
    'poll',
    { type: 'poll_ok', msgs: { k: [[0]] } },
    /must have an array of \[offset, message\] for key k/,
  ],
  [
    'poll',
    { type: 'poll_ok', msgs: { k: [['0', 1]] } },
    /must have an array of \[offset, message\] for key k/,
  ],
  ['commit_offsets', { type: 'commit_offsets_ok', offsets: {} }, /must not have "offsets"/],
  [
    'list_committed_offsets',
    { type: 'list_committed_offsets_ok', offsets: { k: null } },
    /has no offset for key k/,
  ],
];

for (const [f, body, pattern] of malformedReplies) {
  test(`the kafka workload rejects the malformed reply ${JSON.stringify(body)}`, () => {
    const operation = { f, key: 'k', value: 1 };
    assert.throws(
      () => kafka.protocol.toCompletion(operation, { in_reply_to: 1, ...body }),
      (error) => error instanceof MalformedReply && pattern.test(error.message),
    );
  });
}

test('a kafka timeout is a definite failure only for list_committed_offsets', () => {
  const timeoutOutcome = (f: string): string =>
    kafka.protocol.unanswered({ f, key: null, value: null }, 'net-timeout').type;
  assert.deepEqual(kafka.functions.map(timeoutOutcome), ['info', 'info', 'info', 'fail']);
});

/** Tests each workload's request format, reply validation and random operation generator. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findWorkload } from '../../../../src/lab/check/workloads/index.ts';
import { missingCodeError } from '../../../../src/lab/check/workloads/strict-protocol.ts';
import {
  type ClientOperation,
  defaultWorkloadOptions,
  type WorkloadDefinition,
  type WorkloadSetup,
} from '../../../../src/lab/check/workloads/workload-definition.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { MalformedReply } from '../../../../src/lab/model/workload/workload.ts';
import type { Json } from '../../../../src/machine/json.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';

const operationOf = (f: string, value: Json = null): ClientOperation => ({ f, key: null, value });

interface Exchange {
  readonly operation: ClientOperation;
  readonly request: Body;
  readonly reply: Body;
  /** The expected result; omitted if there is none. */
  readonly value?: Json;
  /** Replies of the right type that are malformed. */
  readonly malformedReplies?: readonly Body[];
}

const exchanges: { readonly [workload: string]: readonly Exchange[] } = {
  echo: [
    {
      operation: operationOf('echo', 'Please echo 7'),
      request: { type: 'echo', echo: 'Please echo 7' },
      reply: { type: 'echo_ok', echo: { any: ['thing'] } },
      value: { any: ['thing'] },
      malformedReplies: [{ type: 'echo_ok' }],
    },
  ],
  'unique-ids': [
    {
      operation: operationOf('generate'),
      request: { type: 'generate' },
      reply: { type: 'generate_ok', id: [1, 'a'] },
      value: [1, 'a'],
      malformedReplies: [{ type: 'generate_ok' }],
    },
  ],
  'g-set': [
    {
      operation: operationOf('add', 3),
      request: { type: 'add', element: 3 },
      reply: { type: 'add_ok' },
    },
    {
      operation: operationOf('read'),
      request: { type: 'read' },
      reply: { type: 'read_ok', value: [3, 1] },
      value: [3, 1],
      malformedReplies: [
        { type: 'read_ok' },
        { type: 'read_ok', messages: [] },
        { type: 'read_ok', value: { 0: 3 } },
      ],
    },
  ],
  broadcast: [
    {
      operation: operationOf('broadcast', 3),
      request: { type: 'broadcast', message: 3 },
      reply: { type: 'broadcast_ok' },
    },
    {
      operation: operationOf('read'),
      request: { type: 'read' },
      reply: { type: 'read_ok', messages: [] },
      value: [],
      malformedReplies: [
        { type: 'read_ok', value: [] },
        { type: 'read_ok', messages: '' },
      ],
    },
    // Go encodes an empty list as null, and Maelstrom accepts that.
    {
      operation: operationOf('read'),
      request: { type: 'read' },
      reply: { type: 'read_ok', messages: null },
      value: null,
    },
  ],
  'g-counter': [
    {
      operation: operationOf('add', 4),
      request: { type: 'add', delta: 4 },
      reply: { type: 'add_ok' },
    },
    {
      operation: operationOf('read'),
      request: { type: 'read' },
      reply: { type: 'read_ok', value: 4 },
      value: 4,
      malformedReplies: [
        { type: 'read_ok', value: '4' },
        { type: 'read_ok', value: 4.5 },
        { type: 'read_ok', value: null },
      ],
    },
  ],
  'pn-counter': [
    {
      operation: operationOf('add', -4),
      request: { type: 'add', delta: -4 },
      reply: { type: 'add_ok' },
    },
  ],
};

for (const [name, all] of Object.entries(exchanges)) {
  test(`${name} requests and replies match Maelstrom's documentation, and extra fields are rejected`, () => {
    const { protocol } = workload(name);
    for (const { operation, request, reply, value, malformedReplies = [] } of all) {
      assert.deepEqual(protocol.toRequest(operation), request);
      const ok = { type: 'ok', ...(value === undefined ? {} : { value }) };
      assert.deepEqual(protocol.toCompletion(operation, { in_reply_to: 1, ...reply }), ok);
      assert.deepEqual(
        protocol.toCompletion(operation, { msg_id: 4, in_reply_to: 1, ...reply }),
        ok,
      );
      const malformed: Body[] = [
        ...malformedReplies,
        { ...reply, term: 5 },
        { ...reply, msg_id: null } as unknown as Body,
        { ...reply, msg_id: '1' } as unknown as Body,
        { ...reply, type: 'ok' },
      ];
      for (const body of malformed) {
        assert.throws(
          () => protocol.toCompletion(operation, body),
          MalformedReply,
          String(body.type),
        );
      }
      // For the other operations, the outcome is indeterminate, and the client is replaced.
      const isReadOnly = name === 'broadcast' && operation.f === 'read';
      const outcomeOfCode = (code: number) =>
        protocol.toCompletion(operation, { type: 'error', code }).type;
      assert.equal(outcomeOfCode(11), 'fail');
      assert.deepEqual(protocol.toCompletion(operation, { type: 'error', code: '11' }), {
        type: isReadOnly ? 'fail' : 'info',
        error: missingCodeError,
      });
      assert.equal(outcomeOfCode(13), isReadOnly ? 'fail' : 'info');
      assert.equal(
        protocol.unanswered(operation, 'net-timeout').type,
        isReadOnly ? 'fail' : 'info',
      );
    }
  });
}

function workload(name: string): WorkloadDefinition {
  const found = findWorkload(name);
  assert.ok(found !== undefined, name);
  return found;
}

const setup = (): WorkloadSetup => ({
  nodes: ['n0', 'n1', 'n2'],
  concurrency: 4,
  rng: new Rng(1),
  options: defaultWorkloadOptions,
});

function generateOperations(name: string, count = 2000): readonly ClientOperation[] {
  const generator = workload(name).create(setup());
  return Array.from({ length: count }, (_, at) => generator.next(at % 4));
}

test('g-set and broadcast generate as many adds as reads, with unique elements', () => {
  for (const [name, f] of [
    ['g-set', 'add'],
    ['broadcast', 'broadcast'],
  ] as const) {
    const added = generateOperations(name).filter((it) => it.f === f);
    assert.ok(Math.abs(added.length - 1000) < 100, name);
    assert.deepEqual(
      added.map(({ value }) => value),
      added.map((_, at) => at),
    );
  }
});

test('counter deltas range from -5 to 4, or from 0 to 4 for g-counter', () => {
  const deltas = (name: string) =>
    [
      ...new Set(
        generateOperations(name).flatMap(({ f, value }) => (f === 'add' ? [Number(value)] : [])),
      ),
    ].sort((a, b) => a - b);
  assert.deepEqual(deltas('pn-counter'), [-5, -4, -3, -2, -1, 0, 1, 2, 3, 4]);
  assert.deepEqual(deltas('g-counter'), [0, 1, 2, 3, 4]);
});

test('echo requests carry strings, and unique-ids requests carry no value', () => {
  for (const { value } of generateOperations('echo'))
    assert.match(String(value), /^Please echo \d+$/);
  for (const { value } of generateOperations('unique-ids', 10)) assert.equal(value, null);
});

test('in the set and counter workloads each client does one final read; lin-kv, echo and unique-ids have no final read', () => {
  for (const name of ['g-set', 'broadcast', 'g-counter', 'pn-counter']) {
    const final = workload(name).final?.(setup(), workload(name).create(setup()));
    for (let client = 0; client < 4; client++) {
      assert.deepEqual(final?.(client), [operationOf('read')], name);
    }
  }
  for (const name of ['lin-kv', 'echo', 'unique-ids']) {
    assert.equal(workload(name).final, undefined, name);
  }
});

test('broadcast sends every node the whole topology, and accepts only topology_ok', () => {
  const setUpNode = workload('broadcast').setUp?.(setup());
  const { request, accept } = setUpNode?.('n1') ?? assert.fail();
  assert.deepEqual(request, {
    type: 'topology',
    topology: { n0: ['n2', 'n1'], n1: ['n0'], n2: ['n0'] },
  });
  accept({ type: 'topology_ok', in_reply_to: 3 });
  assert.throws(() => accept({ type: 'error', code: 10 }), MalformedReply);
  assert.throws(() => accept({ type: 'topology_ok', fine: true }), MalformedReply);
});

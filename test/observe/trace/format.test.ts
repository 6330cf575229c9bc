/**
 * Traces round-trip through files, and invalid ones are rejected with the location of the error.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  encodeEvent,
  encodeHeader,
  eventKinds,
  readLocatedTrace,
  TraceError,
  type TraceEvent,
  type TraceHeader,
} from '../../../src/observe/trace/index.ts';
import { asLogIndex, asNodeId, asTerm } from '../../../src/raft/index.ts';
import { readTrace } from './read-trace.ts';
import { directory, fileOf } from './simulated.ts';

const header: TraceHeader = {
  format: 'raftwright-trace',
  version: 1,
  source: 'simulation',
  level: 'full',
  nodes: ['n1', 'n2'],
  startedAtMs: null,
  about: { seed: '7' },
};

const state = {
  role: 'follower',
  term: 2,
  votedFor: null,
  leader: 'n2',
  lastIndex: 5,
  lastTerm: 2,
  durableIndex: 4,
  commitIndex: 3,
  appliedIndex: 3,
};

const snapshot = {
  index: asLogIndex(3),
  term: asTerm(1),
  membership: { index: asLogIndex(0), membership: { voters: [], outgoing: [], learners: [] } },
};
const bytes = new Uint8Array([0, 127, 128, 255]);
const chunk = { snapshot, offset: 0, data: bytes, isLast: true };
const part = { from: asNodeId('n2'), to: asNodeId('n1'), term: asTerm(2), round: 1 };
const message = { kind: 'snapshotRequest', ...part, ...chunk } as const;

/** One event of each kind and shape, with binary data wherever it is allowed. */
const events: readonly TraceEvent[] = [
  { timeMs: -3.5, kind: 'start', node: 'n1', state, core: null },
  {
    timeMs: 0,
    kind: 'start',
    node: 'n2',
    state,
    core: {
      seed: 1,
      incarnation: 2,
      membership: snapshot.membership.membership,
      settings: { leaseReads: false },
      hardState: { currentTerm: asTerm(2), votedFor: asNodeId('n1') },
      snapshot,
      entries: [{ kind: 'noop', index: 4, term: 1, bytes: 0 }],
      headStartTicks: 9,
    },
  },
  { timeMs: 1, kind: 'step', node: 'n1', input: { kind: 'tick' }, state },
  { timeMs: 1, kind: 'step', node: 'n1', input: { kind: 'tick' }, state, afterIdle: true },
  { timeMs: 1, kind: 'step', node: 'n1', input: { kind: 'receive', message }, state },
  {
    timeMs: 1.001,
    kind: 'step',
    node: 'n2',
    input: {
      kind: 'snapshotRead',
      peer: asNodeId('n1'),
      chunk: { snapshotIndex: asLogIndex(3), offset: 0, data: bytes, isLast: true },
    },
    state,
  },
  { timeMs: 2, kind: 'drain', node: 'n1', effects: [{ kind: 'send', message }] },
  {
    timeMs: 2,
    kind: 'drain',
    node: 'n1',
    effects: [
      {
        kind: 'persist',
        token: 1 as never,
        hardState: null,
        snapshotChunk: chunk,
        truncateFrom: asLogIndex(3),
        entries: [],
        messages: [],
      },
    ],
  },
  {
    timeMs: 3,
    kind: 'role',
    node: 'n1',
    role: 'candidate',
    term: 3,
    leader: null,
    reason: 'preVoteWon',
  },
  { timeMs: 4, kind: 'durable', node: 'n1', write: { snapshotChunk: chunk } },
  { timeMs: 4, kind: 'snapshot', node: 'n1', index: 3, bytes: 17 },
  { timeMs: 5, kind: 'halt', node: 'n1', reason: 'a line\nand another', input: null },
  { timeMs: 5, kind: 'halt', node: 'n1', reason: '', input: { kind: 'receive', message } },
  { timeMs: 6, kind: 'crash', node: 'n1' },
  { timeMs: 7, kind: 'send', id: 0, from: 'n1', to: 'n2', body: { type: 'x', more: [1] } },
  { timeMs: 8, kind: 'receive', id: 0 },
  { timeMs: 8, kind: 'lose', id: 0 },
  {
    timeMs: 9,
    kind: 'invoke',
    operation: 0,
    client: 'c1',
    node: 'n1',
    f: 'cas',
    key: 1,
    value: [1, 2],
  },
  { timeMs: 9, kind: 'complete', operation: 0, type: 'fail', value: [1, 2], error: [22, 'no'] },
  { timeMs: 10, kind: 'fault', fault: 'kill', phase: 'begin', nodes: ['n1'], text: 'n1' },
  { timeMs: 11, kind: 'broken', rule: 'a rule', node: null, detail: '' },
];

const head = encodeHeader(header);
const lines = [head, ...events.map(encodeEvent)];

function errorOf(...invalidLines: readonly string[]): string {
  const path = fileOf(invalidLines);
  try {
    for (const _event of readTrace(path).events);
  } catch (error) {
    assert.ok(error instanceof TraceError, String(error));
    return error.message.replace(path, 'FILE');
  }
  assert.fail('expected a TraceError');
}

test('every kind of trace event round-trips through a file', () => {
  const trace = readTrace(fileOf(lines));
  assert.deepEqual(trace.header, header);
  assert.deepEqual([...trace.events], events);
  assert.deepEqual([...trace.events], events, 'the events can be iterated twice');
  assert.deepEqual([...new Set(events.map(({ kind }) => kind))].sort(), [...eventKinds].sort());
});

test('a trace can encode commands that JSON cannot represent', () => {
  const odd = { big: 12n, map: new Map([[1, bytes]]), set: new Set(['a']) };
  const input = { kind: 'propose', requestId: 1 as never, command: odd, bytes: 1 } as const;
  const event: TraceEvent = { timeMs: 0, kind: 'step', node: 'n1', input, state };
  const encoded = JSON.parse(encodeEvent(event)).input.command;
  assert.deepEqual(encoded, { big: '12', map: [[1, 'AH+A/w==']], set: ['a'] });
});

test('trace timestamps are rounded to three decimals', () => {
  assert.match(encodeEvent({ timeMs: 1 / 3, kind: 'receive', id: 0 }), /^\{"timeMs":0\.333,/);
});

test('each trace event is read with its file and line number', () => {
  const path = fileOf(lines);
  const locations = Array.from(readLocatedTrace(path).events, ({ location }) => location);
  assert.deepEqual(
    locations,
    events.map((_event, at) => `${path}:${at + 2}`),
  );
});

test('a trace can be read from a .gz file', () => {
  const path = fileOf(lines);
  const expected = [...readTrace(path).events];
  writeFileSync(`${path}.gz`, gzipSync(readFileSync(path)));
  assert.deepEqual([...readTrace(`${path}.gz`).events], expected);
});

test('a truncated trace line is ignored at the end of the file, but not in the middle', () => {
  const cut = (lines.at(-1) ?? '').slice(0, 30);
  const path = fileOf([...lines.slice(0, -1), cut], '');
  assert.deepEqual([...readTrace(path).events], events.slice(0, -1));
  assert.match(errorOf(head, cut, lines[1] ?? ''), /^FILE:2: not a JSON object: \{"timeMs":11/);
  // The line is complete except for its newline.
  assert.deepEqual([...readTrace(fileOf(lines, '')).events], events);
});

test('a trace line may be longer than the read buffer', () => {
  const long = [1, 2, 3].map((timeMs): TraceEvent => {
    const value = 'ü€'.repeat(timeMs * 150_000);
    return { timeMs, kind: 'complete', operation: 0, type: 'ok', value, error: null };
  });
  assert.deepEqual([...readTrace(fileOf([head, ...long.map(encodeEvent)])).events], long);
});

test('the trace reader tolerates unknown event kinds and fields', () => {
  const path = fileOf([
    head.replace('{', '{"added":1,'),
    '{"timeMs":1,"kind":"later","what":"ever"}',
    '{"timeMs":2,"kind":"crash","node":"n1","added":{}}',
  ]);
  assert.deepEqual(
    [...readTrace(path).events],
    [{ timeMs: 2, kind: 'crash', node: 'n1', added: {} }],
  );
});

test('a file that is not a trace is rejected with its name and line', () => {
  assert.match(errorOf(''), /^FILE:1: not a trace: it does not begin with \{"format"/);
  assert.match(errorOf('{"time":1,"event":"send"}'), /^FILE:1: not a trace/);
  assert.match(errorOf('[]'), /^FILE:1: not a trace/);
  assert.throws(() => readTrace(fileOf([], '')), /: not a trace: the file is empty/);
  assert.throws(() => readTrace(directory), /cannot be read/);
  assert.throws(() => readTrace(`${directory}/none`), /none cannot be read: ENOENT/);
});

test('a trace of a newer version is rejected with a clear error', () => {
  assert.equal(
    errorOf(head.replace('"version":1', '"version":2')),
    'FILE:1: unsupported trace version 2, expected 1; use a newer raftwright',
  );
  assert.match(
    errorOf(head.replace('"version":1', '"version":"x"')),
    /^FILE:1: unsupported trace version "x"/,
  );
});

const malformedLines: readonly (readonly [line: string, pattern: RegExp])[] = [
  ['7', /^FILE:2: not a JSON object: 7$/],
  ['{"timeMs":1}', /^FILE:2: event has no kind/],
  ['{"kind":"crash","node":"n1"}', /^FILE:2: timeMs must be a number$/],
  ['{"timeMs":1,"kind":"crash"}', /^FILE:2: invalid crash event: node must be a string$/],
  [
    '{"timeMs":1,"kind":"receive","id":-1}',
    /^FILE:2: invalid receive event: id must be a non-negative integer$/,
  ],
  [
    '{"timeMs":1,"kind":"drain","node":"n1","effects":[{"kind":"send"}]}',
    /^FILE:2: invalid drain event: effects must be a list of Raft core effects$/,
  ],
  [
    '{"timeMs":1,"kind":"fault","fault":"kill","phase":"middle","nodes":[],"text":""}',
    /^FILE:2: invalid fault event: phase must be one of begin, end, moment$/,
  ],
  [
    '{"timeMs":1,"kind":"step","node":"n1","input":{"kind":"tick"}}',
    /^FILE:2: invalid step event: state /,
  ],
];

for (const [line, pattern] of malformedLines) {
  test(`a malformed trace line is rejected: ${line}`, () => {
    assert.match(errorOf(head, line), pattern);
  });
}

test('a trace header with a missing field is rejected', () => {
  for (const name of ['source', 'level', 'nodes', 'startedAtMs', 'about']) {
    const { [name as 'about']: _left, ...rest } = header;
    assert.match(errorOf(JSON.stringify(rest)), new RegExp(`^FILE:1: invalid header: ${name} `));
  }
});

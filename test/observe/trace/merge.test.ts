/** Tests that the traces of one run are merged in time order, with every receive after its send. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeEvent,
  encodeHeader,
  type LocatedTrace,
  mergeTraces,
  readLocatedTrace,
  type TraceEvent,
  type TraceHeader,
} from '../../../src/observe/trace/index.ts';
import { fileOf } from './simulated.ts';

function traceOf(header: Partial<TraceHeader>, events: readonly TraceEvent[]): LocatedTrace {
  const whole: TraceHeader = {
    format: 'raftwright-trace',
    version: 1,
    source: 'node',
    level: 'full',
    nodes: ['n1', 'n2'],
    startedAtMs: 1000,
    about: {},
    ...header,
  };
  return readLocatedTrace(fileOf([encodeHeader(whole), ...events.map(encodeEvent)]));
}

const crash = (timeMs: number, node: string): TraceEvent => ({ timeMs, kind: 'crash', node });

const state = {
  role: 'leader',
  term: 1,
  votedFor: 'n1',
  leader: 'n1',
  lastIndex: 1,
  lastTerm: 1,
  durableIndex: 1,
  commitIndex: 0,
  appliedIndex: 0,
};

const heartbeat = (round: number): never =>
  ({
    kind: 'heartbeatRequest',
    from: 'n1',
    to: 'n2',
    term: 1,
    commitIndex: 0,
    round,
    electionTicks: 10,
  }) as never;

const sends = (timeMs: number, round: number): TraceEvent => ({
  timeMs,
  kind: 'drain',
  node: 'n1',
  effects: [{ kind: 'send', message: heartbeat(round) }],
});

const receives = (timeMs: number, round: number): TraceEvent => ({
  timeMs,
  kind: 'step',
  node: 'n2',
  input: { kind: 'receive', message: heartbeat(round) },
  state,
});

const summarize = ({ events }: LocatedTrace): string[] =>
  Array.from(events, ({ event }) =>
    `${event.timeMs} ${event.kind} ${'node' in event ? event.node : ''}`.trimEnd(),
  );

test('merged traces use the time base of the harness trace, or else of the earliest one', () => {
  const one = traceOf({ about: { node: 'n1' } }, [crash(0, 'n1'), crash(40, 'n1')]);
  const two = traceOf({ startedAtMs: 1020, about: { node: 'n2' } }, [crash(5, 'n2')]);
  assert.deepEqual(summarize(mergeTraces([two, one])), [
    '0 crash n1',
    '25 crash n2',
    '40 crash n1',
  ]);
  const harness = traceOf({ source: 'bench', startedAtMs: 1500, about: { seed: '1' } }, [
    { timeMs: -490, kind: 'receive', id: 0 },
  ]);
  const merged = mergeTraces([one, harness, two]);
  assert.deepEqual(summarize(merged), [
    '-500 crash n1',
    '-490 receive',
    '-475 crash n2',
    '-460 crash n1',
  ]);
  assert.deepEqual(merged.header, {
    ...harness.header,
    level: 'full',
    nodes: ['n1', 'n2'],
    about: { seed: '1' },
  });
});

test('merging a full trace with a roles-only trace produces a trace of level "roles"', () => {
  const full = traceOf({ about: { node: 'n1' } }, []);
  const roles = traceOf({ level: 'roles', about: { node: 'n2' } }, []);
  assert.equal(mergeTraces([full, roles]).header.level, 'roles');
});

test('merging traces with clock skew keeps receives after sends, and time monotonic', () => {
  // The clock of n2 is 30 ms behind that of n1.
  const sender = traceOf({ about: { node: 'n1' } }, [
    sends(100, 1),
    sends(101, 2),
    crash(150, 'n1'),
  ]);
  const receiver = traceOf({ about: { node: 'n2' } }, [
    crash(60, 'n2'),
    receives(71, 1),
    receives(72, 2),
    receives(72, 1),
    crash(80, 'n2'),
  ]);
  assert.deepEqual(summarize(mergeTraces([receiver, sender])), [
    '60 crash n2',
    '100 drain n1',
    '100 step n2',
    '101 drain n1',
    '101 step n2',
    '101 step n2',
    '101 crash n2',
    '150 crash n1',
  ]);
});

test("merging does not wait for a message that is missing from the sender's trace", () => {
  const sender = traceOf({ about: { node: 'n1' } }, [crash(50, 'n1'), crash(5000, 'n1')]);
  const receiver = traceOf({ about: { node: 'n2' } }, [receives(71, 1), crash(80, 'n2')]);
  assert.deepEqual(summarize(mergeTraces([receiver, sender])), [
    '50 crash n1',
    '71 step n2',
    '80 crash n2',
    '5000 crash n1',
  ]);
});

test('traces that cannot belong to the same run are not merged', () => {
  const harness = traceOf({ source: 'bench' }, []);
  const simulation = traceOf({ source: 'simulation', startedAtMs: null }, []);
  assert.throws(() => mergeTraces([harness, harness]), /each cover a whole run: bench and bench/);
  assert.throws(() => mergeTraces([simulation, traceOf({}, [])]), /virtual time/);
  assert.throws(() => mergeTraces([]), /no traces to merge/);
});

test('merging reports a malformed line with the name of its trace file', () => {
  const good = traceOf({ about: { node: 'n1' } }, [crash(1, 'n1')]);
  const { header } = good;
  const path = fileOf([encodeHeader(header), encodeEvent(crash(1, 'n2')), 'nonsense', '']);
  const merged = mergeTraces([good, readLocatedTrace(path)]);
  assert.throws(() => summarize(merged), new RegExp(`${path}:3: not a JSON object: nonsense`));
});

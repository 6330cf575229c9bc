/** Tests that Raft cores replayed from a trace reach the recorded states, and that invariants are checked on them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkTrace,
  type TraceCheckResult,
} from '../../../src/lab/check/invariants/trace-check.ts';
import { drawPlan } from '../../../src/lab/simulate/raft/plan.ts';
import { runPlan, simulate } from '../../../src/lab/simulate/raft/simulate.ts';
import { simulationHeader } from '../../../src/lab/simulate/raft/trace.ts';
import { roundMs } from '../../../src/observe/trace/encode.ts';
import {
  CoreReplay,
  encodeEvent,
  encodeHeader,
  type NodeEvent,
  ReplayMismatchError,
  readLocatedTrace,
  summaryOf,
  type TraceEvent,
} from '../../../src/observe/trace/index.ts';
import { deepTest } from '../../support/tiers.ts';
import { readTrace } from './read-trace.ts';
import { fileOf, simulatedTrace } from './simulated.ts';

const checkLines = (lines: readonly string[]): TraceCheckResult =>
  checkTrace(readLocatedTrace(fileOf(lines)));

deepTest('simulated runs with crashes replay identically and satisfy all invariants', async () => {
  let starts = 0;
  // With seed 327, a drain returns no effects but changes the state of the core.
  for (const seed of [2, 5, 30, 36, 327]) {
    const faults = seed === 36 ? { crashEveryMs: 200, downMs: 100 } : {};
    const changes = { faultyMs: seed === 327 ? 2500 : 1000, faults };
    const { result, lines } = await simulatedTrace(seed, changes);
    assert.equal(result.verdict, 'valid');
    const checked = checkLines(lines);
    assert.equal(checked.violation, null, `seed ${seed}`);
    assert.equal(checked.steps, result.counts.steps);
    assert.equal(checked.leaders, result.counts.elections);
    assert.equal(checked.committed, result.counts.committed);
    assert.ok(checked.hasInvariants);
    starts += checked.starts;
  }
  assert.ok(starts > 25, `expected restarts, but got only ${starts} starts`);
});

test('tracing does not change a simulated run', async () => {
  const plan = drawPlan(11, { faultyMs: 1000 });
  const { traceHash } = await runPlan(plan);
  assert.equal((await simulatedTrace(11)).result.traceHash, traceHash);
});

test('a state machine violation is traced, while the Raft replay still satisfies its invariants', async () => {
  const lines: string[] = [];
  let calls = 0;
  const { violation, plan } = await simulate({
    seed: 3,
    plan: { faultyMs: 1000 },
    // The machines are nondeterministic: their results do not depend on the applied commands.
    machine: () => ({
      apply: () => calls++,
      query: () => 0,
      snapshot: () => 0,
      restore: () => {},
    }),
    workload: () => ({ kind: 'command', command: 'count' }),
    onEvent: (event) => void lines.push(encodeEvent(event)),
  });
  assert.equal(violation?.net, 'machine');
  const trace = [encodeHeader(simulationHeader(plan)), ...lines];
  const broken = [...readTrace(fileOf(trace)).events].filter(({ kind }) => kind === 'broken');
  const { rule, detail, timeMs } = violation;
  assert.deepEqual(broken, [
    { timeMs: roundMs(timeMs), kind: 'broken', rule, node: violation.node, detail },
  ]);
  assert.equal(checkLines(trace).violation, null, 'the Raft invariants hold');
});

test('a replayed Raft core can be inspected at any event, and matches the traced state', async () => {
  const { lines } = await simulatedTrace(3);
  const { events } = readTrace(fileOf(lines));
  let core: CoreReplay | null = null;
  let stepCount = 0;
  for (const event of events) {
    if (!('node' in event) || event.node !== 'n1') continue;
    if (event.kind === 'start') core = new CoreReplay(event);
    if (event.kind === 'drain') core?.drain(event);
    if (event.kind !== 'step' || core === null) continue;
    core.step(event);
    assert.deepEqual(summaryOf(core.view), event.state);
    if (stepCount++ % 50 > 0) continue;
    assert.match(
      core.explain(),
      new RegExp(`^n1 is ${event.state.role} in term ${event.state.term};`),
    );
  }
  assert.ok(stepCount > 100);
});

/** Returns the lines with one event modified: the `skip`-th of those to which `change` applies. */
function tampered(
  lines: readonly string[],
  change: (event: TraceEvent & NodeEvent) => unknown,
  skip = 0,
): { readonly lines: readonly string[]; readonly at: number } {
  let left = skip;
  for (const [at, line] of lines.entries()) {
    if (at === 0) continue;
    const changed = change(JSON.parse(line));
    if (changed === undefined || left-- > 0) continue;
    const instead = changed === null ? [] : [JSON.stringify(changed)];
    return { lines: lines.toSpliced(at, 1, ...instead), at };
  }
  assert.fail('no event matches the modification');
}

const tamperings: readonly {
  readonly what: string;
  readonly change: (event: TraceEvent & NodeEvent) => unknown;
  readonly skip?: number;
  readonly rule: RegExp;
  /** Whether the violation is reported at the modified line itself. */
  readonly isImmediate?: boolean;
}[] = [
  {
    what: 'a term that a node did not have',
    change: (event) =>
      event.kind === 'step' && event.state.term > 0
        ? { ...event, state: { ...event.state, term: event.state.term + 1 } }
        : undefined,
    rule: /a replayed core behaves as recorded/,
    isImmediate: true,
  },
  {
    what: 'an acknowledgement beyond the end of the log',
    change: (event) =>
      event.kind === 'step' &&
      event.input.kind === 'receive' &&
      event.input.message.kind === 'appendResponse' &&
      event.input.message.result.kind === 'accepted'
        ? {
            ...event,
            input: {
              kind: 'receive',
              message: {
                ...event.input.message,
                result: { kind: 'accepted', matchIndex: event.state.lastIndex + 1 },
              },
            },
          }
        : undefined,
    rule: /a replayed core behaves as recorded|the network delivers only what was sent/,
  },
  {
    what: 'a missing disk completion',
    change: (event) =>
      event.kind === 'step' && event.input.kind === 'persisted' ? null : undefined,
    skip: 3,
    rule: /a replayed core behaves as recorded/,
  },
  {
    what: 'a message that was never sent',
    change: (event) =>
      event.kind === 'step' &&
      event.input.kind === 'receive' &&
      event.input.message.kind === 'heartbeatRequest'
        ? {
            ...event,
            input: { ...event.input, message: { ...event.input.message, round: 1_000_000 } },
          }
        : undefined,
    rule: /the network delivers only what was sent/,
    isImmediate: true,
  },
  {
    what: 'an effect that the core did not emit',
    change: (event) =>
      event.kind === 'drain' && event.effects.some(({ kind }) => kind === 'apply')
        ? { ...event, effects: event.effects.filter(({ kind }) => kind !== 'apply') }
        : undefined,
    rule: /a replayed core behaves as recorded/,
    isImmediate: true,
  },
  {
    what: 'a write that never reached the disk',
    change: (event) =>
      event.kind === 'durable' &&
      (event.write as { readonly entries: readonly unknown[] }).entries.length > 0
        ? null
        : undefined,
    skip: 1,
    rule: /durable/,
  },
  {
    what: 'a node that restarts without all of its durable data',
    change: (event) =>
      event.kind === 'start' && event.core !== null && event.state.votedFor !== null
        ? {
            ...event,
            state: { ...event.state, votedFor: null },
            core: { ...event.core, hardState: { ...event.core.hardState, votedFor: null } },
          }
        : undefined,
    rule: /remembers its term and vote/,
    isImmediate: true,
  },
];

test('trace checking detects a tampered trace', async (t) => {
  const { lines } = await simulatedTrace(36, {
    faultyMs: 1500,
    faults: { crashEveryMs: 200, downMs: 100 },
  });
  for (const { what, change, skip = 0, rule, isImmediate = false } of tamperings) {
    await t.test(`trace checking detects ${what}`, () => {
      const changed = tampered(lines, change, skip);
      const { violation } = checkLines(changed.lines);
      assert.ok(violation !== null, 'the tampering was not detected');
      assert.match(violation.rule, rule);
      const line = Number(violation.location.split(':').at(-1));
      if (isImmediate) assert.equal(line, changed.at + 1);
      else assert.ok(line > changed.at, `${line} is before ${changed.at + 1}`);
    });
  }
});

test('a replay mismatch reports both the actual and the traced effect', async () => {
  const { lines } = await simulatedTrace(3);
  const events = [...readTrace(fileOf(lines)).events];
  const start = events.find((event) => event.kind === 'start' && event.node === 'n1');
  assert.ok(start?.kind === 'start');
  const replay = new CoreReplay(start);
  assert.throws(
    () => replay.drain({ effects: [{ kind: 'halt', reason: 'none' }] }),
    new ReplayMismatchError('n1 emits nothing where the trace has {"kind":"halt","reason":"none"}'),
  );
  const state = { ...start.state, term: 9 };
  assert.throws(
    () => replay.step({ input: { kind: 'tick' }, state }),
    new ReplayMismatchError('n1 has term 0, but had 9 in the trace'),
  );
});

/** A run depends only on its seed, and runs contain enough events to be useful. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../../../../src/lab/simulate/raft/plan.ts';
import { runPlan, simulate } from '../../../../src/lab/simulate/raft/simulate.ts';
import type { SimulationResult } from '../../../../src/lab/simulate/raft/simulation.ts';
import type { TraceEvent } from '../../../../src/lab/simulate/raft/trace.ts';
import { deepTest } from '../../../support/tiers.ts';

const short = { faultyMs: 1500 };

function assertValid(result: SimulationResult): void {
  assert.equal(result.violation, null, JSON.stringify(result.violation));
  assert.equal(result.verdict, 'valid');
}

test('simulating the same seed twice produces the same sequence of events', async () => {
  for (const seed of [3, 11, 12]) {
    const runs = await Promise.all(
      [1, 2].map(async () => {
        const events: string[] = [];
        const onEvent = (event: TraceEvent): void => void events.push(JSON.stringify(event));
        const { traceHash } = await simulate({ seed, plan: short, onEvent });
        return { traceHash, events };
      }),
    );
    assert.deepEqual(runs[0], runs[1]);
    assert.ok((runs[0]?.events.length ?? 0) > 100, 'the run has enough events to compare');
  }
});

test('an onEvent listener does not change the simulated run', async () => {
  const { traceHash } = await simulate({ seed: 4, plan: short });
  const withListener = await simulate({ seed: 4, plan: short, onEvent: () => {} });
  assert.equal(withListener.traceHash, traceHash);
});

test('different seeds give different simulated runs', async () => {
  const hashes = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) {
    hashes.add((await simulate({ seed, plan: { faultyMs: 300 } })).traceHash);
  }
  assert.equal(hashes.size, 10);
});

test('a simulation without faults answers every request, and has one election', async () => {
  const plan = {
    nodes: 5,
    rate: 100,
    faultyMs: 5000,
    requestTimeoutMs: 900,
    clientTimeoutMs: 1000,
  };
  const result = await simulate({ seed: 1, faults: 'none', plan: { ...plan, settings: {} } });
  assertValid(result);
  assert.equal(result.counts.elections, 1);
  assert.equal(result.counts.crashes, 0);
  assert.equal(result.counts.info, 0);
  assert.ok(result.counts.ok > 150, `${result.counts.ok} ok`);
});

test('drawPlan applies overrides without changing the other generated values', () => {
  const generated = drawPlan(8);
  const changed = drawPlan(8, {
    nodes: 4,
    faults: { loss: 0.25 },
    settings: { trailingEntries: 7 },
  });
  assert.deepEqual(changed, {
    ...generated,
    nodes: 4,
    faults: { ...generated.faults, loss: 0.25 },
    settings: { ...generated.settings, trailingEntries: 7 },
  });
});

test('the first 100 seeds enable every fault, some at maximum intensity', () => {
  const plans = Array.from({ length: 100 }, (_, at) => drawPlan(at + 1));
  const maxOf = (strength: (plan: (typeof plans)[number]) => number): number =>
    Math.max(...plans.map(strength));
  assert.ok(maxOf(({ faults }) => faults.loss) >= 0.3);
  assert.ok(maxOf(({ faults }) => faults.duplication) >= 0.5);
  assert.ok(maxOf(({ faults }) => faults.clockSpread) >= 0.5);
  assert.ok(maxOf(({ faults }) => faults.massCrash) > 0.3);
  const electionMs = ({ settings, tickMs }: (typeof plans)[number]): number =>
    settings.electionTimeoutTicks.min * tickMs;
  assert.ok(
    maxOf((plan) => plan.faults.spikeMs / electionMs(plan)) > 9,
    'some latency spike lasts about ten election timeouts',
  );
  for (const fault of Object.keys(drawPlan(1).faults) as (keyof ReturnType<
    typeof drawPlan
  >['faults'])[]) {
    assert.ok(
      plans.some(({ faults }) => (faults[fault] ?? 0) > 0),
      `${fault} is never on`,
    );
    const isAlwaysOn = ['latencyMs', 'lostWrites', 'pauseMs', 'overloadMs'].includes(fault);
    assert.ok(
      isAlwaysOn || plans.some(({ faults }) => faults[fault] === 0),
      `${fault} is always on`,
    );
  }
  const minOf = (limit: (plan: (typeof plans)[number]) => number): number =>
    Math.min(...plans.map(limit));
  assert.equal(
    minOf(({ settings }) => settings.maxAppendEntries),
    1,
  );
  assert.equal(
    minOf(({ settings }) => settings.maxInflightAppends),
    1,
  );
  assert.equal(
    minOf(({ settings }) => settings.snapshotEntries),
    1,
  );
  assert.equal(
    minOf(({ settings }) => settings.maxSnapshotChunkBytes),
    10,
  );
});

deepTest('the first 20 seeds produce every kind of trace event', async () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const onEvent = (event: TraceEvent): void => {
      kinds.add(event.kind === 'fault' ? `${event.fault} ${event.phase}` : event.kind);
      if (event.kind === 'step') kinds.add(`input ${event.input.kind}`);
      if (event.kind === 'drain') for (const { kind } of event.effects) kinds.add(`effect ${kind}`);
    };
    // Force crashes of all nodes at once, which few seeds generate.
    const faults = seed === 1 ? { crashEveryMs: 300, massCrash: 0.5 } : {};
    assertValid(await simulate({ seed, faults, plan: { faultyMs: 2500 }, onEvent }));
  }
  const expectedKinds = ['start', 'step', 'drain', 'durable', 'snapshot', 'halt', 'crash']
    .concat(['send', 'receive', 'lose', 'invoke', 'complete', 'rot moment'])
    .concat(['kill begin', 'kill end', 'pause begin', 'pause end'])
    .concat(['partition begin', 'partition end'])
    .concat([
      'changeMembership moment',
      'transferLeadership moment',
      'input snapshotTaken',
      'input snapshotRead',
    ])
    .concat(['effect restore', 'effect compact', 'effect readReady', 'effect refuse'])
    .concat(['effect transferred', 'effect halt', 'input storageFailed']);
  assert.deepEqual(
    expectedKinds.filter((kind) => !kinds.has(kind)),
    [],
  );
});

test('simulated clusters of 1, 2 and 7 nodes recover after the faults', async () => {
  for (const nodes of [1, 2, 7]) {
    assertValid(await simulate({ seed: 21, plan: { ...short, nodes } }));
  }
});

test('a plan gives the same run after a JSON round trip', async () => {
  const plan = drawPlan(6, short);
  const copy = JSON.parse(JSON.stringify(plan));
  assert.equal((await runPlan(copy)).traceHash, (await runPlan(plan)).traceHash);
});

test('serializing messages to text does not change a simulated run', async () => {
  for (const seed of [5, 6]) {
    const asText = await simulate({ seed, plan: short, faults: { textWire: 1 } });
    const asObjects = await simulate({ seed, plan: short, faults: { textWire: 0 } });
    assertValid(asText);
    assert.equal(asText.traceHash, asObjects.traceHash);
  }
});

test('simulate rejects a seed that is not an integer', async () => {
  await assert.rejects(
    simulate({ seed: 0.5 }),
    /seed must be an integer from 0 to 4294967295, got 0.5/,
  );
});

test('simulate rejects plan and fault values that are out of range', async () => {
  await assert.rejects(
    simulate({ seed: 1, plan: { nodes: 0 } }),
    /^TypeError: nodes=0: must be at least 1/,
  );
  await assert.rejects(
    simulate({ seed: 1, faults: { crashEveryMs: -3 } }),
    /^TypeError: faults.crashEveryMs=-3: must be at least 0/,
  );
  await assert.rejects(
    simulate({ seed: 1, faults: { loss: 7 } }),
    /^TypeError: faults.loss=7: must be from 0 to 1/,
  );
});

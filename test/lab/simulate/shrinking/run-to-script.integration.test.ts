/** A scenario that is converted from a simulated run reproduces that run. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan, type Plan, type PlanChanges } from '../../../../src/lab/simulate/raft/plan.ts';
import { runPlan } from '../../../../src/lab/simulate/raft/simulate.ts';
import type { StateSummary } from '../../../../src/lab/simulate/raft/trace.ts';
import { playScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { Recording } from '../../../../src/lab/simulate/shrinking/explain-failure.ts';
import {
  type ConvertedRun,
  convertToScript,
} from '../../../../src/lab/simulate/shrinking/run-to-script.ts';
import { isDeep } from '../../../support/tiers.ts';

const withoutSnapshots = { snapshotEntries: 100_000, snapshotBytes: 2 ** 40 };

const short: PlanChanges = { faultyMs: 150, rate: 30, settings: withoutSnapshots };

interface Conversion {
  readonly plan: Plan;
  readonly converted: ConvertedRun;
  /** The final state of each core that was running at the end. */
  readonly last: ReadonlyMap<string, StateSummary>;
}

async function convert(seed: number, changes: PlanChanges): Promise<Conversion> {
  const plan = drawPlan(seed, changes);
  const recording = new Recording();
  const { verdict } = await runPlan(plan, { onEvent: recording.onEvent });
  assert.notEqual(verdict, 'invalid', `seed ${seed}`);
  const last = new Map<string, StateSummary>();
  for (const event of recording.events) {
    if (event.kind === 'start' || event.kind === 'step') last.set(event.node, event.state);
    if (event.kind === 'crash') last.delete(event.node);
  }
  return { plan, converted: convertToScript(plan, recording.events), last };
}

/** Appends `expect` lines for the final state of each core. */
function withExpectations(script: readonly string[], last: Conversion['last']): string {
  const expectations = Array.from(last, ([node, state]) => [
    `expect ${node} ${state.role}`,
    `expect ${node} term ${state.term}`,
    `expect ${node} vote ${state.votedFor ?? 'nobody'}`,
    `expect ${node} last ${state.lastIndex}`,
    `expect ${node} commit ${state.commitIndex}`,
  ]).flat();
  return [...script.map((line) => `quiet ${line}`), ...expectations].join('\n');
}

test('a run converted to a script leaves all cores in the same final state', async () => {
  for (let seed = 1; seed <= (isDeep ? 50 : 10); seed++) {
    const { converted, last } = await convert(seed, short);
    assert.equal(converted.divergence, null, `seed ${seed}`);
    assert.ok(last.size > 0);
    const script = parseScript(`seed ${seed}`, withExpectations(converted.script, last));
    const { failures, violation, expectations } = playScenario(script);
    assert.deepEqual([failures, violation], [[], null]);
    assert.equal(expectations, 5 * last.size);
  }
});

test('a run with snapshots and crashes converts to a script without divergence', async () => {
  const settings = { ...withoutSnapshots, snapshotEntries: 4, maxSnapshotChunkBytes: 1_000_000 };
  const faults = { crashEveryMs: 300, downMs: 100, diskMs: 3, loss: 0, latencyMs: 1 };
  const { converted } = await convert(4, { faultyMs: 1200, rate: 60, settings, faults });
  assert.equal(converted.divergence, null);
  assert.ok(converted.script.some((line) => line.startsWith('save ')));
  assert.ok(converted.script.some((line) => /^crash n\d/.test(line)));
});

test('duplicate deliveries and batched inputs convert to "duplicate" and "batch" commands', async () => {
  const { converted } = await convert(2, {
    ...short,
    faults: { duplication: 0.5, reordering: 1, deferMs: 8, crashEveryMs: 0, partitionEveryMs: 0 },
  });
  assert.equal(converted.divergence, null);
  for (const word of ['duplicate first ', 'deliver first ', 'batch ', 'drain ']) {
    assert.ok(
      converted.script.some((line) => line.startsWith(word)),
      word,
    );
  }
});

test('converting a run with missing events to a script reports the divergence', async () => {
  const plan = drawPlan(1, short);
  const recording = new Recording();
  await runPlan(plan, { onEvent: recording.onEvent });
  const isVote = (event: (typeof recording.events)[number]): boolean =>
    event.kind === 'step' &&
    event.input.kind === 'receive' &&
    event.input.message.kind === 'voteResponse';
  const events = recording.events.filter((event) => !isVote(event));
  assert.match(
    convertToScript(plan, events).divergence ?? '',
    /^(line \d+: n\d is |message not in flight: )/,
  );
});

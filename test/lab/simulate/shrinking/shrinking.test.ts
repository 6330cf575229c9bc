/** Shrinking reduces a failing seed to a small plan and a short scenario script. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan, type Plan } from '../../../../src/lab/simulate/raft/plan.ts';
import { listChanges, parseChanges } from '../../../../src/lab/simulate/raft/plan-changes.ts';
import { runPlan, simulate } from '../../../../src/lab/simulate/raft/simulate.ts';
import type { ScenarioViolation } from '../../../../src/lab/simulate/scenario/checker.ts';
import { playScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { explainFailure } from '../../../../src/lab/simulate/shrinking/explain-failure.ts';
import { isSameFailure, type RunPlan } from '../../../../src/lab/simulate/shrinking/shrink-plan.ts';
import {
  attemptScript,
  shrinkScript,
} from '../../../../src/lab/simulate/shrinking/shrink-script.ts';
import { deepTest } from '../../../support/tiers.ts';
import { withSendBeforePersist } from './broken-core.ts';

const limits = { maxRuns: 60, seedsPerPlan: 2, maxScriptLines: 20_000 };

test('a run that fails from a Raft bug shrinks to a small plan and a short script that reproduce the bug', async () => {
  await withSendBeforePersist(async () => {
    const plan = drawPlan(3, { faultyMs: 2000 });
    const failure = await runPlan(plan);
    const report = await explainFailure(plan, runPlan, limits);
    assert.ok(isSameFailure(failure, report.result));
    assert.ok(report.plan.nodes <= 2);
    assert.ok(report.plan.faultyMs < 500);

    // The command reproduces the failure.
    assert.match(report.command, new RegExp(`^raftwright simulate --seed ${report.plan.seed} `));
    const again = await runPlan(drawPlan(report.plan.seed, parseChanges(listChanges(report.plan))));
    assert.equal(again.traceHash, report.result.traceHash);

    // The script reproduces it too, and its trace names the violated rule.
    assert.ok(report.script !== null);
    assert.ok(report.script.split('\n').length <= 10, report.script);
    const { violation, text } = playScenario(parseScript('it', report.script));
    assert.equal(violation?.rule, failure.violation?.rule);
    assert.equal(text, report.trace);
    assert.match(
      report.trace,
      /\n {2}BROKEN: a candidate asks for votes only after its own vote is durable \(n\d\)/,
    );
  });
  const withoutBug = await runPlan(drawPlan(3, { faultyMs: 500 }));
  assert.equal(withoutBug.violation, null, 'the injected bug is removed again');
});

test('a script that reproduces an injected Raft bug passes once the bug is removed', async () => {
  const script = await withSendBeforePersist(async () => {
    return (await explainFailure(drawPlan(3, { faultyMs: 2000 }), runPlan, limits)).script ?? '';
  });
  const { violation, failures } = playScenario(parseScript('it', script));
  assert.deepEqual([violation, failures], [null, []]);
});

test('shrinking a failing simulation is deterministic, and respects its work limits', async () => {
  await withSendBeforePersist(async () => {
    let runs = 0;
    const counted: RunPlan = (...args) => {
      runs++;
      return runPlan(...args);
    };
    const plan = drawPlan(5, { faultyMs: 2000 });
    const tightLimits = { maxRuns: 7, maxScriptLines: 200 };
    const report = await explainFailure(plan, counted, tightLimits);
    assert.equal(report.runs, runs);
    assert.ok(runs <= tightLimits.maxRuns + 2);
    assert.ok(report.scriptRuns < 50);
    assert.deepEqual(await explainFailure(plan, runPlan, tightLimits), report);
  });
});

/** A buggy counter whose snapshots are off by one. */
class OffByOneCounter {
  #n = 0;
  apply(step: number): number {
    this.#n += step;
    return this.#n;
  }
  query(): number {
    return this.#n;
  }
  snapshot(): number {
    return this.#n - 1;
  }
  restore(n: number): void {
    this.#n = n;
  }
}

const runCounter: RunPlan = ({ seed, faults, ...plan }, options) =>
  simulate<number, null, number, number>({
    seed,
    faults,
    plan,
    machine: () => new OffByOneCounter(),
    workload: (random) =>
      random() < 0.3 ? { kind: 'query', query: null } : { kind: 'command', command: 1 },
    ...options,
  });

deepTest(
  'explainFailure reports a state machine bug with a smaller plan and the last events, but no scenario script',
  async () => {
    const settings = { snapshotEntries: 6, trailingEntries: 0 };
    const plan = drawPlan(4, {
      faultyMs: 1500,
      settings,
      faults: { crashEveryMs: 200, downMs: 50 },
    });
    const failure = await runCounter(plan);
    assert.notEqual(failure.violation, null);
    const report = await explainFailure(plan, runCounter, { ...limits, maxRuns: 30 });
    assert.ok(isSameFailure(failure, report.result));
    assert.equal(report.script, null);
    const faultCountOf = ({ faults }: Plan): number => Object.values(faults).filter(Boolean).length;
    assert.ok(faultCountOf(report.plan) < faultCountOf(plan));
    assert.ok(report.plan.nodes <= plan.nodes);
    assert.match(report.trace, /^\d+\.\d{4} {1,3}n\d .*$/m);
    assert.match(report.trace, / n\d ← n\d \w+/);
  },
);

test('explainFailure rejects a plan that does not fail', async () => {
  await assert.rejects(explainFailure(drawPlan(1, { faultyMs: 100 }), runPlan), RangeError);
});

test('shrinkScript removes unnecessary lines, and lines that can no longer run', async () => {
  await withSendBeforePersist(() => {
    const lines = [
      'cluster n1 n2 n3 seed=4',
      'read n1 r7',
      'tick n1 3',
      'tick n2 2',
      'timeout n2',
      'deliver preVoteRequest from n2 to n1 round=1',
      'deliver preVoteResponse from n1 to n2',
      'deliver first voteRequest from n2 to n3 term=1',
      'tick n3',
    ];
    const { violation, lines: done } = attemptScript(lines);
    assert.equal(violation?.rule, 'a candidate asks for votes only after its own vote is durable');
    assert.equal(done.length, 7, 'lines after the violation are not run');
    const short = shrinkScript(lines, violation as ScenarioViolation);
    assert.deepEqual(short.lines, ['cluster n1 n2', 'elect n2']);
    const impossible = ['cluster n1', 'deliver timeoutNow', 'sync n1', 'nonsense', 'tick n1'];
    assert.deepEqual(attemptScript(impossible).lines, ['cluster n1', 'tick n1']);
  });
});

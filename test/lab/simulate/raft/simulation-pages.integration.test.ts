/** The HTML reports of simulated runs, which are built from the runs' trace events. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { writeRunPages } from '../../../../src/lab/show/runs/write-run-pages.ts';
import { drawPlan } from '../../../../src/lab/simulate/raft/plan.ts';
import { runPlan } from '../../../../src/lab/simulate/raft/simulate.ts';
import { SimulationListener } from '../../../../src/lab/simulate/raft/simulation-pages.ts';
import type { TraceEvent } from '../../../../src/observe/trace/format.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-simulation-pages-'));
after(() => rmSync(directory, { recursive: true }));

/** Runs a short simulation, and records its events. `change` may alter each event first. */
async function recordSimulation(
  seed: number,
  change: (event: TraceEvent) => TraceEvent = (it) => it,
) {
  const plan = drawPlan(seed, { faultyMs: 2000 });
  const listener = new SimulationListener(plan);
  const result = await runPlan(plan, { onEvent: (event) => listener.add(change(event)) });
  return { result, run: listener.record(result) };
}

test("collecting report data does not change a simulation, and the report's counts match the result", async () => {
  const { result, run } = await recordSimulation(17);
  const withoutListener = await runPlan(drawPlan(17, { faultyMs: 2000 }));
  assert.equal(result.traceHash, withoutListener.traceHash);
  const { ok, fail, info } = run.statistics.all;
  const counted = { ok: result.counts.ok, fail: result.counts.fail, info: result.counts.info };
  assert.deepEqual({ ok, fail, info }, counted);
  assert.equal(run.checked?.verdict, 'valid');
  assert.equal(run.statistics.faults.kills, result.counts.crashes);
  const leaders = [...run.roles.values()].flat().filter(({ role }) => role === 'leader');
  // Count distinct terms, because the report may split one leader's term into several time spans.
  assert.equal(new Set(leaders.map(({ term }) => term)).size, result.counts.elections);
  for (const spans of run.roles.values()) {
    for (const [at, { fromMs, toMs }] of spans.entries()) {
      assert.ok(fromMs < toMs && toMs <= run.durationMs);
      assert.ok(at === 0 || fromMs >= (spans[at - 1]?.toMs ?? 0), 'no overlaps');
    }
  }
});

test('a valid simulation writes a report whose operations link to its diagram', async () => {
  const { run } = await recordSimulation(5);
  assert.deepEqual(writeRunPages(directory, run), ['report.html', 'diagram.html']);
  const html = readFileSync(join(directory, 'report.html'), 'utf8');
  assert.match(html, /Simulation: seed 5 <span class="verdict valid">linearizable/);
  assert.match(html, /raftwright simulate --seed 5 --set faultyMs=2000/);
  assert.match(html, /href="diagram\.html#ms=[\d.]+&amp;operation=\d+"/);
});

test('a non-linearizable simulation writes a counterexample page, and a later passing run deletes it', async () => {
  let isAltered = false;
  const reads = new Set<number>();
  const { run } = await recordSimulation(17, (event) => {
    if (event.kind === 'invoke' && event.f === 'read') reads.add(event.operation);
    const isRead = event.kind === 'complete' && event.type === 'ok' && reads.has(event.operation);
    if (!isRead || event.timeMs < 1000 || isAltered) return event;
    isAltered = true;
    return { ...event, value: 99 };
  });
  assert.ok(isAltered);
  assert.equal(run.checked?.verdict, 'invalid');
  const files = ['report.html', 'diagram.html', 'counterexample.html'];
  assert.deepEqual(writeRunPages(directory, run), files);
  assert.deepEqual(readdirSync(directory).sort(), [...files].sort());
  const html = readFileSync(join(directory, 'counterexample.html'), 'utf8');
  assert.match(html, /99/);
  const { run: valid } = await recordSimulation(17);
  writeRunPages(directory, valid);
  assert.deepEqual(readdirSync(directory).sort(), ['diagram.html', 'report.html']);
});

test('the simulation report names the checker, node and time of a violation', async () => {
  const plan = drawPlan(5, { faultyMs: 500 });
  const listener = new SimulationListener(plan);
  const result = await runPlan(plan, { onEvent: (event) => listener.add(event) });
  const violation = {
    net: 'invariants',
    rule: 'at most one leader per term',
    detail: 'n1 and n2 in term 3',
    node: 'n1',
    timeMs: 432.1,
  } as const;
  const run = listener.record({ ...result, verdict: 'invalid', violation });
  assert.deepEqual(run.reasons, [
    'invariants: at most one leader per term (n1, 0.432 s)\nn1 and n2 in term 3',
  ]);
});

/** Tests the faults, roles and logs that the cluster page infers from metric samples. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guideAnchors, withFaults } from '../../../src/observe/pages/cluster/events.ts';
import { clusterHistory } from '../../../src/observe/pages/cluster/history.ts';
import { inferTimeline } from '../../../src/observe/pages/cluster/inferred-timeline.ts';
import { clusterAt, logsOf } from '../../../src/observe/pages/cluster/moment.ts';
import type { Reachability } from '../../../src/observe/pages/cluster/response-header.ts';
import { renderGuide } from '../../../src/observe/pages/guide.ts';
import { logColumns } from '../../../src/observe/pages/log-columns.ts';
import type { NodeSample, SamplesByNode } from '../../../src/observe/samples/sample.ts';
import { recordedSamples, recordedZeroMs, someSample } from '../samples/recorded.ts';

function infer(samples: SamplesByNode, zeroMs = 0, toMs = 15_000, reach: Reachability = 'up') {
  const history = clusterHistory(samples, zeroMs, { fromMs: 0, toMs });
  const members = history.nodes.map((node) => ({ node, port: null, reach }));
  const head = { servedBy: 'n0', run: '', nowMs: zeroMs + toMs, members };
  const { lanes, faults } = inferTimeline(history, samples, head, zeroMs);
  return {
    history,
    faults: faults.map(({ kind, fromMs, toMs, text }) => `${kind} ${fromMs}-${toMs} ${text}`),
    at: (ms: number) => clusterAt(history, lanes, ms),
  };
}

const recorded = infer(recordedSamples, recordedZeroMs, 10_100);

test("the partition in a recorded run is inferred from the nodes' metric samples to within half a second", () => {
  assert.deepEqual(recorded.faults, ['partition 8058-9558 n2 cut off']);
  assert.deepEqual(
    recorded.at(5000).map(({ links }) => links),
    ['..>', '..>', '>>.'],
  );
  assert.deepEqual(
    recorded.at(9000).map(({ links }) => links),
    ['.>x', '>.x', 'xx.'],
  );
});

test("the cluster view marks a leader as deposed from its successor's election until it steps down", () => {
  assert.deepEqual(
    [8200, 8400, 8800].map((ms) => recorded.at(ms)[2]?.isDeposed),
    [false, true, false],
  );
});

test('the log view gives a separate column to each entry at which a minority diverges, even in a long log', () => {
  const columns = logColumns(logsOf(recorded.at(9000)), 1000);
  const ranges = columns.map(({ firstIndex, lastIndex }) => `${firstIndex}-${lastIndex}`);
  assert.deepEqual(ranges.slice(0, 4), ['1-298', '299-299', '300-300', '301-315']);
  const narrow = logColumns(logsOf(recorded.at(9000)), 40);
  assert.ok(narrow.reduce((sum, { width }) => sum + (width ?? Infinity), 0) < 40.001);
});

test('no follower is drawn ahead of its leader, even if its sample is newer', () => {
  for (let ms = 0; ms < 10_000; ms += 10) {
    const states = recorded.at(ms).flatMap(({ state }) => state ?? []);
    for (const { term, lastIndex } of states.filter(({ role }) => role === 'leader')) {
      const followers = states.filter(({ log }) => log.at(-1)?.[0] === term);
      assert.ok(
        followers.every((it) => it.lastIndex <= lastIndex),
        `at ${ms} ms`,
      );
    }
  }
});

test('the graphs count each election once, and show the lag of the node that is cut off', () => {
  const curves = (title: string) =>
    recorded.history.graphs.ofNodes
      .find((graph) => graph.title.startsWith(title))
      ?.curves.map(({ values }) => values.map((value) => value ?? 0)) ?? [];
  assert.equal(
    curves('Elections')[2]?.reduce((a, b) => a + b),
    2,
  );
  assert.deepEqual(
    curves('Lag').map((values) => Math.max(...values) > 50),
    [false, false, true],
  );
});

/**
 * Generates 15 s of samples for three nodes. `sends` selects the sampling intervals in which n0 sends 100 bytes to n1,
 * and `arrives` those in which n1 receives them.
 */
function traffic(
  sends: (step: number) => boolean,
  arrives: (step: number) => boolean,
): SamplesByNode {
  const steps = Array.from({ length: 31 }, (_, step) => step);
  const samplesOf = (node: string): NodeSample[] =>
    steps.map((sequence) => {
      const before = steps.slice(0, sequence);
      const sentBytes = node === 'n0' ? { n1: 100 * before.filter(sends).length } : {};
      const receivedBytes = node === 'n1' ? { n0: 100 * before.filter(arrives).length } : {};
      return { ...someSample, node, sequence, atMs: 500 * sequence, sentBytes, receivedBytes };
    });
  return new Map(['n0', 'n1', 'n2'].map((node) => [node, samplesOf(node)]));
}

test('the cluster page shows a one-way link failure as one continuous fault, until a retried message arrives', () => {
  const { faults } = infer(
    traffic(
      (step) => [2, 4, 8, 16].includes(step),
      (step) => step === 16,
    ),
  );
  assert.deepEqual(faults, ['partition 1000-8000 messages are lost on n0 → n1']);
});

test('the cluster page stops showing a link as cut once no messages have been sent on it for a while', () => {
  const { faults } = infer(
    traffic(
      (step) => step === 2,
      () => false,
    ),
  );
  assert.deepEqual(faults, ['partition 1000-4500 messages are lost on n0 → n1']);
});

test('the cluster page does not mistake a gap between the send and receive samples of a message for a partition', () => {
  for (const arrival of [3, 10]) {
    assert.deepEqual(
      infer(
        traffic(
          (step) => step === 4,
          (step) => step === arrival,
        ),
      ).faults,
      [],
    );
  }
});

test("the cluster page infers whether a gap in a node's samples is a pause, a kill or only lost samples", () => {
  const faultsWith = (next: Partial<NodeSample>, reach?: Reachability): string[] => {
    const first = { ...someSample, atMs: 1000, sequence: 1 };
    return infer(new Map([['n0', [first, { ...first, atMs: 5000, ...next }]]]), 0, 9000, reach)
      .faults;
  };
  assert.deepEqual(faultsWith({ sequence: 2 }), ['pause 1000-5000 n0']);
  assert.deepEqual(faultsWith({ sequence: 0, startedMs: 4900 }), ['kill 1000-5000 n0']);
  assert.deepEqual(faultsWith({ sequence: 9 }), []);
  assert.deepEqual(faultsWith({ sequence: 9 }, 'down'), ['kill 5000-Infinity n0']);
  assert.deepEqual(faultsWith({ sequence: 9 }, 'unreachable'), []);
});

test('the rendered guide has every section that events link to, and no raw Markdown', () => {
  const guide = renderGuide();
  for (const id of Object.values(guideAnchors)) assert.ok(guide.includes(`<h2 id="${id}">`), id);
  const prose = guide.replace(/<(pre|code|style)>[\s\S]*?<\/\1>/g, '');
  assert.deepEqual(prose.match(/.*(`|\*|\]\(|&lt;!--|^\||^- |^#).*/gm), null);
});

test('a node that is paused and then killed has both events, also after its restart', () => {
  const sample = (atMs: number, startedMs: number) => ({ ...someSample, atMs, startedMs });
  for (const later of [[], [sample(9000, 8900)]]) {
    const samples = new Map([['n0', [sample(1000, 0), ...later]]]);
    const history = clusterHistory(samples, 0, { fromMs: 0, toMs: 9000 });
    const members = [{ node: 'n0', port: null, reach: later.length > 0 ? 'up' : 'down' } as const];
    const head = { servedBy: 'n0', run: '', nowMs: 9000, members };
    const { faults } = inferTimeline(history, samples, head, 0, new Map([['n0', [3000, 5000]]]));
    assert.deepEqual(
      withFaults([], faults, 9000).map(({ atMs, text }) => `${atMs} ${text}`),
      ['1000 Paused: n0.', '5000 Went down: n0.'],
    );
  }
});

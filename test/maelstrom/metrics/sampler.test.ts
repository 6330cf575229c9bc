/** The samples of nodes on virtual time, and the event summary that is derived from them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sampler } from '../../../src/maelstrom/metrics/sampler.ts';
import { eventsOf } from '../../../src/observe/pages/cluster/events.ts';
import { countReplies } from '../../../src/observe/pages/cluster/graphs.ts';
import { parseSample } from '../../../src/observe/samples/parse-sample.ts';
import type { NodeSample } from '../../../src/observe/samples/sample.ts';
import { defaultSettings } from '../../../src/raft/index.ts';
import { VirtualCluster } from '../virtual-cluster.ts';

async function sampledCluster(settings = defaultSettings) {
  const samples = new Map<string, NodeSample[]>();
  const latency = { meanMs: 3, distribution: 'constant' } as const;
  const cluster = await VirtualCluster.start(3, latency, 5, (name, clock) => {
    const nodeSamples: NodeSample[] = [];
    samples.set(name, nodeSamples);
    const sampler = new Sampler({
      clock,
      startedMs: 123,
      onSample: (sample) => nodeSamples.push(sample),
    });
    return { settings, observer: sampler.workload };
  });
  const latest = (node: string): NodeSample => samples.get(node)?.at(-1) ?? assert.fail(node);
  const eventSummary = (): string =>
    eventsOf(samples, 0)
      .map(({ text }) => text)
      .join('\n');
  return { cluster, samples, latest, story: eventSummary };
}

/** Sends writes a millisecond apart, so that each gets a log entry of its own. */
async function writeSeparately(
  cluster: VirtualCluster,
  node: string,
  count: number,
): Promise<void> {
  for (let value = 0; value < count; value++) {
    void cluster.write(node, 1, value);
    await cluster.clock.advance(1);
  }
}

test('metric samples are taken twice a second, aligned to the wall clock, and can be parsed back', async () => {
  const { samples } = await sampledCluster();
  for (const nodeSamples of samples.values()) {
    const times = nodeSamples.filter(({ reason }) => reason === undefined).map(({ atMs }) => atMs);
    assert.deepEqual(times, [502, 1002, 1502, 2002, 2502, 3002]);
    assert.deepEqual(
      nodeSamples.map((sample) => parseSample(JSON.stringify(sample))),
      nodeSamples,
    );
  }
});

test("metric samples show that an isolated leader's uncommitted entries are later overwritten", async () => {
  const { cluster, latest, story: eventSummary } = await sampledCluster();
  const old = cluster.leader;
  const { term, lastIndex } = latest(old);
  cluster.isolate(old);
  await writeSeparately(cluster, old, 4);
  await cluster.clock.advance(3000);
  const { leader } = cluster;
  assert.deepEqual(latest(old).log, [[term, 1, lastIndex + 4]]);
  assert.deepEqual(latest(leader).log[0], [term, 1, lastIndex]);
  assert.equal(countReplies(latest(old), 'info'), 4);

  cluster.heal();
  await cluster.clock.advance(5000);
  assert.deepEqual(latest(old).log, latest(leader).log);
  for (const sentence of [
    `${old} lost its majority, and stepped down with 4 uncommitted entries`,
    `${leader} was elected in term ${latest(leader).term}, after \\d{3} ms without a leader`,
    `4 uncommitted entries of ${old} were replaced, from index ${lastIndex + 1}\\.`,
  ]) {
    assert.match(eventSummary(), new RegExp(sentence));
  }
});

test('the event summary built from metric samples reports when a snapshot replaces a log', async () => {
  const settings = { ...defaultSettings, snapshotEntries: 10, trailingEntries: 1 };
  const { cluster, latest, story: eventSummary } = await sampledCluster(settings);
  const [isolated = ''] = cluster.followers;
  cluster.isolate(isolated);
  await cluster.clock.advance(3000);
  await writeSeparately(cluster, cluster.leader, 30);
  await cluster.clock.advance(3000);
  cluster.heal();
  await cluster.clock.advance(5000);
  assert.match(
    eventSummary(),
    new RegExp(`snapshot up to index \\d+ replaced the log of ${isolated}`),
  );
  assert.equal(latest(isolated).commitIndex, latest(cluster.leader).commitIndex);
});

test('metric samples count replies by outcome, and show that a commit takes one round trip', async () => {
  const { cluster, latest } = await sampledCluster();
  const { leader } = cluster;
  const before = latest(leader).commits;
  await cluster.askAndWait(leader, { type: 'read', key: 1 });
  await cluster.askAndWait(leader, { type: 'write', key: 1, value: 1 });
  await cluster.askAndWait(leader, { type: 'cas', key: 1, from: 7, to: 8 });
  await cluster.askAndWait(leader, { type: 'write' });
  const counts = ['ok', 'no', 'fail', 'info'].map((outcome) =>
    countReplies(latest(leader), outcome),
  );
  assert.deepEqual(counts, [1, 2, 1, 0]);
  assert.equal(latest(leader).commits.sumMs - before.sumMs, 2 * 6);
});

/** Tests the timing and the targets of faults, in virtual time with fake processes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type FaultEvent,
  type FaultKind,
  faultKinds,
  type Processes,
  startNemesis,
} from '../../../../src/lab/model/faults/nemesis.ts';
import { randomTarget } from '../../../../src/lab/model/faults/targets.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { ActiveFaults } from '../../../../src/lab/run/harness/active-faults.ts';

const names = (count: number) => Array.from({ length: count }, (_, position) => `n${position}`);

type TimedEvent = FaultEvent & { readonly atMs: number };

/** Fake processes that only track whether they are up, paused or down. */
class FakeProcesses implements Processes {
  readonly down = new Set<string>();
  readonly paused = new Set<string>();

  kill(nodes: readonly string[]): string[] {
    const hit = nodes.filter((node) => !this.down.has(node));
    for (const node of hit) {
      this.down.add(node);
      this.paused.delete(node);
    }
    return hit;
  }

  startAll(): string[] {
    const started = [...this.down];
    this.down.clear();
    return started;
  }

  async whenRestarted(): Promise<void> {}

  pause(nodes: readonly string[]): string[] {
    const hit = nodes.filter((node) => !this.down.has(node));
    for (const node of hit) this.paused.add(node);
    return hit;
  }

  resumeAll(): string[] {
    const resumed = [...this.paused];
    this.paused.clear();
    return resumed;
  }
}

async function run(kinds: readonly FaultKind[], durationMs = 500_000, nodeCount = 5) {
  const clock = new VirtualClock();
  const processes = new FakeProcesses();
  const events: TimedEvent[] = [];
  const stop = startNemesis({
    clock,
    kinds,
    rngOf: (kind) => new Rng(30 + faultKinds.indexOf(kind)),
    network: { partition: () => {}, heal: () => {} },
    processes,
    nodes: names(nodeCount),
    intervalMs: 1000,
    onEvent: (event) => events.push({ ...event, atMs: clock.now() }),
  });
  await clock.advance(durationMs);
  stop();
  const count = events.length;
  await clock.advance(100_000);
  assert.equal(events.length, count, 'a stopped nemesis emits no events');
  return { events, processes };
}

const faultPhases: [kind: FaultKind, begin: FaultEvent['f'], end: FaultEvent['f']][] = [
  ['partition', 'start-partition', 'stop-partition'],
  ['kill', 'kill', 'start'],
  ['pause', 'pause', 'resume'],
];

for (const [kind, begin, end] of faultPhases) {
  test(`the nemesis alternates ${begin} and ${end} events, one fault interval apart on average`, async () => {
    const { events } = await run([kind]);
    events.forEach(({ f }, position) => {
      assert.equal(f, position % 2 === 0 ? begin : end);
    });
    const times = events.map(({ atMs }) => atMs);
    const pauses = times.slice(1).map((atMs, position) => atMs - (times[position] ?? 0));
    assert.ok(pauses.every((ms) => ms < 2000));
    const mean = pauses.reduce((sum, ms) => sum + ms, 0) / pauses.length;
    assert.ok(Math.abs(mean - 1000) < 150, `${mean}`);
  });
}

test('the nemesis starts a partition immediately, but delays the first kill and pause', async () => {
  const { events } = await run(faultKinds, 10_000);
  const firstOf = (f: FaultEvent['f']) => events.find((event) => event.f === f)?.atMs ?? 0;
  assert.equal(firstOf('start-partition'), 0);
  assert.ok(firstOf('kill') > 0);
  assert.ok(firstOf('pause') > 0);
});

test('the schedule of each fault kind is independent of the other kinds', async () => {
  const together = await run(faultKinds);
  for (const [kind, begin, end] of faultPhases) {
    const alone = await run([kind]);
    const timesOf = (events: readonly TimedEvent[]) =>
      events.filter(({ f }) => f === begin || f === end).map(({ f, atMs }) => `${f} ${atMs}`);
    const withoutOthers = timesOf(alone.events);
    const withOthers = timesOf(together.events);
    // Enabling kills may remove pauses, because a killed node cannot be paused, but must not add or move any.
    assert.ok(withOthers.every((event) => withoutOthers.includes(event)));
    assert.ok(
      withOthers.length > 0.8 * withoutOthers.length,
      `${withOthers.length} of ${withoutOthers.length}`,
    );
  }
});

test('faults target one node, a minority, a majority or all, and eventually hit every node', async () => {
  for (const kind of ['kill', 'pause'] as const) {
    const { events } = await run([kind]);
    const hits = events.flatMap((event) => (event.f === kind ? [event] : []));
    const sizes: Record<string, number> = { one: 1, minority: 2, majority: 3, all: 5 };
    for (const { target, nodes } of hits) assert.equal(nodes.length, sizes[target], target);
    assert.equal(new Set(hits.map(({ target }) => target)).size, 4);
    const single = hits.filter(({ target }) => target === 'one').flatMap(({ nodes }) => nodes);
    assert.equal(new Set(single).size, 5);
  }
});

test('in any cluster size, a fault hits at least one node, and the "majority" target hits more than half', () => {
  for (const [size, minority, majority] of [
    [1, 1, 1],
    [2, 1, 2],
    [3, 1, 2],
    [4, 2, 3],
    [7, 3, 4],
  ] as const) {
    for (let seed = 0; seed < 50; seed++) {
      const { target, nodes } = randomTarget(names(size), new Rng(seed));
      assert.equal(nodes.length, { one: 1, minority, majority, all: size }[target]);
      assert.deepEqual(nodes, [...nodes].sort(), 'targets are listed in cluster order');
    }
  }
});

test('kill and pause faults can overlap, and killing a paused node ends its pause', async () => {
  const { events } = await run(['kill', 'pause']);
  const down = new Set<string>();
  const paused = new Set<string>();
  let overlaps = 0;
  for (const event of events) {
    if (event.f === 'kill') for (const node of event.nodes) down.add(node);
    if (event.f === 'start') down.clear();
    if (event.f === 'pause') {
      assert.ok(event.nodes.length > 0, 'a pause affects at least one node');
      for (const node of event.nodes) {
        assert.ok(!down.has(node), 'a killed node is not paused');
        paused.add(node);
      }
    }
    if (event.f === 'resume') {
      for (const node of event.nodes) assert.ok(paused.has(node));
      paused.clear();
    }
    if (down.size > 0 && paused.size > 0) overlaps++;
  }
  assert.ok(overlaps > 50, `${overlaps}`);
});

test('stopping the nemesis resumes paused nodes, and leaves killed nodes down', async () => {
  let ends = 0;
  for (let durationMs = 1000; durationMs < 20_000; durationMs += 500) {
    const { events, processes } = await run(['kill', 'pause'], durationMs);
    assert.equal(processes.paused.size, 0);
    const last = events.at(-1);
    if (last?.f === 'resume' && last.atMs === durationMs) ends++;
    const lastOfKills = events.findLast(({ f }) => f === 'kill' || f === 'start');
    assert.equal(processes.down.size > 0, lastOfKills?.f === 'kill');
  }
  assert.ok(ends > 5, 'stopping emits a resume event');
});

test('a progress line lists the active faults, and those that started and ended since the last line', () => {
  const faults = new ActiveFaults(names(3));
  const grudge = new Map([['n0', new Set(['n1', 'n2'])]]);
  faults.record({ f: 'start-partition', shape: 'one', grudge });
  faults.record({ f: 'kill', target: 'majority', nodes: ['n1', 'n2'] });
  const hears = 'n0 hears, n1 hears n0 n2, n2 hears n0 n1';
  assert.equal(faults.report(), `partition (one): ${hears}; kill n1 n2`);
  assert.equal(faults.report(), 'partition (one); kill n1 n2', 'details are printed only once');
  faults.record({ f: 'start', nodes: ['n1', 'n2'] });
  faults.record({ f: 'restarted', node: 'n1', tookMs: 100 });
  faults.record({ f: 'pause', target: 'one', nodes: ['n0'] });
  faults.record({ f: 'resume', nodes: ['n0'] });
  faults.record({ f: 'stop-partition' });
  assert.equal(faults.report(), 'partition (one); kill n1 n2; pause n0');
  assert.equal(faults.report(), '');
});

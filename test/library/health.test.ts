/** A node reports the same health in every state through all interfaces. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { type LoggedCommand, startNode } from '../../src/library/index.ts';
import { Registry, serveMetrics } from '../../src/observe/metrics/index.ts';
import { type LogStore, MemoryStore } from '../../src/persistence/index.ts';
import {
  advanceUntilSettled,
  leaderOf,
  Sum,
  type SumCluster,
  type SumNode,
  startSumCluster,
} from './cluster.ts';

interface MonitoredCluster extends SumCluster {
  /** The response of a node's `/livez` or `/readyz`: `ok`, or the failing checks. */
  readonly probe: (node: SumNode, name: 'livez' | 'readyz') => Promise<string>;
  /** The value of a metric without labels, or of one role. */
  readonly metric: (node: SumNode, name: string) => Promise<string | undefined>;
}

/** Nodes whose registries are served as docs/library/monitoring.md describes. */
async function startMonitoredCluster(t: TestContext): Promise<MonitoredCluster> {
  const ports = new Map<string, number>();
  const registries = new Map(['a', 'b', 'c', 'd'].map((id) => [id, new Registry()]));
  for (const [id, registry] of registries) {
    const server = await serveMetrics({ registry, basePort: 0, position: 0, log: () => {} });
    assert.ok(server !== null);
    t.after(() => server.close());
    ports.set(id, server.port);
  }
  const metricsOf = (id: string) => ({
    metrics: { registry: registries.get(id) ?? new Registry(), version: '1' },
  });
  const cluster = await startSumCluster({}, metricsOf);
  const read = async (node: SumNode, path: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${ports.get(node.id)}/${path}`)).text();
  return {
    ...cluster,
    start: (id, changes) => cluster.start(id, { ...metricsOf(id), ...changes }),
    probe: async (node, name) =>
      [...(await read(node, name)).matchAll(/^\[-\](.*)/gm)].map(([, line]) => line).join('; ') ||
      'ok',
    metric: async (node, name) =>
      (await read(node, 'metrics')).split('\n').find((line) => line.startsWith(`${name} `)),
  };
}

async function electLeader(cluster: SumCluster): Promise<{ leader: SumNode; others: SumNode[] }> {
  await advanceUntilSettled(cluster.clock, cluster.nodes[0]?.command(1) ?? Promise.reject());
  const leader = leaderOf(cluster);
  return { leader, others: cluster.nodes.filter((node) => node !== leader) };
}

/** Asserts that a stopped node appears neither as a leader nor as available. */
async function assertStopped(
  cluster: MonitoredCluster,
  node: SumNode,
  reason: RegExp,
): Promise<void> {
  const { role, leader, haltReason, peers } = node.status();
  assert.deepEqual([role, leader, peers], ['follower', null, []]);
  assert.match(haltReason ?? '', reason);
  assert.equal(node.leader, null);
  assert.match(node.explain(), /^[abc] has stopped: /);
  assert.match(await cluster.probe(node, 'livez'), reason);
  assert.match(await cluster.probe(node, 'readyz'), reason);
  assert.equal(await cluster.metric(node, 'raft_is_leader'), 'raft_is_leader 0');
  assert.equal(await cluster.metric(node, 'raft_has_leader'), 'raft_has_leader 0');
  assert.equal(
    await cluster.metric(node, 'raft_state{state="follower"}'),
    'raft_state{state="follower"} 0',
  );
}

test('nodes of a healthy cluster are alive and ready', async (t) => {
  const cluster = await startMonitoredCluster(t);
  await electLeader(cluster);
  await cluster.clock.advance(500);
  for (const node of cluster.nodes) {
    assert.equal(await cluster.probe(node, 'livez'), 'ok');
    assert.equal(await cluster.probe(node, 'readyz'), 'ok');
  }
});

test('a stopped leader reports itself as neither leader nor healthy', async (t) => {
  const cluster = await startMonitoredCluster(t);
  const { leader } = await electLeader(cluster);
  await advanceUntilSettled(cluster.clock, leader.stop());
  await assertStopped(cluster, leader, /a stop was requested/);
});

test('a leader whose state machine has thrown reports itself as neither leader nor healthy', async (t) => {
  const cluster = await startMonitoredCluster(t);
  const { leader } = await electLeader(cluster);
  await assert.rejects(advanceUntilSettled(cluster.clock, leader.command(666, { timeoutMs: 300 })));
  await assertStopped(cluster, leader, /the machine threw/);
  assert.throws(
    () => leader.queryStale('sum'),
    /this node has stopped/,
    'a partly applied state is not served',
  );
});

test('a leader whose log store has failed reports itself as neither leader nor healthy', async (t) => {
  const cluster = await startMonitoredCluster(t);
  let isFull = false;
  class FullDiskStore extends MemoryStore<never> {
    override write(...[write, done]: Parameters<MemoryStore<never>['write']>): void {
      if (isFull) done(new Error('ENOSPC: the disk is full'));
      else super.write(write, done);
    }
  }
  const store = new FullDiskStore();
  const node = await cluster.start('d', { nodes: ['d'], storage: { store } });
  await advanceUntilSettled(cluster.clock, node.command(1));
  assert.equal(node.status().role, 'leader');
  isFull = true;
  await assert.rejects(advanceUntilSettled(cluster.clock, node.command(1)));
  const { role, haltReason } = node.status();
  assert.deepEqual([role, haltReason], ['follower', 'ENOSPC: the disk is full']);
  assert.match(await cluster.probe(node, 'livez'), /ENOSPC/);
});

test('without a quorum, all nodes pass /livez, fail /readyz, and report no leader', async (t) => {
  const cluster = await startMonitoredCluster(t);
  await electLeader(cluster);
  for (const node of cluster.nodes) cluster.network.isolate(node.id);
  await cluster.clock.advance(2000);
  for (const node of cluster.nodes) {
    assert.equal(node.leader, null);
    assert.notEqual(node.status().role, 'leader');
    assert.equal(await cluster.probe(node, 'readyz'), 'leader failed: no leader is known');
    assert.equal(await cluster.probe(node, 'livez'), 'ok');
  }
});

test('a removed node fails /readyz, and its errors say that it is not a member', async (t) => {
  const cluster = await startMonitoredCluster(t);
  const { leader, others } = await electLeader(cluster);
  const [removed, remaining] = others;
  assert.ok(removed !== undefined && remaining !== undefined);
  await advanceUntilSettled(cluster.clock, leader.changeMembership([leader.id, remaining.id]));
  await cluster.clock.advance(2000);
  assert.equal(removed.leader, null);
  assert.match(await cluster.probe(removed, 'readyz'), /member failed: . is not a member of/);
  assert.equal(await cluster.probe(removed, 'livez'), 'ok');
  // Commit an entry that the removed node never receives, so that it cannot catch up.
  await advanceUntilSettled(cluster.clock, leader.command(1));
  await assert.rejects(
    advanceUntilSettled(cluster.clock, removed.query('sum')),
    /it is not a member of \[/,
  );
  assert.equal(await cluster.probe(remaining, 'readyz'), 'ok');
});

test('a partitioned learner stops reporting a leader', async (t) => {
  const cluster = await startMonitoredCluster(t);
  const { leader } = await electLeader(cluster);
  const learner = await cluster.start('d', { isJoining: true });
  assert.match(
    await cluster.probe(learner, 'readyz'),
    /member failed: d is not a member of the cluster/,
  );
  await advanceUntilSettled(cluster.clock, leader.changeMembership(['a', 'b', 'c'], ['d']));
  await cluster.clock.advance(500);
  assert.equal(await cluster.probe(learner, 'readyz'), 'ok');
  cluster.network.isolate('d');
  await cluster.clock.advance(2000);
  assert.equal(learner.status().leader, null);
  assert.equal(await cluster.probe(learner, 'readyz'), 'leader failed: no leader is known');
});

test('operations on a stopped node fail with mayHaveHappened false', async () => {
  const cluster = await startSumCluster();
  const { leader } = await electLeader(cluster);
  await advanceUntilSettled(cluster.clock, leader.stop());
  const operations = [
    () => leader.command(1),
    () => leader.query('sum'),
    () => leader.changeMembership(['a', 'b']),
    () => leader.transferLeadership(),
  ];
  for (const operation of operations) {
    await assert.rejects(operation(), { reason: 'stopped', mayHaveHappened: false });
  }
  await leader.leave();
});

test('a restarted node can reuse its metrics registry, even after a failed start', async (t) => {
  const registry = new Registry();
  const server = await serveMetrics({ registry, basePort: 0, position: 0, log: () => {} });
  assert.ok(server !== null);
  t.after(() => server.close());
  const probe = async (name: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${server.port}/${name}`)).text();
  const store = new MemoryStore<LoggedCommand>();
  const refusing: LogStore<LoggedCommand> = Object.create(store, {
    load: { value: () => Promise.reject(new Error('in use')) },
  });
  const clock = new VirtualClock();
  const machine = () => new Sum();
  const options = { id: 'a', nodes: ['a'], machine, clock, metrics: { registry, version: '1' } };
  await assert.rejects(startNode({ ...options, storage: { store: refusing } }), /in use/);
  const first = await startNode({ ...options, storage: { store } });
  assert.equal(await advanceUntilSettled(clock, first.command(1)), 1);
  await assert.rejects(
    startNode({ ...options, storage: 'memory' }),
    /registry is in use by a running node/,
  );
  assert.equal(await probe('readyz'), 'ok\n');
  await first.stop();
  assert.match(await probe('livez'), /the node has stopped: a stop was requested/);
  const second = await startNode({ ...options, storage: { store } });
  assert.equal(await advanceUntilSettled(clock, second.command(1)), 2);
  assert.equal(await probe('livez'), 'ok\n');
  assert.equal(await probe('readyz'), 'ok\n');
  await second.stop();
});

test('a node whose state has diverged fails both health checks, and emits a process warning', async (t) => {
  const cluster = await startMonitoredCluster(t);
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const { leader } = await electLeader(cluster);
  const machine = (): Sum => Object.assign(new Sum(), { apply: () => 100 });
  const learner = await cluster.start('d', { isJoining: true, machine });
  await advanceUntilSettled(cluster.clock, leader.changeMembership(['a', 'b', 'c'], ['d']));
  await cluster.clock.advance(7000);
  await advanceUntilSettled(cluster.clock, leader.command(1));
  await cluster.clock.advance(7000);
  assert.match(await cluster.probe(learner, 'readyz'), /consistent failed: .* state is wrong/);
  assert.match(await cluster.probe(learner, 'livez'), /has stopped: .* state is wrong/);
  const codes = warn.mock.calls.map((call) => call.arguments[1]);
  assert.deepEqual(codes.at(-1), { code: 'RAFTWRIGHT_STATE_WRONG' });
});

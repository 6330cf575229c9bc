import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { LocalNetwork, startNode } from '../../src/library/index.ts';
import { realClock } from '../../src/replica/clock.ts';
import { stepClock, suspend } from '../support/suspend.ts';
import { advanceUntilSettled, Sum } from './cluster.ts';

test('a leader serves no lease read after its host was suspended', async () => {
  const clock = Object.assign(new VirtualClock(), {
    suspendedMs: () => realClock.suspendedMs?.() ?? 0,
  });
  const network = new LocalNetwork({ delayMs: 1 });
  const ids = ['a', 'b', 'c'];
  const settings = { electionTimeoutTicks: { min: 500, max: 1000 } };
  const shared = {
    nodes: ids,
    storage: 'memory',
    network,
    clock,
    settings,
    leaseReads: true,
  } as const;
  const nodes = await Promise.all(
    ids.map((id, seed) => startNode({ ...shared, id, seed, machine: () => new Sum() })),
  );
  await advanceUntilSettled(
    clock,
    Promise.all(nodes.map((node) => node.command(1, { timeoutMs: 30_000 }))),
  );
  const leader = nodes.find((node) => node.status().role === 'leader');
  assert.ok(leader);
  const read = () => advanceUntilSettled(clock, leader.query('sum', { timeoutMs: 100 }));

  network.isolate(leader.id);
  stepClock(60_000);
  assert.equal(await read(), 3);
  suspend(60_000);
  await assert.rejects(read());
});

/** The flags that switch off parts of Raft. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeFlags } from '../../src/maelstrom/node-flags.ts';
import { VirtualCluster } from './virtual-cluster.ts';

const start = (args: readonly string[], meanMs = 0.5): Promise<VirtualCluster> =>
  VirtualCluster.start(3, { meanMs, distribution: 'constant' }, 5, () => ({ args }));

/** Runs an experiment with the default flags, and then with `args`. */
async function bothWays<Result>(
  args: readonly string[],
  experiment: (args: readonly string[]) => Promise<Result>,
): Promise<Result[]> {
  return [await experiment([]), await experiment(args)];
}

test('only with --no-pre-vote does an isolated follower raise its term', async () => {
  const hasRisen = await bothWays(['--no-pre-vote'], async (args) => {
    const cluster = await start(args);
    const before = cluster.terms.join();
    cluster.isolate(cluster.followers[0] ?? '');
    await cluster.clock.advance(3000);
    return cluster.terms.join() !== before;
  });
  assert.deepEqual(hasRisen, [false, true]);
});

test('with --no-check-quorum, an isolated leader stays in office, but serves no read', async () => {
  const roles = await bothWays(['--no-check-quorum'], async (args) => {
    const cluster = await start(args);
    const { leader } = cluster;
    cluster.isolate(leader);
    const read = cluster.read(leader, 1);
    await cluster.clock.advance(5000);
    assert.equal((await read).body?.['code'] ?? 11, 11);
    return cluster.replicas.get(leader)?.status().role;
  });
  assert.deepEqual(roles, ['preCandidate', 'leader']);
});

test('with --no-relaying, a follower without a link to the leader cannot serve', async () => {
  const replies = await bothWays(['--no-relaying'], async (args) => {
    const cluster = await start(args);
    const { leader, followers } = cluster;
    const [follower = ''] = followers;
    cluster.partition(
      new Map([
        [leader, new Set([follower])],
        [follower, new Set([leader])],
      ]),
    );
    await cluster.clock.advance(2000);
    return (await cluster.askAndWait(follower, { type: 'write', key: 1, value: 1 })).type;
  });
  assert.deepEqual(replies, ['write_ok', 'error']);
});

test('--election-timeout does not adapt to a round trip that is longer', async () => {
  const replies = await bothWays(['--election-timeout', '50'], async (args) => {
    const cluster = await start(args, 100);
    await cluster.clock.advance(10_000);
    return (await cluster.askAndWait('n0', { type: 'write', key: 1, value: 1 })).type;
  });
  assert.deepEqual(replies, ['write_ok', 'error']);
});

test('with --stale-reads, an isolated follower returns an overwritten value', async () => {
  const values = await bothWays(['--stale-reads'], async (args) => {
    const cluster = await start(args);
    const { leader, followers } = cluster;
    const [follower = ''] = followers;
    await cluster.askAndWait(leader, { type: 'write', key: 1, value: 'old' });
    cluster.isolate(follower);
    await cluster.askAndWait(leader, { type: 'write', key: 1, value: 'new' });
    return (await cluster.askAndWait(follower, { type: 'read', key: 1 }))['value'];
  });
  assert.deepEqual(values, [undefined, 'old']);
});

test('--lease-reads is refused with each flag that voids a lease', () => {
  for (const flag of [
    '--no-pre-vote',
    '--no-check-quorum',
    '--election-timeout=50',
    '--stale-reads',
  ])
    assert.throws(() => parseNodeFlags(['--lease-reads', flag], {}), /cannot be combined/, flag);
  assert.equal(parseNodeFlags(['--lease-reads', '--no-relaying'], {})?.leaseReads, true);
});

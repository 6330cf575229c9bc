/** MTU black holes, which pass heartbeats and drop large appends, in virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putRequest, rangeRequest, rangeResponse } from '../../../../src/store/api/kv.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
import { deepUnless } from '../../../support/tiers.ts';
import { memberAt, WanCluster, type WanOptions } from '../wan-cluster.ts';

const largePut = putRequest.encode({ key: 'a', value: 'x'.repeat(3000) });
const smallPut = putRequest.encode({ key: 'a', value: 'x' });
const range = rangeRequest.encode({ key: 'none' });

const termAt = (machine: Machine): number => memberAt(machine).replica.status().currentTerm;

async function bootstrap(options: Partial<WanOptions> = {}): Promise<WanCluster> {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({}), ...options });
  await cluster.advance(30_000);
  return cluster;
}

/** Sends a put whose outcome does not matter. */
function offer(cluster: WanCluster, machine: Machine): void {
  cluster.begin(machine, 'KV/Put', largePut).catch(() => {});
}

/** Sends a put every two seconds, until one succeeds. That must happen within `ms`. */
async function put(cluster: WanCluster, machine: Machine, ms: number, request = largePut) {
  let isDone = false;
  const attempt = (): void =>
    void cluster.begin(machine, 'KV/Put', request).then(
      () => {
        isDone = true;
      },
      () => {},
    );
  const cancel = cluster.world.clock.every(2000, attempt);
  attempt();
  await cluster.until(`a put at ${machine.name}`, () => isDone, ms);
  cancel();
}

/** Checks that puts succeed at once for a minute, without an election. */
async function assertStable(cluster: WanCluster, machine: Machine): Promise<void> {
  const term = termAt(machine);
  for (let count = 0; count < 12; count++) {
    await put(cluster, machine, 500);
    await cluster.advance(5000);
  }
  assert.equal(termAt(machine), term);
}

const timerFlags = ['--heartbeat-interval=500', '--election-timeout=5000'];

for (const size of [3, 5]) {
  for (const direction of ['from', 'to and from'] as const) {
    for (const [flags, failoverMs] of [
      [[], 15_000],
      [timerFlags, 35_000],
    ] as const) {
      deepUnless(size === 3)(
        `a preferred leader of ${size} is replaced for as long as large packets ${direction} it are dropped, twice, with flags [${flags}]`,
        async () => {
          const cluster = await bootstrap({ size, flags: [...flags, '--preferred-leader=n1'] });
          const [preferred, other] = cluster.machines as [Machine, Machine];
          for (let count = 0; count < 2; count++) {
            await cluster.until('n1 leading', () => memberAt(other).replica.leader === 'n1');
            await cluster.advance(1000);
            cluster.hosts.dropLargePackets(
              (from, to) =>
                from === preferred.address || (direction !== 'from' && to === preferred.address),
            );
            offer(cluster, preferred);
            await put(cluster, other, failoverMs);
            await assertStable(cluster, other);
            const { replica } = memberAt(preferred);
            assert.ok(replica.leader === null || replica.isStalled);
            cluster.hosts.dropLargePackets(() => false);
            await put(cluster, preferred, 7000);
          }
        },
      );
    }
  }
}

test('a black hole between the leader and one follower is bypassed through a relay, without an election', async () => {
  const cluster = await bootstrap();
  const [leader, follower] = cluster.byRole;
  const term = termAt(leader);
  cluster.hosts.dropLargePackets(
    (...ends) => ends.includes(leader.address) && ends.includes(follower.address),
  );
  await put(cluster, leader, 500);
  await put(cluster, follower, 20_000);
  await assertStable(cluster, follower);
  assert.equal(termAt(leader), term);
  assert.ok(!memberAt(follower).replica.isStalled);
});

test('a follower behind a black hole reports a stall, causes no election, and recovers', async () => {
  const cluster = await bootstrap();
  const [leader, follower] = cluster.byRole;
  const { replica } = memberAt(follower);
  cluster.hosts.dropLargePackets((...ends) => ends.includes(follower.address));
  await put(cluster, leader, 500);
  await cluster.until('the stall', () => replica.isStalled, 7000);
  await assertStable(cluster, leader);
  cluster.hosts.dropLargePackets(() => false);
  await put(cluster, follower, 7000);
  assert.ok(!replica.isStalled);
});

for (const size of [3, 5]) {
  deepUnless(size === 3)(
    `if every link of ${size} members is a black hole, all serve small requests again after each large put`,
    async () => {
      const cluster = await bootstrap({ size });
      cluster.hosts.dropLargePackets(() => true);
      // The handshake lists recent terms, and soon exceeds one packet.
      for (let count = 0; count < 12; count++) {
        offer(cluster, cluster.byRole[count % 3 === 2 ? 1 : 0] as Machine);
        await cluster.advance(60_000);
        for (const machine of cluster.machines) {
          await put(cluster, machine, 500, smallPut);
          await cluster.call(500, machine, 'KV/Range', range, rangeResponse);
        }
      }
    },
  );
}

for (const thin of ['all links', 'the links of one follower']) {
  test(`a put that needs half a minute on ${thin} causes no election and no stall`, async () => {
    const isThin = (ends: string[]): boolean => thin === 'all links' || ends.join().includes('n3');
    const cluster = await bootstrap({
      flags: ['--preferred-leader=n1'],
      linkOf: (...ends) => (isThin(ends) ? { bitsPerSecond: 256_000 } : {}),
    });
    const [leader] = cluster.byRole;
    const term = termAt(leader);
    const stalled = new Set<string>();
    cluster.world.clock.every(500, () => {
      for (const it of cluster.machines) if (memberAt(it).replica.isStalled) stalled.add(it.name);
    });
    const request = putRequest.encode({ key: 'a', value: 'x'.repeat(900_000) });
    await cluster.within(40_000, cluster.begin(leader, 'KV/Put', request));
    await cluster.advance(40_000);
    assert.deepEqual([termAt(leader), ...stalled], [term]);
  });
}

/**
 * Scenarios that check the store's guarantees on slow networks. Member 0 must be the leader. None asserts a duration.
 */

import assert from 'node:assert/strict';
import {
  memberAddRequest,
  memberAddResponse,
  memberListRequest,
  memberListResponse,
  memberUpdateRequest,
} from '../../../src/store/api/maintenance.ts';
import { type Cluster, eventually, gaugeOf, peerUrlOf, randomText } from './cluster.ts';
import type { Link } from './emulator.ts';

/** While catching up, a member may receive at most this multiple of the bytes that it is missing. */
const maxOverhead = 1.2;

const lastOf = ({ running }: Cluster): number => running.length - 1;

/**
 * Checks leases, locks and watches through followers. A lock must stay held while a later, unrenewed lease expires.
 * Once released, the lock must pass to a client of another follower.
 */
export async function checkCoordination(cluster: Cluster): Promise<void> {
  const ttlSeconds = 10;
  const [first, second, leaving] = [1, lastOf(cluster), 1].map((at) => cluster.client(at));
  assert.ok(first && second && leaving);
  const watch = second.watch({ prefix: 'state/' });
  await watch.ready;
  const lock = await first.lock('lock', { ttlSeconds });
  const waiting = second.lock('lock', { ttlSeconds });
  // Suppress an unhandled rejection from the second client, which would hide the loss of the first client's lock.
  waiting.catch(() => {});
  await leaving.put('state/leased', '', await leaving.lease(ttlSeconds));
  leaving.close();
  await first.put('state/plain', 'written');
  assert.equal(await second.get('state/plain'), 'written');

  const events: string[] = [];
  for await (const { kind, key } of watch) if (events.push(`${kind} ${key}`) === 3) break;
  assert.deepEqual(events, ['put state/leased', 'put state/plain', 'delete state/leased']);
  assert.notEqual(await second.entry(lock.key), undefined, 'the renewed lock has expired');
  assert.equal(lock.signal.reason, undefined);
  await lock.release();
  assert.ok((await waiting).fencingToken > lock.fencingToken);
}

/** Writes a value that takes seconds to transmit through one follower, while a client of another holds a lock. */
export async function writeLarge(cluster: Cluster): Promise<void> {
  const last = lastOf(cluster);
  const value = randomText(500_000);
  const lock = await cluster.client(last).lock('lock', { ttlSeconds: 10 });
  const before = await cluster.network.bytesTo(last);
  await cluster.client(1).put('large', value);
  await cluster.untilServing(last);
  assertSentOnce((await cluster.network.bytesTo(last)) - before, value.length);
  assert.ok((await cluster.client(last).get('large')) === value);
  assert.equal(lock.signal.reason, undefined);
}

/** Flags that make the leader compact its log early, so that the lagging member in `catchUp` needs a snapshot. */
export const shortLog: readonly string[] = ['--snapshot-count', '10'];

/** Waits until the leader is not about to take a snapshot, which would replace one being sent to a follower. */
export function settleSnapshots(cluster: Cluster): Promise<void> {
  const writer = cluster.client(0);
  return eventually(async () => {
    const metrics = await cluster.metrics(0);
    const entries =
      gaugeOf(metrics, 'raft_last_log_index') - gaugeOf(metrics, 'raft_snapshot_last_index');
    // With `--snapshot-count 10`, each member picks a random snapshot threshold of 7 to 10 entries.
    if (entries >= 7 && entries < 10) await writer.put('filler', '');
    return entries < 7;
  });
}

/**
 * Configures the last member's link, and waits until the leader has measured it. The limits on relaying messages
 * through other members depend on that measurement.
 */
export async function measureLink(cluster: Cluster, link: Link): Promise<void> {
  const last = lastOf(cluster);
  await cluster.network.set(link, last);
  await eventually(async () => {
    const seconds = gaugeOf(
      await cluster.metrics(0),
      `raft_link_round_trip_seconds{peer="n${last}"}`,
    );
    return 1000 * seconds >= (link.roundTripMs ?? 0);
  });
}

/**
 * Makes the last member miss some writes, then restarts it behind a slow link and waits for it to catch up.
 *
 * @returns the bytes that it has received, and the time from its start until it has caught up
 */
export async function catchUp(
  cluster: Cluster,
  link: Link,
  missingBytes: number,
  beforeRestart?: (cluster: Cluster) => Promise<void>,
): Promise<{ readonly bytes: number; readonly ms: number }> {
  const [last, writer, count] = [lastOf(cluster), cluster.client(0), 50];
  await cluster.kill(last);
  await cluster.network.set(link, last);
  for (let at = 0; at < count; at++)
    await writer.put(`key/${at}`, randomText(missingBytes / count));
  await beforeRestart?.(cluster);
  const [before, startMs] = [await cluster.network.bytesTo(last), performance.now()];
  await cluster.start(last);
  await cluster.untilServing(last);
  const ms = performance.now() - startMs;
  const bytes = (await cluster.network.bytesTo(last)) - before;
  assert.equal(await cluster.client(last).count({ prefix: 'key/' }), count);
  return { bytes, ms };
}

export function assertSentOnce(bytes: number, missingBytes: number): void {
  assert.ok(bytes <= maxOverhead * missingBytes, `${bytes} bytes were sent for ${missingBytes}`);
}

/** Replaces member 1 with a new member, sending all requests to followers. */
export async function replaceMember(cluster: Cluster): Promise<void> {
  const [follower, added] = [lastOf(cluster), lastOf(cluster) + 1];
  /** Retries a membership change. Like etcd, the store rejects it until members are stably connected or caught up. */
  const withRetries = async (change: () => Promise<Buffer>): Promise<Buffer> => {
    let outcome: Promise<Buffer> = Promise.resolve(Buffer.alloc(0));
    await eventually(() => {
      outcome = change();
      return outcome.catch(({ message }) => !/unhealthy cluster|in sync with/.test(message));
    });
    return await outcome;
  };
  await cluster.client(follower).put('before', 'written');
  const addition = { peerURLs: [peerUrlOf(added)], isLearner: true };
  const { member } = memberAddResponse.decode(
    await withRetries(() =>
      cluster.call(follower, 'Cluster/MemberAdd', memberAddRequest, addition),
    ),
  );
  await cluster.start(added);
  const change = (method: string, ID = 0n): Promise<Buffer> =>
    withRetries(() => cluster.call(follower, `Cluster/${method}`, memberUpdateRequest, { ID }));
  await change('MemberPromote', member?.ID);
  await change('MemberRemove', await cluster.idOf(1));
  await cluster.kill(1);

  await cluster.untilServing(added);
  assert.equal(await cluster.client(added).get('before'), 'written');
  const list = { linearizable: true };
  const { members } = memberListResponse.decode(
    await cluster.call(added, 'Cluster/MemberList', memberListRequest, list),
  );
  assert.deepEqual(
    members.flatMap(({ peerURLs, isLearner }) => (isLearner ? [] : peerURLs)).sort(),
    cluster.running.map(peerUrlOf),
  );
}

/** Fails the largest minority, including the leader. Checks that the others elect a leader and lose no write. */
export async function failOver(cluster: Cluster): Promise<void> {
  const { running } = cluster;
  const [minority, client] = [
    running.slice(0, running.length >> 1),
    cluster.client(lastOf(cluster)),
  ];
  await client.put('before', 'written');
  await Promise.all(minority.map((at) => cluster.kill(at)));
  await eventually(() => client.put('after', 'written'));
  for (const at of cluster.running) assert.equal(await cluster.client(at).get('before'), 'written');
}

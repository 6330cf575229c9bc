/** Asserts that a slow network alone causes no election and no failure. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Cluster } from './cluster.ts';
import type { Link } from './emulator.ts';

/** Counts a member's Raft ticks that fired more than `ms` late. `ms` must be a bucket bound of that histogram. */
async function lateTicks(cluster: Cluster, at: number, ms: number): Promise<number> {
  const metrics = await cluster.metrics(at);
  const upTo = (bound: string): number =>
    Number(metrics.split(`raft_tick_delay_seconds_bucket{le="${bound}"} `)[1]?.split('\n', 1));
  return upTo('+Inf') - upTo(`${ms / 1000}`);
}

/**
 * Runs test steps, and asserts that member 0 stays the leader. An election is tolerated only if the host was so busy
 * that the leader or the network emulator stalled for about half an election timeout. In that case, a failure of the
 * steps is reported as inconclusive.
 *
 * @param link the network link between the leader and its majority
 */
export async function withStableLeader(
  t: TestContext,
  cluster: Cluster,
  { roundTripMs = 0 }: Link,
  steps: () => Promise<void>,
): Promise<void> {
  const stallMs = roundTripMs < 512 ? 64 : 512;
  const termOfLeader = async (): Promise<number> => (await cluster.status(0)).raftTerm;
  const [term, late] = [await termOfLeader(), await lateTicks(cluster, 0, stallMs)];
  await cluster.network.takeLateMs();
  const failure = await steps().catch((error: Error) => error);
  if ((await termOfLeader()) !== term) {
    const hasStalled =
      (await lateTicks(cluster, 0, stallMs)) > late ||
      (await cluster.network.takeLateMs()) > stallMs;
    assert.ok(
      hasStalled,
      `unexpected election, although the host did not stall:\n${cluster.logOf(0)}`,
    );
    const outcome = failure === undefined ? 'the steps passed' : `inconclusive: ${failure.message}`;
    return t.diagnostic(`the host stalled, which caused an election; ${outcome}`);
  }
  if (failure !== undefined) throw failure;
}

/** Health checks of a node for probes: whether it is alive, and whether it is ready. */

import type { RaftStatus } from '../../raft/index.ts';
import type { HealthCheck, HealthChecks, HealthResult } from '../metrics/health.ts';

/** A node that lags by more than this many entries is not ready. */
const maxLagEntries = 1_000;

const replayingReason =
  'the node has not yet applied all entries that were committed before it started';

const stalledReason = 'the node cannot reach the leader, or receives no entries from it';

/**
 * Builds a node's health checks. Liveness fails if the node has halted, because only a restart can fix that. Readiness
 * also fails if the node is not a member, knows no leader, cannot follow it, or lags behind.
 *
 * @param readStatus returns the node's status, or undefined before it has started
 * @param hasCaughtUp see `Replica.hasCaughtUp`
 * @param isStalled see `Replica.isStalled`
 */
export function nodeHealth(
  readStatus: () => RaftStatus | undefined,
  hasCaughtUp: () => boolean,
  isStalled: () => boolean,
): HealthChecks {
  const statusCheck = (
    name: string,
    findProblem: (status: RaftStatus) => string | null,
  ): HealthCheck => ({
    name,
    check: () => resultOf(readStatus(), findProblem),
  });
  return {
    livez: [
      {
        name: 'running',
        // A node that is still starting counts as live, so that it is not restarted while it loads a large log.
        check: () =>
          readStatus() === undefined ? { ok: true } : resultOf(readStatus(), whyStopped),
      },
    ],
    readyz: [
      statusCheck('running', whyStopped),
      statusCheck('member', whyNotMember),
      statusCheck('leader', ({ leader }) => {
        if (leader === null) return 'no leader is known';
        return isStalled() ? stalledReason : null;
      }),
      statusCheck(
        'caught-up',
        (status) => whyBehind(status) ?? (hasCaughtUp() ? null : replayingReason),
      ),
    ],
  };
}

function resultOf(
  status: RaftStatus | undefined,
  findProblem: (status: RaftStatus) => string | null,
): HealthResult {
  const reason = status === undefined ? 'the node has not started yet' : findProblem(status);
  return reason === null ? { ok: true } : { ok: false, reason };
}

function whyStopped({ haltReason }: RaftStatus): string | null {
  return haltReason === null ? null : `the node has stopped: ${haltReason.split('\n')[0]}`;
}

function whyNotMember({ id, membership }: RaftStatus): string | null {
  const { voters, outgoing, learners } = membership;
  if ([...voters, ...outgoing, ...learners].includes(id)) return null;
  return `${id} is not a member of the cluster (voters: ${voters.join(', ')})`;
}

/**
 * Explains why the applied index lags too far behind the highest known commit index, or returns null if it does not.
 */
function whyBehind(status: RaftStatus): string | null {
  const { role, leader, appliedIndex, commitIndex, leaderCommit } = status;
  if (role === 'follower' && leader !== null && leaderCommit === 0) {
    return `the commit index has not been received from ${leader} yet`;
  }
  const behind = Math.max(commitIndex, leaderCommit) - appliedIndex;
  return behind <= maxLagEntries ? null : `${behind} committed entries are not applied yet`;
}

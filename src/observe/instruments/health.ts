/** Health checks of a node for probes: whether it is alive, and whether it is ready. */

import type { RaftStatus } from '../../raft/index.ts';
import type { HealthCheck, HealthChecks, HealthResult } from '../metrics/health.ts';

/** A node that lags by more than this many entries is not ready. */
const maxLagEntries = 1_000;

const replaying = 'the node has not yet applied all entries that were committed before it started';

/**
 * A stopped node is not alive, because only a restart helps. A node that cannot answer, or is
 * behind, is not ready.
 *
 * @param readStatus returns the node's status, or undefined before it has started
 * @param hasCaughtUp see `Replica.hasCaughtUp`
 */
export function nodeHealth(
  readStatus: () => RaftStatus | undefined,
  hasCaughtUp: () => boolean,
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
        // Loading a large store takes some time, and is no reason for a restart.
        check: () =>
          readStatus() === undefined ? { ok: true } : resultOf(readStatus(), whyStopped),
      },
    ],
    readyz: [
      statusCheck('running', whyStopped),
      statusCheck('member', whyNotMember),
      statusCheck('leader', ({ leader }) => (leader === null ? 'no leader is known' : null)),
      statusCheck('caught-up', (status) => whyBehind(status) ?? (hasCaughtUp() ? null : replaying)),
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
  return `${id} is not a member of the cluster of ${voters.join(', ')}`;
}

/** Compares the node with the highest known commit index, its own or the leader's. */
function whyBehind(status: RaftStatus): string | null {
  const { role, leader, appliedIndex, commitIndex, leaderCommit } = status;
  if (role === 'follower' && leader !== null && leaderCommit === 0) {
    return `the commit index has not been received from ${leader} yet`;
  }
  const behind = Math.max(commitIndex, leaderCommit) - appliedIndex;
  return behind <= maxLagEntries ? null : `${behind} committed entries are not applied yet`;
}

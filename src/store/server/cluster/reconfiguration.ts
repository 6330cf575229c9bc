/**
 * Rejects membership changes that would leave no working majority. The rules and errors are those of etcd's
 * --strict-reconfig-check.
 */

import { majority } from '../../../raft/index.ts';
import { apiError } from '../../api/errors.ts';

/** A voter, as seen by the member that received the request. */
export interface Voter {
  readonly node: string;
  readonly hasStarted: boolean;
  /** How long the voter has been connected, in milliseconds; null if it is disconnected. */
  readonly connectedMs: number | null;
}

/** A voter is healthy after it has been connected for this long, in milliseconds. */
const healthyAfterMs = 5000;

const countStarted = (voters: readonly Voter[]): number =>
  voters.filter((it) => it.hasStarted).length;

const countHealthy = (voters: readonly Voter[]): number =>
  voters.filter(({ connectedMs }) => (connectedMs ?? 0) >= healthyAfterMs).length;

/** @throws GrpcError when the current voters would not be a majority after one more is added */
export function checkAddition(voters: readonly Voter[], isLearner: boolean): void {
  // Skip the check for a single-member cluster, which could otherwise never grow.
  if (voters.length === 1) return;
  const quorum = majority(voters.length + 1);
  if (!isLearner && countStarted(voters) < quorum) throw apiError('notEnoughStarted');
  if (countHealthy(voters) < quorum) throw apiError('unhealthy');
}

/** @throws GrpcError when the other voters would have no majority */
export function checkRemoval(voters: readonly Voter[], node: string): void {
  const leaving = voters.find((voter) => voter.node === node);
  if (leaving === undefined) return;
  const others = voters.filter((voter) => voter !== leaving);
  const quorum = majority(others.length);
  if (countStarted(others) < quorum) throw apiError('notEnoughStarted');
  // Removing a disconnected voter is allowed, because the current majority does not depend on it.
  if (leaving.connectedMs !== null && countHealthy(others) < quorum) throw apiError('unhealthy');
}

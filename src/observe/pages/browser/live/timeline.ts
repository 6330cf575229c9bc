/** The roles and terms that this node knows of, including the time before the page was opened. */

import { formatDuration, formatTime, reasonLabels, roleLabels } from '../../format.ts';
import type { LiveRoleChange } from '../../live-status.ts';
import type { NodeLane, RoleSpan } from '../../timeline.ts';
import type { UnresponsivePeriod } from './status-history.ts';

/**
 * Returns this node's lane, and a lane for each other node that it has followed.
 *
 * @param silences the periods in which the node did not respond
 */
export function lanesOf(
  node: string,
  changes: readonly LiveRoleChange[],
  silences: readonly UnresponsivePeriod[],
  nowMs: number,
): NodeLane[] {
  const roles = changes.map(
    (change, position): RoleSpan => ({
      fromMs: change.atMs,
      toMs: endOf(change, changes[position + 1], silences) ?? nowMs,
      role: roleLabels[change.role],
      term: change.term,
      leader: change.leader,
      reason: reasonLabels[change.reason],
    }),
  );
  const conditions = silences.map(({ fromMs, toMs }) => ({
    fromMs,
    toMs: toMs ?? nowMs,
    condition: 'unreachable' as const,
    text: `no answer for ${formatDuration((toMs ?? nowMs) - fromMs)}, starting at ${formatTime(fromMs)}`,
  }));
  const leaders = new Set(roles.flatMap(({ leader }) => leader ?? []));
  leaders.delete(node);
  const others = [...leaders].sort().map((leader) => ({
    node: leader,
    roles: roles
      .filter((span) => span.leader === leader)
      .map((span) => ({ ...span, role: 'leader', reason: `as ${node} saw it` })),
    conditions: [],
  }));
  return [{ node, roles, conditions }, ...others];
}

/** The end time of a role: the next role change or, if the node restarted, the time it stopped responding. */
function endOf(
  { atMs }: LiveRoleChange,
  next: LiveRoleChange | undefined,
  silences: readonly UnresponsivePeriod[],
): number | undefined {
  if (next?.reason !== 'started') return next?.atMs;
  const last = silences.find(({ fromMs }) => fromMs >= atMs && fromMs <= next.atMs);
  return last?.fromMs ?? next.atMs;
}

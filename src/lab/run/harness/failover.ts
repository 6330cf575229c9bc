/** Reads the leaders of a run from the nodes' traces, and describes the result of `--isolate-leader`. */

import {
  mergeTraces,
  readLocatedTrace,
  TraceError,
  tracesAt,
} from '../../../observe/trace/index.ts';
import { type Leader, successorOf } from '../../model/faults/leader-isolation.ts';
import { leadershipPeriods, RoleSpans } from '../../show/pages/report/lanes.ts';
import { lanesOf } from '../../show/runs/from-history.ts';
import type { TracedCluster } from '../../show/runs/traced-cluster.ts';

/** A leader, and the time of its election or isolation. */
export interface TimedLeader extends Leader {
  readonly fromMs: number;
}

/**
 * Returns the leaders in the order of their elections, or null if the traces have no roles or are unreadable.
 *
 * @param directory a finished run's directory, or the directory of node traces that are still being written. Times are
 * relative to the start of the load only for a finished run.
 */
export function readLeaders(directory: string): readonly TimedLeader[] | null {
  const spans = new RoleSpans();
  try {
    const { events } = mergeTraces(tracesAt(directory).map(readLocatedTrace));
    for (const { event } of events) spans.record(event);
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    return null;
  }
  const roles = spans.finish(Number.POSITIVE_INFINITY);
  return roles.size === 0
    ? null
    : leadershipPeriods(Array.from(roles, ([node, roles]) => ({ node, roles })));
}

/** Infers the run's leaders from the nodes' messages. Returns null unless the nodes use a known wire format. */
export function inferLeaders(traced: TracedCluster): readonly TimedLeader[] | null {
  return traced.hasStates
    ? leadershipPeriods(lanesOf(traced.history, new Map(), Number.POSITIVE_INFINITY))
    : null;
}

/**
 * Returns the summary line for `--isolate-leader`: which leader was isolated, and which node replaced it.
 *
 * @param hasPendingFaults whether the faults of `--nemesis` were still waiting for the isolation when the run ended
 */
export function describeFailover(
  isolated: TimedLeader | null,
  leaders: readonly TimedLeader[] | null,
  hasPendingFaults = false,
): string {
  const text = describeIsolation(isolated, leaders);
  return hasPendingFaults ? `${text}. The faults of --nemesis had not begun` : text;
}

function describeIsolation(
  isolated: TimedLeader | null,
  leaders: readonly TimedLeader[] | null,
): string {
  if (leaders === null) {
    return 'no failover observed: --isolate-leader needs a known message format, or a readable trace of roles from the node program; see docs/testing/harness.md';
  }
  if (isolated === null) return 'no failover observed: no leader was known in time to isolate it';
  const at = ({ fromMs }: TimedLeader): string => `at ${(fromMs / 1000).toFixed(2)} s`;
  const isolation = `${isolated.node}, the leader of term ${isolated.term}, was isolated ${at(isolated)}`;
  const successor = successorOf(isolated, leaders);
  return successor === undefined
    ? `no failover observed: ${isolation}; no other node took over before the run ended`
    : `failover: ${isolation}; ${successor.node} took over in term ${successor.term} ${at(successor)}`;
}

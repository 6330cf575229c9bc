/** Reconstructs the nodes' roles, logs and links over the course of a finished run. */

import {
  type ClusterHistory,
  clusterHistory,
  downsample,
} from '../../../observe/pages/cluster/history.ts';
import { withRelaying } from '../../../observe/pages/cluster/relaying.ts';
import { faultPeriodsIn } from '../../model/history/fault-periods.ts';
import { withRecordedCuts } from './link-traffic.ts';
import type { RunRecord } from './run-record.ts';

/**
 * Builds the cluster history from the nodes' metric samples or, without samples, infers it from their messages. Returns
 * undefined if the run recorded neither.
 */
export function clusterOfRun(run: RunRecord): ClusterHistory | undefined {
  const { samples, durationMs, traced } = run;
  const { byNode, zeroMs = null } = samples ?? {};
  if (byNode !== undefined && byNode.size > 0 && zeroMs !== null) {
    const history = clusterHistory(byNode, Math.round(zeroMs), { fromMs: 0, toMs: durationMs });
    const violations = traced?.invariants?.violations ?? [];
    const story = [...history.story, ...(traced?.userNarration ?? []), ...violations];
    return withRelaying(withExactLinks({ ...history, story }, run));
  }
  const history = traced?.history;
  return history && withExactLinks({ ...history, states: downsample(history.states) }, run);
}

function withExactLinks(history: ClusterHistory, { events, nodes }: RunRecord): ClusterHistory {
  // An aborted run may have no record of its faults.
  if (events.every(({ process }) => process !== 'nemesis')) return history;
  return {
    ...history,
    links: withRecordedCuts(history.nodes, history.links, faultPeriodsIn(events, nodes)),
  };
}

/** Shows the cluster at a chosen moment of a finished run. */

import { MomentView } from '../../../../../observe/pages/browser/cluster/moment-view.ts';
import { withFaults } from '../../../../../observe/pages/cluster/events.ts';
import type { ClusterHistory } from '../../../../../observe/pages/cluster/history.ts';
import { clusterAt } from '../../../../../observe/pages/cluster/moment.ts';
import type { ReportData } from '../../report/data.ts';

/**
 * Returns a function that shows the cluster at a given time. Given null, that function shows the first safety
 * violation, or else a time at which the nodes' logs are likely to differ.
 */
export function clusterViewer(
  history: ClusterHistory,
  { lanes, faults, durationMs }: Pick<ReportData, 'lanes' | 'faults' | 'durationMs'>,
  onChosen: (atMs: number) => void,
  guideUrl = 'guide.html',
): (atMs: number | null) => void {
  const view = new MomentView(onChosen, () => null);
  const events = withFaults(history.story, faults, durationMs);
  const range = { fromMs: 0, toMs: durationMs };
  // To show diverging logs by default, find the last fault before a leader first overwrote conflicting entries.
  const repairMs = events.find(({ lesson }) => lesson === 'log repair')?.atMs ?? durationMs;
  const { fromMs, toMs } = faults.findLast((fault) => fault.fromMs < repairMs) ?? range;
  const violationMs = events.find(({ evidence }) => evidence !== undefined)?.atMs;
  return (chosenMs) => {
    const atMs = chosenMs ?? violationMs ?? (fromMs + toMs) / 2;
    view.show({
      atMs,
      range,
      events,
      guideUrl,
      note: history.note,
      nodes: clusterAt(history, lanes, atMs),
    });
  };
}

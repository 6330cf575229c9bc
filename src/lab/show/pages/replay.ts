/** The data needed to embed the cluster view (roles, links and logs) in a page other than a run's report. */

import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import type { ReportData } from './report/data.ts';

export interface Replay extends Pick<ReportData, 'lanes' | 'faults' | 'durationMs'> {
  readonly history: ClusterHistory;
}

/** The input of browser/replay.ts. */
export interface ReplayData extends Replay {
  /** The HTML of the guide. */
  readonly guide: string;
}

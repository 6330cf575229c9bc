/** The cluster view as a section of another page, for a run that has no report. */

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

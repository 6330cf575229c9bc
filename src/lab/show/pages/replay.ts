/** The data of the page of a failed course stage. */

import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import type { DiagramData } from './diagram/format.ts';
import type { ReportData } from './report/data.ts';

/** A run, as the cluster view (roles, links and logs) needs it. */
export interface Replay extends Pick<ReportData, 'lanes' | 'faults' | 'durationMs'> {
  readonly history: ClusterHistory;
}

/** The input of browser/failure.ts. */
export interface FailureData {
  readonly diagram: DiagramData;
  /** The run and the HTML of the guide; null unless a whole cluster ran. */
  readonly replay: (Replay & { readonly guide: string }) | null;
}

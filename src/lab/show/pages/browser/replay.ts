/** The browser script that replays a failed course stage in the cluster view, starting at the time of the failure. */

import { guideUrlOf } from '../../../../observe/pages/browser/cluster/moment-view.ts';
import { readData } from '../../../../observe/pages/browser/parts/data.ts';
import { showTips } from '../../../../observe/pages/browser/parts/tip.ts';
import type { ReplayData } from '../replay.ts';
import { clusterViewer } from './report/cluster.ts';

const data = readData<ReplayData>();
const show = clusterViewer(data.history, data, choose, guideUrlOf(data.guide));
let chosenMs: number | null = null;

function choose(atMs: number): void {
  chosenMs = atMs;
  show(atMs);
}

addEventListener('resize', () => show(chosenMs));
showTips();
show(chosenMs);

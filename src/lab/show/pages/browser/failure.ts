/** The browser script of a failed course stage: the diagram of its steps, and the cluster view. Both open at the failure. */

import { guideUrlOf } from '../../../../observe/pages/browser/cluster/moment-view.ts';
import { element, readData } from '../../../../observe/pages/browser/parts/data.ts';
import { showTips } from '../../../../observe/pages/browser/parts/tip.ts';
import type { FailureData } from '../replay.ts';
import { Canvases } from './diagram/canvases.ts';
import { kindKeys } from './diagram/controls.ts';
import { readableStepPx } from './diagram/draw-steps.ts';
import { type Hit, hitAt } from './diagram/hit.ts';
import { listenToInput } from './diagram/input.ts';
import { describeSpan } from './diagram/labels.ts';
import { Model } from './diagram/model.ts';
import { msAt, type Selection, startTimeOf } from './diagram/scene.ts';
import { clusterViewer } from './report/cluster.ts';

const { diagram, replay } = readData<FailureData>();
const canvases = new Canvases(new Model(diagram));
const { scene } = canvases;
const { model, view } = scene;
/** The table's rows, one for each step. Steps are counted from 0 here. */
const rows = [...element<HTMLTableSectionElement>('#events').rows];

const selectionOf = (step: number): Selection => ({ kind: 'moment', atMs: step, node: null });

function stepOf(selection: Selection | null): number {
  return selection === null ? -1 : Math.floor(startTimeOf(selection, scene) ?? -1);
}

function describeStep(step: number): string {
  const [number, time, route, text] = Array.from(rows[step]?.cells ?? [], (it) => it.textContent);
  return number === undefined ? '' : `Step ${number}, at ${time}: ${route} ${text}`;
}

function select(selection: Selection | null): void {
  const step = stepOf(selection);
  scene.selection = selection;
  for (const [at, row] of rows.entries()) row.ariaCurrent = at === step ? 'step' : null;
  element('#seen').textContent = describeStep(step);
  canvases.scheduleDraw();
}

function show(selection: Selection): void {
  select(selection);
  const step = stepOf(selection);
  if (step < view.fromMs || step + 1 > view.toMs) view.centre(step + 0.5);
}

/** An arrow stands for the step that sent it, and any other point for the step of its column. */
function stepAt(x: number, y: number): Hit | null {
  const found = hitAt(scene, x, y)?.selection;
  const selection = found?.kind === 'message' ? found : selectionOf(Math.floor(msAt(scene, x)));
  const text = describeStep(stepOf(selection));
  if (text === '' || x < scene.layout.left) return null;
  if (found?.kind !== 'span') return { selection, text };
  return {
    selection,
    text: `${model.nameOf(found.span.node)}: ${describeSpan(found.span)}\n${text}`,
  };
}

listenToInput(canvases, {
  select,
  show,
  hitAt: stepAt,
  step: (by) => {
    const step = by === 'first' ? 0 : stepOf(scene.selection) + by;
    show(selectionOf(Math.max(0, Math.min(rows.length - 1, step))));
  },
});
for (const [step, row] of rows.entries()) {
  row.querySelector('button')?.addEventListener('click', () => {
    show(selectionOf(step));
    canvases.canvas.scrollIntoView({ block: 'nearest' });
  });
}
element('.pictures .legend').prepend(...kindKeys(model));
select(selectionOf(rows.length - 1));
const shownSteps = Math.floor((scene.layout.width - scene.layout.left) / readableStepPx);
view.set(model.endMs - Math.max(1, shownSteps), model.endMs + 0.1);
canvases.overview.canvas.hidden = shownSteps >= rows.length;
// Exposes the drawing's state to the browser's console and to tests.
Object.assign(globalThis, { diagram: { canvases } });

if (replay !== null) {
  let chosenMs: number | null = null;
  const choose = (atMs: number): void => {
    chosenMs = atMs;
    showCluster(atMs);
  };
  const showCluster = clusterViewer(replay.history, replay, choose, guideUrlOf(replay.guide));
  addEventListener('resize', () => showCluster(chosenMs));
  showTips();
  showCluster(chosenMs);
}

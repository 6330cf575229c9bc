/** Draws single events on the lanes: elections won, crashes, snapshots, and log positions. */

import { firstAbove } from '../../../../model/collections.ts';
import { noNode } from '../../diagram/format.ts';
import type { PixelRange } from './draw-lanes.ts';
import { type Scene, startTimeOf, xOf } from './scene.ts';

/** Commit index changes and snapshots are marked only while the view contains at most this many events. */
const maxMarkedEvents = 160;

/**
 * Draws markers for elections won, commit index changes and point events such as crashes.
 *
 * @param names the pixel ranges of each lane's labels, which other text must not cover
 */
export function drawMarks(
  context: CanvasRenderingContext2D,
  scene: Scene,
  names: readonly (readonly PixelRange[])[],
): void {
  const { model, layout, palette, view } = scene;
  context.font = '600 11px system-ui, sans-serif';
  context.textBaseline = 'alphabetic';
  context.textAlign = 'left';
  model.spans.forEach((spans, node) => {
    const lane = layout.lanes[node];
    let freeFrom = Number.NEGATIVE_INFINITY;
    const begin = firstAbove(spans.length, (at) => (spans[at]?.fromMs ?? 0) >= view.fromMs);
    for (let at = begin; at < spans.length; at++) {
      const { role = '', term = 0, fromMs = 0, reason = null } = spans[at] ?? {};
      if (fromMs > view.toMs) break;
      if (role !== 'leader') continue;
      const x = xOf(scene, fromMs);
      if (lane === undefined || x < freeFrom || reason === null) continue;
      context.fillStyle = palette.of('--leader');
      context.beginPath();
      context.moveTo(x, lane.top);
      context.lineTo(x, lane.top - 13);
      context.lineTo(x + 9, lane.top - 9.5);
      context.lineTo(x + 1.5, lane.top - 6);
      context.lineTo(x + 1.5, lane.top);
      context.fill();
      const text = `t${term}`;
      const widthPx = context.measureText(text).width;
      const isAtEdge = x + 11 + widthPx > layout.width;
      if (!isAtEdge) drawOutlinedText(context, scene, text, x + 11, lane.top - 4);
      else if (x - widthPx - 3 > freeFrom)
        drawOutlinedText(context, scene, text, x - widthPx - 3, lane.top - 4);
      freeFrom = x + 14 + widthPx;
    }
    drawCommitMarks(context, scene, node, names[node] ?? []);
  });
  drawPointEvents(context, scene);
}

/** Draws point events. Snapshots are skipped when marks are dense, because some clusters take one every few entries. */
function drawPointEvents(context: CanvasRenderingContext2D, scene: Scene): void {
  const { model, view } = scene;
  const { marks } = model;
  const begin = firstAbove(marks.length, (at) => (marks[at]?.atMs ?? 0) >= view.fromMs);
  const end = firstAbove(marks.length, (at) => (marks[at]?.atMs ?? 0) > view.toMs);
  const hasSnapshots = end - begin < maxMarkedEvents;
  const lastX = new Map<number, number>();
  for (let at = begin; at < end; at++) {
    const mark = marks[at];
    if (mark === undefined || mark.kind === 'start') continue;
    if (mark.kind === 'snapshot' && !hasSnapshots) continue;
    // Skip a mark that would overlap the previous one.
    const x = xOf(scene, mark.atMs);
    if (x - (lastX.get(mark.node) ?? Number.NEGATIVE_INFINITY) < 2) continue;
    lastX.set(mark.node, x);
    drawMark(context, scene, x, mark.node, mark.kind);
  }
}

function drawMark(
  context: CanvasRenderingContext2D,
  scene: Scene,
  x: number,
  node: number,
  kind: string,
): void {
  const { layout, palette } = scene;
  const lane = layout.lanes[node];
  context.strokeStyle = palette.of(kind === 'snapshot' ? '--m-snapshot' : '--down');
  context.fillStyle = context.strokeStyle;
  if (kind === 'broken' || lane === undefined) {
    context.lineWidth = 2;
    context.beginPath();
    context.moveTo(x, layout.axisBottom);
    context.lineTo(x, layout.height);
    context.stroke();
    if (node === noNode || lane === undefined) return;
  }
  const middle = (lane.top + lane.bandBottom) / 2;
  if (kind === 'snapshot') {
    context.fillRect(x - 3, lane.bandBottom - 6, 6, 6);
    return;
  }
  context.lineWidth = 2.4;
  context.beginPath();
  context.moveTo(x - 5, middle - 6);
  context.lineTo(x + 5, middle + 6);
  context.moveTo(x - 5, middle + 6);
  context.lineTo(x + 5, middle - 6);
  context.stroke();
}

/** Marks each advance of the commit index with its new value. */
function drawCommitMarks(
  context: CanvasRenderingContext2D,
  scene: Scene,
  node: number,
  names: readonly PixelRange[],
): void {
  const { model, layout, palette, view } = scene;
  const lane = layout.lanes[node];
  const progress = model.progress[node];
  if (lane === undefined || progress === undefined) return;
  const { atMs, commitIndex } = progress;
  const begin = firstAbove(atMs.length, (at) => (atMs[at] ?? 0) >= view.fromMs);
  const end = firstAbove(atMs.length, (at) => (atMs[at] ?? 0) > view.toMs);
  if (end - begin > maxMarkedEvents) return;
  context.fillStyle = palette.of('--accent');
  context.font = '10px system-ui, sans-serif';
  let freeFrom = Number.NEGATIVE_INFINITY;
  for (let at = Math.max(1, begin); at < end; at++) {
    const commit = commitIndex[at] ?? 0;
    if (commit <= (commitIndex[at - 1] ?? 0)) continue;
    const x = xOf(scene, atMs[at] ?? 0);
    context.fillStyle = palette.of('--accent');
    context.beginPath();
    context.moveTo(x - 3.5, lane.bandBottom - 5);
    context.lineTo(x + 3.5, lane.bandBottom - 5);
    context.lineTo(x, lane.bandBottom);
    context.fill();
    const text = `c${commit}`;
    const endX = x + 7 + context.measureText(text).width;
    if (x < freeFrom || names.some((name) => name.x < endX && name.endX > x)) continue;
    drawOutlinedText(context, scene, text, x + 5, lane.bandBottom - 2);
    freeFrom = endX + 2;
  }
}

export function drawOutlinedText(
  context: CanvasRenderingContext2D,
  { palette }: Scene,
  text: string,
  x: number,
  y: number,
): void {
  context.strokeStyle = palette.of('--paper');
  context.lineWidth = 3;
  context.lineJoin = 'round';
  context.strokeText(text, x, y);
  context.fillText(text, x, y);
}

/** Marks when each node appended, persisted, committed and applied a log entry. */
export function drawIndex(context: CanvasRenderingContext2D, scene: Scene, index: number): void {
  const { layout, palette } = scene;
  const moments = entryMilestonesOf(scene, index);
  context.font = '600 10px system-ui, sans-serif';
  context.textAlign = 'left';
  moments.forEach((milestones, node) => {
    const lane = layout.lanes[node];
    if (lane === undefined) return;
    milestones.forEach(({ atMs, name }, row) => {
      if (atMs === null) return;
      const x = xOf(scene, atMs);
      if (x < layout.left || x > layout.width) return;
      context.fillStyle = palette.of('--missed');
      context.fillRect(x - 1, lane.top - 4, 2.5, lane.bandBottom - lane.top + 8);
      drawOutlinedText(context, scene, name, x + 4, lane.top - 6 - (row % 2) * 11);
    });
  });
}

/** Draws a vertical line at the start time of the selected item, unless the item has its own highlighting. */
export function drawMoment(context: CanvasRenderingContext2D, scene: Scene): void {
  const { selection, layout, palette } = scene;
  if (selection === null || !['span', 'mark', 'fault', 'moment'].includes(selection.kind)) return;
  const atMs = startTimeOf(selection, scene) ?? 0;
  const x = Math.round(xOf(scene, atMs)) + 0.5;
  context.strokeStyle = palette.of('--accent');
  context.lineWidth = 1.5;
  context.setLineDash([4, 3]);
  context.beginPath();
  context.moveTo(x, layout.axisBottom);
  context.lineTo(x, layout.height);
  context.stroke();
  context.setLineDash([]);
}

export interface EntryMilestone {
  readonly name: 'appended' | 'durable' | 'committed' | 'applied';
  readonly atMs: number | null;
}

export function entryMilestonesOf(
  { model }: Pick<Scene, 'model'>,
  index: number,
): readonly (readonly EntryMilestone[])[] {
  return model.progress.map(({ atMs, lastIndex, durableIndex, commitIndex, appliedIndex }) => {
    const first = (marks: Float64Array): number | null => {
      const at = marks.findIndex((mark) => mark >= index);
      return at < 0 ? null : (atMs[at] ?? null);
    };
    return [
      { name: 'appended', atMs: first(lastIndex) },
      { name: 'durable', atMs: first(durableIndex) },
      { name: 'committed', atMs: first(commitIndex) },
      { name: 'applied', atMs: first(appliedIndex) },
    ];
  });
}

/** Shades the causal past and future of the selection: see causes.ts. */
export function drawCone(context: CanvasRenderingContext2D, scene: Scene): void {
  const { related, layout, palette, isConeShown } = scene;
  const cone = related?.cone;
  if (cone === undefined || cone === null || !isConeShown) return;
  const { left, width, gap } = layout;
  context.globalAlpha = 0.1;
  layout.lanes.forEach(({ top, bottom }, node) => {
    const heightPx = bottom - top + gap;
    const past = Math.min(width, xOf(scene, cone.pastMs[node] ?? 0));
    context.fillStyle = palette.of('--learner');
    if (past > left) context.fillRect(left, top - gap / 2, past - left, heightPx);
    const future = Math.max(left, xOf(scene, cone.futureMs[node] ?? 0));
    context.fillStyle = palette.of('--accent');
    if (future < width) context.fillRect(future, top - gap / 2, width - future, heightPx);
  });
  context.globalAlpha = 1;
}

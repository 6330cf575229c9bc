/** Draws the time axis, faults, and a lane for each node with its role, operations and log. */

import {
  bandLabels,
  bandStyleOf,
  widestFitting,
} from '../../../../../observe/pages/browser/plots/role-band.ts';
import { firstAbove } from '../../../../model/collections.ts';
import { noTerm } from '../../diagram/format.ts';
import { drawOperations } from './draw-operations.ts';
import { hatch } from './hatch.ts';
import { describeRole } from './labels.ts';
import { bandHeight, faultRowHeight, type Lane } from './layout.ts';
import type { Span } from './model.ts';
import { type Scene, xOf } from './scene.ts';
import { ticks } from './times.ts';

const font = '11px system-ui, sans-serif';
const boldFont = '600 11px system-ui, sans-serif';

export function drawAxis(context: CanvasRenderingContext2D, scene: Scene): void {
  const { layout, view, palette } = scene;
  const { width, left, axisBottom, height } = layout;
  const minStepMs = (view.spanMs / (width - left)) * (width < 600 ? 70 : 90);
  const { stepMs, label } = ticks(view.fromMs, view.toMs, minStepMs);
  context.font = font;
  context.textAlign = 'center';
  context.textBaseline = 'middle';
  context.strokeStyle = palette.of('--line');
  context.lineWidth = 1;
  context.beginPath();
  for (let at = Math.ceil(view.fromMs / stepMs); at * stepMs <= view.toMs; at++) {
    const x = Math.round(xOf(scene, at * stepMs)) + 0.5;
    context.moveTo(x, axisBottom - 4);
    context.lineTo(x, height);
    context.fillStyle = palette.of('--soft');
    const text = label(at * stepMs);
    const half = context.measureText(text).width / 2;
    context.fillText(text, Math.min(Math.max(x, left + half), width - half - 2), 10);
  }
  context.moveTo(left, axisBottom + 0.5);
  context.lineTo(width, axisBottom + 0.5);
  context.stroke();
}

export function drawFaults(context: CanvasRenderingContext2D, scene: Scene): void {
  const { layout, model, palette, faultRows } = scene;
  const { left, width, axisBottom, height } = layout;
  context.font = font;
  context.textAlign = 'left';
  context.textBaseline = 'middle';
  const lastX = new Float64Array(8).fill(Number.NEGATIVE_INFINITY);
  model.faults.forEach((fault, at) => {
    const begin = xOf(scene, fault.fromMs);
    const end = xOf(scene, fault.toMs);
    const row = faultRows[at] ?? 0;
    if (begin > width || end < left || end - (lastX[row] ?? 0) < 0.7) return;
    lastX[row] = end;
    const x = Math.max(left, begin);
    const widthPx = Math.min(width, end) - x;
    const y = axisBottom + 2 + row * faultRowHeight;
    const colour = palette.fault(fault.kind);
    context.fillStyle = colour;
    if (fault.toMs > fault.fromMs) {
      // Shade all lanes during a partition. Faults that affect a single node are shown in that node's lane instead.
      if (fault.kind === 'partition') {
        context.globalAlpha = 0.13;
        context.fillRect(x, axisBottom, widthPx, height - axisBottom);
      }
      // Draw the fault's bar translucent to keep its label readable, and underline the bar in the full colour.
      context.globalAlpha = 0.35;
      context.fillRect(x, y, Math.max(2, widthPx), faultRowHeight - 3);
      context.globalAlpha = 1;
      context.fillRect(x, y + faultRowHeight - 5, Math.max(2, widthPx), 2);
    } else {
      context.globalAlpha = 0.9;
      context.fillRect(begin - 1, y, 3, faultRowHeight - 3);
    }
    context.globalAlpha = 1;
    const isMoment = fault.toMs === fault.fromMs;
    const maxWidth = (isMoment ? widthUntilNextFault(scene, at) : widthPx) - 8;
    const text = truncateToWidth(context, describeFault(fault), maxWidth);
    context.fillStyle = palette.of('--ink');
    context.fillText(text, x + 4, y + faultRowHeight / 2 - 1);
  });
}

export function describeFault({
  kind,
  text,
}: {
  readonly kind: string;
  readonly text: string;
}): string {
  return text.startsWith(kind) || text === '' ? text || kind : `${kind}: ${text}`;
}

/** The width available for an instantaneous fault's label, up to the next fault in its row. */
function widthUntilNextFault(scene: Scene, at: number): number {
  const { faults } = scene.model;
  const row = scene.faultRows[at];
  const x = xOf(scene, faults[at]?.fromMs ?? 0);
  for (let next = at + 1; next < faults.length; next++) {
    if (scene.faultRows[next] === row) return xOf(scene, faults[next]?.fromMs ?? 0) - x;
  }
  return scene.layout.width - x;
}

/** Truncates a label to the available width. Returns an empty string if too little would remain. */
export function truncateToWidth(
  context: CanvasRenderingContext2D,
  text: string,
  maxWidth: number,
): string {
  if (maxWidth < 14) return '';
  if (context.measureText(text).width <= maxWidth) return text;
  let length = text.length;
  while (length > 0 && context.measureText(`${text.slice(0, length)}…`).width > maxWidth) length--;
  return length < 3 ? '' : `${text.slice(0, length)}…`;
}

/** A horizontal range of a lane, in pixels. */
export interface PixelRange {
  readonly x: number;
  readonly endX: number;
}

/** Draws the lanes, and returns the pixel ranges of each lane's labels. */
export function drawLanes(
  context: CanvasRenderingContext2D,
  scene: Scene,
): readonly (readonly PixelRange[])[] {
  const { layout, palette } = scene;
  const { left, width } = layout;
  context.textBaseline = 'middle';
  return layout.lanes.map((lane, node) => {
    context.fillStyle = palette.of('--panel');
    context.fillRect(left, lane.top, width - left, lane.bandBottom - lane.top);
    const spans = visibleSpans(scene, node);
    for (const span of spans) drawSpan(context, scene, lane, span);
    const pauses = drawPauses(context, scene, lane, node);
    const names = spans.flatMap((span) => drawSpanName(context, scene, lane, span, pauses) ?? []);
    drawOperations(context, scene, node);
    return names;
  });
}

/** The node's role spans in the visible time range, reduced to at most one span per role and pixel. */
function visibleSpans(scene: Scene, node: number): readonly Span[] {
  const { model, view } = scene;
  const spans = model.spans[node] ?? [];
  const begin = firstAbove(spans.length, (at) => (spans[at]?.toMs ?? 0) >= view.fromMs);
  const visible: Span[] = [];
  const lastX = new Map<string, number>();
  for (let at = begin; at < spans.length; at++) {
    const span = spans[at];
    if (span === undefined || span.fromMs > view.toMs) break;
    const end = xOf(scene, span.toMs);
    if (end - (lastX.get(span.role) ?? Number.NEGATIVE_INFINITY) < 1) continue;
    visible.push(span);
    lastX.set(span.role, end);
  }
  return visible;
}

function drawSpan(context: CanvasRenderingContext2D, scene: Scene, lane: Lane, span: Span): void {
  const { layout, palette } = scene;
  const begin = xOf(scene, span.fromMs);
  const x = Math.max(layout.left, begin);
  const end = Math.min(layout.width, xOf(scene, span.toMs));
  const widthPx = Math.max(span.role === 'follower' ? 0.5 : 1.5, end - x);
  const heightPx = lane.bandBottom - lane.top;
  const { colour, alpha } = bandStyleOf(span.role);
  if (x > layout.width || end < layout.left) return;
  if (span.role === 'down') {
    context.fillStyle = hatch(context, palette.of('--down'), palette.of('--panel'));
    context.fillRect(x, lane.top, widthPx, heightPx);
  } else {
    context.fillStyle = palette.of(`--${colour}`);
    context.globalAlpha = alpha;
    context.fillRect(x, lane.top, widthPx, heightPx);
    context.globalAlpha = 1;
  }
  if (begin < layout.left || widthPx <= 2) return;
  context.fillStyle = palette.of('--paper');
  context.fillRect(begin - 0.5, lane.top, 1, heightPx);
}

/** Labels a role span with its role and term. If the span is hatched, the label gets a solid background. */
function drawSpanName(
  context: CanvasRenderingContext2D,
  scene: Scene,
  lane: Lane,
  span: Span,
  pauses: readonly PixelRange[],
): PixelRange | null {
  const { layout, palette } = scene;
  const x = Math.max(layout.left, xOf(scene, span.fromMs));
  const widthPx = Math.min(layout.width, xOf(scene, span.toMs)) - x;
  if (widthPx < 18) return null;
  const { colour, textColour, alpha } = bandStyleOf(span.role);
  const isPale = alpha < 1;
  context.font = isPale ? font : boldFont;
  context.textAlign = 'left';
  // Leave room for the cross that marks a crash.
  const indent = span.role === 'down' ? 10 : widthPx < 70 ? 3 : 5;
  const text = widestFitting(context, labelsOf(span), widthPx - 2 * indent);
  if (text === '') return null;
  const textEnd = x + indent + context.measureText(text).width;
  const isPaused = pauses.some((pause) => pause.x < textEnd && pause.endX > x);
  if (span.role === 'down' || isPaused) {
    context.fillStyle = palette.of(isPale ? '--panel' : `--${colour}`);
    context.fillRect(x + indent - 2, lane.top + 2, textEnd - x - indent + 4, bandHeight - 4);
  }
  context.fillStyle = palette.of(`--${textColour}`);
  context.fillText(text, x + indent, (lane.top + lane.bandBottom) / 2 + 0.5);
  return { x, endX: textEnd };
}

/** The alternative labels for a role span, longest first. The first label that fits is drawn. */
function labelsOf({ role, term }: Span): readonly string[] {
  if (role === 'unknown') return ['up'];
  if (role === 'down') return ['down'];
  if (role === 'unseen') return term === noTerm ? [] : [`term ${term}`, `t${term}`];
  return term === noTerm ? [describeRole(role)] : bandLabels(describeRole(role), term);
}

/** Hatches the intervals in which a node was paused, and returns their pixel ranges. */
function drawPauses(
  context: CanvasRenderingContext2D,
  scene: Scene,
  lane: Lane,
  node: number,
): readonly PixelRange[] {
  const { model, layout, palette } = scene;
  const visible: PixelRange[] = [];
  for (const { fromMs, toMs } of model.pausesOf(node)) {
    const x = Math.max(layout.left, xOf(scene, fromMs));
    const endX = Math.min(layout.width, xOf(scene, toMs));
    if (endX <= x) continue;
    context.fillStyle = hatch(context, palette.fault('pause'), null);
    context.fillRect(x, lane.top, endX - x, lane.bandBottom - lane.top);
    visible.push({ x, endX });
  }
  return visible;
}

/** Draws the node names in the fixed left margin, on top of everything else. */
export function drawNames(context: CanvasRenderingContext2D, scene: Scene): void {
  const { layout, model, palette } = scene;
  context.fillStyle = palette.of('--paper');
  context.fillRect(0, 0, layout.left, layout.height);
  context.font = '600 13px system-ui, sans-serif';
  context.textAlign = 'right';
  context.fillStyle = palette.of('--ink');
  layout.lanes.forEach(({ top, bandBottom }, node) => {
    context.fillText(model.nameOf(node), layout.left - 8, (top + bandBottom) / 2 + 1);
  });
}

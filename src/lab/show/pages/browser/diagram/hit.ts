/** Finds the item under the pointer. */

import { densityAt } from './draw-density.ts';
import { describeFault } from './draw-lanes.ts';
import {
  describeMessage,
  describeOperation,
  describeSpan,
  formatValue,
  outcomeDescriptions,
} from './labels.ts';
import { faultRowHeight, operationRowHeight } from './layout.ts';
import type { Operation } from './model.ts';
import { laneAt, msAt, type Scene, type Selection, xOf } from './scene.ts';
import { formatDuration, formatTimestamp } from './times.ts';

const hitRadiusPx = 7;

/** The object at a position on the canvas, and its description. */
export interface Hit {
  readonly selection: Selection | null;
  readonly text: string;
}

export function hitAt(scene: Scene, x: number, y: number): Hit | null {
  const { layout } = scene;
  if (x < layout.left) return null;
  if (y < layout.lanesTop - 16) return faultAt(scene, x, y);
  const lane = laneAt(scene, y);
  const band = lane === null ? undefined : layout.lanes[lane];
  if (lane !== null && band !== undefined && y >= band.top && y <= band.bottom) {
    const onBand =
      y <= band.bandBottom + 1 ? bandAt(scene, x, lane) : operationAt(scene, x, y, lane);
    if (onBand !== null) return onBand;
  }
  const message = arrowAt(scene, x, y);
  if (message !== null) {
    return { selection: { kind: 'message', message }, text: messageTooltip(scene, message) };
  }
  const above = layout.lanes.findLastIndex(({ bottom }) => bottom < y);
  const text = above < 0 ? null : densityAt(scene, x, above);
  if (text === null) return null;
  return { selection: null, text: `${formatTimestamp(msAt(scene, x))}\n${text}` };
}

/** The nearest arrow within the hit radius. Among overlapping arrows, the one drawn last wins. */
function arrowAt(scene: Scene, x: number, y: number): number | null {
  const { drawn, related } = scene;
  let nearest: number | null = null;
  let minDistance = hitRadiusPx;
  for (let at = 0; at < drawn.count; at++) {
    const message = drawn.messages[at] ?? 0;
    const distancePx = distance(drawn.lines, at * 4, x, y);
    // Prefer the arrows of the highlighted causal chain.
    const isHighlighted = related?.chain.has(message) === true;
    const weighed = isHighlighted ? distancePx * 0.5 : distancePx;
    if (distancePx > hitRadiusPx || weighed > minDistance) continue;
    minDistance = weighed;
    nearest = message;
  }
  return nearest;
}

function distance(lines: Float32Array, at: number, x: number, y: number): number {
  const x1 = lines[at] ?? 0;
  const y1 = lines[at + 1] ?? 0;
  const dx = (lines[at + 2] ?? 0) - x1;
  const dy = (lines[at + 3] ?? 0) - y1;
  const length = dx * dx + dy * dy || 1;
  const part = Math.min(1, Math.max(0, ((x - x1) * dx + (y - y1) * dy) / length));
  return Math.hypot(x - x1 - part * dx, y - y1 - part * dy);
}

function faultAt(scene: Scene, x: number, y: number): Hit | null {
  const { model, layout, faultRows } = scene;
  for (let at = model.faults.length - 1; at >= 0; at--) {
    const fault = model.faults[at];
    if (fault === undefined) continue;
    const top = layout.axisBottom + 2 + (faultRows[at] ?? 0) * faultRowHeight;
    const isThere = y >= top - 1 && y <= top + faultRowHeight - 1;
    const from = xOf(scene, fault.fromMs) - 3;
    if (!isThere || x < from || x > Math.max(xOf(scene, fault.toMs), from + 8)) continue;
    const length = fault.toMs - fault.fromMs;
    const how = length > 0 ? `, for ${formatDuration(length)}` : '';
    const text = `${describeFault(fault)}\nfrom ${formatTimestamp(fault.fromMs)}${how}`;
    return { selection: { kind: 'fault', fault }, text };
  }
  return null;
}

function bandAt(scene: Scene, x: number, node: number): Hit | null {
  const { model } = scene;
  const near = model.marks.findLast(
    (mark) =>
      mark.node === node && mark.kind !== 'start' && Math.abs(xOf(scene, mark.atMs) - x) < 6,
  );
  if (near !== undefined) {
    const text = `${model.nameOf(node)} ${near.kind}: ${near.text}\n${formatTimestamp(near.atMs)}`;
    return { selection: { kind: 'mark', mark: near }, text };
  }
  const atMs = msAt(scene, x);
  const span = model.spanAt(node, atMs);
  if (span === null) return null;
  const progress = describeProgress(scene, node, atMs);
  const text = `${model.nameOf(node)}: ${describeSpan(span)}\nfrom ${formatTimestamp(span.fromMs)}, for ${formatDuration(
    span.toMs - span.fromMs,
  )}${progress === '' ? '' : `\nat ${formatTimestamp(atMs)}: ${progress}`}`;
  return { selection: { kind: 'span', span }, text };
}

/** Describes a node's last, durable, commit and applied indexes at a given time. */
export function describeProgress(
  { model }: Pick<Scene, 'model'>,
  node: number,
  atMs: number,
): string {
  const row = model.progressAt(node, atMs);
  const progress = model.progress[node];
  if (row < 0 || progress === undefined) return '';
  const { lastIndex, durableIndex, commitIndex, appliedIndex } = progress;
  return (
    `log ends at ${lastIndex[row]}, durable ${durableIndex[row]}, ` +
    `committed ${commitIndex[row]}, applied ${appliedIndex[row]}`
  );
}

function operationAt(scene: Scene, x: number, y: number, node: number): Hit | null {
  const { layout } = scene;
  const operationLane = scene.operations[node];
  const lane = layout.lanes[node];
  if (operationLane === undefined || lane === undefined) return null;
  const row = Math.floor((y - lane.bandBottom - 2) / operationRowHeight);
  let found: Operation | null = null;
  operationLane.operations.forEach((operation, at) => {
    if ((operationLane.rows[at] ?? 0) !== row) return;
    const from = xOf(scene, operation.invokedMs) - 2;
    if (x < from || x > Math.max(xOf(scene, operation.completedMs) + 1, from + 5)) return;
    // Among overlapping operations, prefer a failed one, because failed operations are drawn on top.
    if (found === null || !['ok', 'no'].includes(operation.outcome)) found = operation;
  });
  if (found === null) return null;
  const operation: Operation = found;
  return { selection: { kind: 'operation', operation }, text: operationTooltip(scene, operation) };
}

function operationTooltip({ model }: Pick<Scene, 'model'>, operation: Operation): string {
  const { id, outcome, invokedMs, completedMs, node, result, error } = operation;
  const details = [outcome === 'ok' ? result : null, error]
    .filter((value) => value !== null)
    .map(formatValue);
  return [
    `operation ${id}: ${describeOperation(operation)}, sent to ${model.nameOf(node)}`,
    `${formatTimestamp(invokedMs)}, ${formatDuration(completedMs - invokedMs)}`,
    `${outcome}: ${outcomeDescriptions[outcome] ?? ''}`,
    ...details,
  ].join('\n');
}

/** Describes whether and when a message was delivered. */
export function describeDelivery({ model }: Pick<Scene, 'model'>, message: number): string {
  const durationMs = (model.messages.endMs[message] ?? 0) - (model.messages.sentMs[message] ?? 0);
  switch (model.fateOf(message)) {
    case 'received':
      return `received after ${formatDuration(durationMs)}`;
    case 'receivedAgain':
      return `duplicate received ${formatDuration(durationMs)} after it was sent`;
    case 'lost':
      return durationMs === 0
        ? 'lost immediately'
        : `lost, ${formatDuration(durationMs)} after it was sent`;
    case 'inFlight':
      return 'the trace records neither its delivery nor its loss';
    case 'sentUnseen':
      return 'received; the trace does not record when it was sent';
  }
}

function messageTooltip(scene: Scene, message: number): string {
  const { model } = scene;
  const { messages } = model;
  const from = messages.from[message] ?? 0;
  const origin = messages.origin[message] ?? from;
  const field = (...path: string[]): unknown => model.field(message, ...path);
  const by = origin === from ? '' : ` (for ${model.nameOf(origin)})`;
  const lines = [
    `${model.typeOf(message)}  ${model.nameOf(from)} → ${model.nameOf(messages.to[message] ?? 0)}${by}`,
    describeMessage(model, message),
    `sent ${formatTimestamp(messages.sentMs[message] ?? 0)}, ${describeDelivery(scene, message)}`,
  ];
  const fields: string[] = [];
  if ((messages.term[message] ?? -1) >= 0) fields.push(`term ${messages.term[message]}`);
  if (field('prevIndex') !== undefined) {
    fields.push(`prev ${field('prevIndex')}/t${field('prevTerm')}`);
  }
  const entries = field('entries');
  if (Array.isArray(entries)) fields.push(`${entries.length} entries`);
  if (field('commitIndex') !== undefined) fields.push(`commit ${field('commitIndex')}`);
  if (field('lastLogIndex') !== undefined) {
    fields.push(`log ends ${field('lastLogIndex')}/t${field('lastLogTerm')}`);
  }
  if (fields.length > 0) lines.push(fields.join(', '));
  return lines.join('\n');
}

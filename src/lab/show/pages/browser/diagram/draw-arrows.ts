/** Draws messages as arrows from sender to receiver; lost ones end in a cross. */

import { lineAt, lineOf } from './arrow-lines.ts';
import { inFlightFate, lostFate } from './filter.ts';
import { type Group, groups } from './groups.ts';
import { describeMessage } from './labels.ts';
import type { DrawnArrows, Scene } from './scene.ts';

/** The maximum number of arrows per frame. */
const maxArrows = 2600;

/** The maximum readable number of arrows per pixel of width. Denser message groups are drawn as bars instead. */
const arrowsPerPixel = 0.7;

/**
 * Each routine message, such as a heartbeat, counts as this many arrows towards the limit. Routine messages are
 * therefore drawn as density bars sooner than others.
 */
const routineWeight = 1.5;

/** The maximum number of messages from one packet that are drawn side by side. Further messages overlap. */
const maxSideBySide = 6;

/** When labels of arrows would overlap, these groups have priority, in this order. */
const labelPriority = ['vote', 'order', 'snapshot', 'append', 'preVote'];

/** Dashes and labels are slow to draw, so they are omitted above these numbers of arrows. */
const maxDashed = 400;
const maxLabelled = 400;

export function emptyDrawnArrows(): DrawnArrows {
  return {
    messages: new Int32Array(maxArrows),
    lines: new Float32Array(maxArrows * 4),
    count: 0,
    dense: [],
    denseCount: 0,
  };
}

/**
 * Chooses which message groups are drawn as arrows, and which as density bars. Rare groups get arrows first, so that an
 * election stays visible among thousands of appends. Hysteresis keeps groups from switching back and forth.
 */
export function chooseArrows(scene: Scene): void {
  const { view, shown, drawn, model, layout } = scene;
  const wasDense = new Set(drawn.dense);
  const counts = shown.map((index, group) => ({
    group,
    seen: index.countSent(view.fromMs, view.toMs),
  }));
  const weigh = (group: number, visibleCount: number) =>
    visibleCount * (groups[group]?.isRoutine === true ? routineWeight : 1);
  counts.sort((a, b) => weigh(a.group, a.seen) - weigh(b.group, b.seen));
  const readable = Math.min(maxArrows, (layout.width - layout.left) * arrowsPerPixel);
  const dense: number[] = [];
  const chosen: number[] = [];
  let denseCount = 0;
  let weight = 0;
  for (const { group, seen: visibleCount } of counts) {
    const limit = wasDense.has(group) ? readable * 0.8 : readable;
    weight += weigh(group, visibleCount);
    if (weight > limit) {
      dense.push(group);
      denseCount += visibleCount;
    } else {
      shown[group]?.collect(view.fromMs, view.toMs, chosen, maxArrows);
    }
  }
  drawn.count = chosen.length;
  drawn.dense = dense;
  drawn.denseCount = denseCount;
  const { packet } = model.messages;
  chosen.forEach((message, at) => {
    drawn.messages[at] = message;
    const [x1, y1, x2, y2] = lineOf(scene, message);
    // Messages of one packet are drawn side by side.
    let part = 0;
    while (part < maxSideBySide && packet[message - part - 1] === packet[message]) part++;
    drawn.lines.set([x1 + part * 3, y1, x2 + part * 3, y2], at * 4);
  });
}

export function drawArrows(context: CanvasRenderingContext2D, scene: Scene): void {
  const { drawn, model, related, layout } = scene;
  const { group, isResponse } = model.messages;
  const isFaint = related !== null && related.chain.size > 0;
  context.save();
  context.beginPath();
  context.rect(layout.left, layout.axisBottom, layout.width - layout.left, layout.height);
  context.clip();
  groups.forEach((style, position) => {
    for (const answers of [0, 1]) {
      const arrowIndexes: number[] = [];
      for (let at = 0; at < drawn.count; at++) {
        const message = drawn.messages[at] ?? 0;
        if (group[message] === position && isResponse[message] === answers) arrowIndexes.push(at);
      }
      if (arrowIndexes.length === 0) continue;
      context.globalAlpha = isFaint ? 0.16 : drawn.count > maxDashed ? 0.7 : 0.95;
      drawBatch(context, scene, style, arrowIndexes, answers === 1);
    }
  });
  context.globalAlpha = 1;
  if (isFaint) drawRelated(context, scene);
  if (drawn.count <= maxLabelled && !model.isStepwise) drawLabels(context, scene);
  context.restore();
}

/** Draws a batch of arrows that share a style. */
function drawBatch(
  context: CanvasRenderingContext2D,
  scene: Scene,
  style: Group,
  arrowIndexes: readonly number[],
  isResponse: boolean,
): void {
  const { drawn, model, palette } = scene;
  const colour = palette.of(style.colour);
  context.strokeStyle = colour;
  context.lineWidth = drawn.count > maxDashed ? 1 : style.width;
  context.setLineDash(drawn.count > maxDashed ? [] : [...style.dash]);
  context.beginPath();
  const crosses: number[] = [];
  for (const at of arrowIndexes) {
    const message = drawn.messages[at] ?? 0;
    const [x1, y1, x2, y2] = lineAt(drawn, at);
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    if (model.messages.fate[message] === lostFate) crosses.push(at);
  }
  context.stroke();
  context.setLineDash([]);
  drawOpenEnds(context, scene, arrowIndexes);
  drawHeads(context, scene, style, arrowIndexes, isResponse);
  if (crosses.length > 0) drawCrosses(context, scene, crosses);
}

function drawHeads(
  context: CanvasRenderingContext2D,
  scene: Scene,
  { head, colour }: Group,
  arrowIndexes: readonly number[],
  isOpen: boolean,
): void {
  const { drawn, palette, model, layout } = scene;
  const size = drawn.count > maxDashed ? 4 : head === 'barb' ? 5 : 7;
  context.beginPath();
  for (const at of arrowIndexes) {
    const message = drawn.messages[at] ?? 0;
    const fate = model.messages.fate[message];
    if (fate === lostFate || fate === inFlightFate) continue;
    const [x1, y1, x2, y2] = lineAt(drawn, at);
    if (x2 < layout.left - 10 || x2 > layout.width + 10) continue;
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const dx = ((x2 - x1) / length) * size;
    const dy = ((y2 - y1) / length) * size;
    if (head === 'diamond') {
      context.moveTo(x2, y2);
      context.lineTo(x2 - dx * 0.7 - dy * 0.5, y2 - dy * 0.7 + dx * 0.5);
      context.lineTo(x2 - dx * 1.4, y2 - dy * 1.4);
      context.lineTo(x2 - dx * 0.7 + dy * 0.5, y2 - dy * 0.7 - dx * 0.5);
      context.closePath();
    } else {
      context.moveTo(x2 - dx - dy * 0.5, y2 - dy + dx * 0.5);
      context.lineTo(x2, y2);
      context.lineTo(x2 - dx + dy * 0.5, y2 - dy - dx * 0.5);
      if (head === 'triangle') context.closePath();
    }
  }
  context.lineWidth = 1.2;
  context.strokeStyle = palette.of(colour);
  context.fillStyle = isOpen ? palette.of('--paper') : palette.of(colour);
  if (head !== 'barb') context.fill();
  context.stroke();
}

/** Draws a small circle at the tip of each arrow whose message was still in flight when the trace ended. */
function drawOpenEnds(
  context: CanvasRenderingContext2D,
  { drawn, model }: Scene,
  arrowIndexes: readonly number[],
): void {
  context.lineWidth = 1;
  context.beginPath();
  for (const at of arrowIndexes) {
    if (model.messages.fate[drawn.messages[at] ?? 0] !== inFlightFate) continue;
    const [, , x, y] = lineAt(drawn, at);
    context.moveTo(x + 2.5, y);
    context.arc(x, y, 2.5, 0, 2 * Math.PI);
  }
  context.stroke();
}

function drawCrosses(
  context: CanvasRenderingContext2D,
  scene: Scene,
  crosses: readonly number[],
): void {
  context.beginPath();
  for (const at of crosses) {
    const [, , x, y] = lineAt(scene.drawn, at);
    context.moveTo(x - 4, y - 4);
    context.lineTo(x + 4, y + 4);
    context.moveTo(x - 4, y + 4);
    context.lineTo(x + 4, y - 4);
  }
  context.lineWidth = 1.6;
  context.strokeStyle = scene.palette.of('--down');
  context.stroke();
}

/** Highlights the selected message, its causes and its effects. */
function drawRelated(context: CanvasRenderingContext2D, scene: Scene): void {
  const { drawn, related, model, palette, selection } = scene;
  const { group, isResponse } = model.messages;
  for (let at = 0; at < drawn.count; at++) {
    const message = drawn.messages[at] ?? 0;
    if (related?.chain.has(message) !== true) continue;
    const style = groups[group[message] ?? 0];
    if (style === undefined) continue;
    const isSelected = selection?.kind === 'message' && selection.message === message;
    if (isSelected) {
      const [x1, y1, x2, y2] = lineAt(drawn, at);
      context.strokeStyle = palette.of('--mark');
      context.lineWidth = 9;
      context.beginPath();
      context.moveTo(x1, y1);
      context.lineTo(x2, y2);
      context.stroke();
    }
    const thick = { ...style, width: isSelected ? style.width + 1.5 : style.width + 0.5 };
    drawBatch(context, scene, thick, [at], isResponse[message] === 1);
  }
}

/** Labels the arrows that have enough space. */
function drawLabels(context: CanvasRenderingContext2D, scene: Scene): void {
  const { drawn, model, palette, layout, related } = scene;
  context.font = '11px system-ui, sans-serif';
  context.textAlign = 'center';
  context.textBaseline = 'alphabetic';
  const taken: { readonly x: number; readonly y: number; readonly half: number }[] = [];
  const order = Array.from({ length: drawn.count }, (_, at) => at);
  const ranks = groups.map(({ name }) => {
    const rank = labelPriority.indexOf(name);
    return rank < 0 ? labelPriority.length : rank;
  });
  const rank = (at: number) => ranks[model.messages.group[drawn.messages[at] ?? 0] ?? 0] ?? 0;
  order.sort((a, b) => rank(a) - rank(b));
  for (const at of order) {
    const message = drawn.messages[at] ?? 0;
    if (related !== null && related.chain.size > 0 && !related.chain.has(message)) continue;
    const [x1, y1, x2, y2] = lineAt(drawn, at);
    const text = describeMessage(model, message);
    const half = context.measureText(text).width / 2;
    // A label on a steep arrow would be unreadable, and would overlap its neighbours.
    const [dx, dy] = [x2 - x1, y2 - y1];
    const length = Math.hypot(dx, dy);
    const isSteep = dx < 0.22 * Math.abs(dy);
    const fits =
      !isSteep && length >= half * 2 + 24 && half * (Math.abs(dy) / length) <= layout.gap * 0.45;
    if (!fits) continue;
    // Place the label in the gap next to the sender's lane, because lanes are drawn over arrows.
    const part = Math.min(0.42, (layout.gap * 0.5) / Math.abs(dy || 1));
    const [x, y] = [x1 + dx * part, y1 + dy * part];
    if (x < layout.left + 8 || x > layout.width - 8) continue;
    if (taken.some((other) => isNear(other, x, y, half))) continue;
    taken.push({ x, y, half });
    context.save();
    context.translate(x, y);
    context.rotate(Math.atan2(dy, dx));
    context.lineWidth = 3;
    context.lineJoin = 'round';
    context.strokeStyle = palette.of('--paper');
    context.fillStyle = palette.of(groups[model.messages.group[message] ?? 0]?.colour ?? '--ink');
    context.strokeText(text, 0, -3);
    context.fillText(text, 0, -3);
    context.restore();
  }
}

function isNear(
  other: { readonly x: number; readonly y: number; readonly half: number },
  x: number,
  y: number,
  half: number,
): boolean {
  // Approximates the bounding box of a rotated label; closer labels might overlap.
  const reach = Math.min(other.half + half, 42);
  return Math.abs(other.x - x) < reach && Math.abs(other.y - y) < 15;
}

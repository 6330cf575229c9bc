/**
 * Draws messages that are too dense for individual arrows: stacked bars below each lane show how many
 * messages of each group its node sent.
 */

import { lostFate } from './filter.ts';
import { groups } from './groups.ts';
import { type Scene, xOf } from './scene.ts';

/** The width of each bar in the message density plot, in pixels. */
const columnWidth = 3;

/** One category per message group, plus one for lost messages of any group. */
const categoryCount = groups.length + 1;
const lostKind = groups.length;

export interface Density {
  readonly columns: number;
  /** The numbers of sent messages, indexed by: `[(node * columns + column) * kinds + kind]`. */
  readonly counts: Uint32Array;
  /** The maximum number of messages that one node sent within one column. */
  readonly maxCount: number;
}

let buffer = new Uint32Array();

/** Counts the messages in the visible time range, for the groups that are drawn as bars. */
function countDensity(scene: Scene): Density {
  const { layout, view, model, shown, drawn } = scene;
  const columns = Math.max(1, Math.ceil((layout.width - layout.left) / columnWidth));
  const size = columns * model.nodes.length * categoryCount;
  if (buffer.length < size) buffer = new Uint32Array(size);
  const counts = buffer.subarray(0, size).fill(0);
  const { sentMs, from, fate } = model.messages;
  const scale = columns / view.spanMs;
  for (const group of drawn.dense) {
    const index = shown[group];
    if (index === undefined) continue;
    const { members } = index;
    const end = index.firstSent(view.toMs);
    for (let at = index.firstSent(view.fromMs); at < end; at++) {
      const message = members[at] ?? 0;
      const column = Math.floor(((sentMs[message] ?? 0) - view.fromMs) * scale);
      const kind = fate[message] === lostFate ? lostKind : group;
      const offset = ((from[message] ?? 0) * columns + column) * categoryCount + kind;
      counts[offset] = (counts[offset] ?? 0) + 1;
    }
  }
  let maxCount = 0;
  for (let offset = 0; offset < size; offset += categoryCount) {
    let sum = 0;
    for (let kind = 0; kind < categoryCount; kind++) sum += counts[offset + kind] ?? 0;
    if (sum > maxCount) maxCount = sum;
  }
  return { columns, counts, maxCount };
}

export function drawDensity(context: CanvasRenderingContext2D, scene: Scene): void {
  if (scene.drawn.dense.length === 0) return;
  const { layout, palette } = scene;
  const { columns, counts, maxCount } = countDensity(scene);
  if (maxCount === 0) return;
  const height = Math.min(layout.gap - 10, 90);
  // A square-root scale keeps the followers' bars visible beside a busy leader's.
  const scale = height / Math.sqrt(maxCount);
  context.save();
  context.globalAlpha = scene.related === null ? 0.8 : 0.35;
  layout.lanes.forEach(({ bottom }, node) => {
    const tops = new Float32Array(columns);
    const sums = new Uint32Array(columns);
    for (let column = 0; column < columns; column++) {
      const base = (node * columns + column) * categoryCount;
      let sum = 0;
      for (let kind = 0; kind < categoryCount; kind++) sum += counts[base + kind] ?? 0;
      sums[column] = sum;
    }
    for (let kind = 0; kind < categoryCount; kind++) {
      context.fillStyle = palette.of(groups[kind]?.colour ?? '--down');
      for (let column = 0; column < columns; column++) {
        const base = (node * columns + column) * categoryCount;
        const count = counts[base + kind] ?? 0;
        if (count === 0) continue;
        const sum = sums[column] ?? 1;
        const part = Math.max(1, Math.round((count / sum) * Math.sqrt(sum) * scale));
        const top = tops[column] ?? 0;
        const x = layout.left + column * columnWidth;
        context.fillRect(x, bottom + 2 + top, columnWidth, part);
        tops[column] = top + part;
      }
    }
  });
  context.restore();
}

/** Describes the message counts at a position; null where there are none. */
export function densityAt(scene: Scene, x: number, node: number): string | null {
  if (scene.drawn.dense.length === 0) return null;
  const { layout, view, model } = scene;
  const { columns, counts } = countDensity(scene);
  const column = Math.floor((x - layout.left) / columnWidth);
  if (column < 0 || column >= columns) return null;
  const lines: string[] = [];
  // Include the adjacent columns, because a single one is too narrow to point at.
  for (let kind = 0; kind < categoryCount; kind++) {
    let count = 0;
    for (let near = Math.max(0, column - 1); near <= Math.min(columns - 1, column + 1); near++) {
      count += counts[(node * columns + near) * categoryCount + kind] ?? 0;
    }
    if (count > 0) lines.push(`${count} ${groups[kind]?.label ?? 'lost'}`);
  }
  if (lines.length === 0) return null;
  const spanMs = (3 * columnWidth * view.spanMs) / (layout.width - layout.left);
  return `${model.nameOf(node)} sent within ${Math.max(1, Math.round(spanMs))} ms:\n${lines.join('\n')}\nzoom in to see individual messages`;
}

/** Shades the time ranges whose messages were omitted from the page. */
export function drawOmittedRanges(context: CanvasRenderingContext2D, scene: Scene): void {
  const { model, layout, palette } = scene;
  context.fillStyle = palette.of('--line');
  for (const { fromUs, toUs } of model.leftOut.spans) {
    const x = Math.max(layout.left, xOf(scene, fromUs / 1000));
    const end = Math.min(layout.width, xOf(scene, toUs / 1000));
    if (end <= x) continue;
    context.globalAlpha = 0.5;
    context.fillRect(x, layout.axisBottom, end - x, layout.height - layout.axisBottom);
    context.globalAlpha = 1;
    if (end - x < 150) continue;
    context.fillStyle = palette.of('--soft');
    context.textAlign = 'center';
    context.font = '11px system-ui, sans-serif';
    context.fillText('messages omitted here', (x + end) / 2, layout.height - 6);
    context.fillStyle = palette.of('--line');
  }
}

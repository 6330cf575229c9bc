/**
 * Draws operations as bars, with a row for each process. The horizontal axis is the order of
 * events, one step each, because real time would squeeze the interesting part into a few pixels.
 * The real times are in the tooltips.
 */

import { truncate } from '../../../../observe/pages/format.ts';
import { escapeHtml } from '../../../../observe/pages/html.ts';
import { describeProcess } from '../../../model/workload/manual-process.ts';
import { formatTime } from '../report/formatting.ts';
import type { NonLinearizableKey, ShownOperation } from './input.ts';

const left = 142;
const rowHeight = 62;
const barHeight = 16;
/**
 * The limits on the distance between consecutive events, in pixels. Labels must fit, and a short timeline should still
 * fill the page.
 */
const minStepWidth = 84;
const maxStepWidth = 150;
const fullWidth = 905;
const registerHeight = 58;
const top = 10;

/** The horizontal layout of the timeline: assigns evenly spaced columns to the invocations and completions. */
interface EventPositions {
  readonly of: ReadonlyMap<number, number>;
  readonly count: number;
  readonly stepWidth: number;
}

export function timeline(invalidKey: NonLinearizableKey, diagram: string | null): string {
  const { operations } = invalidKey;
  const rows = [...new Set(operations.map(({ process }) => process))];
  const positions = eventPositions(operations);
  const width = left + positions.stepWidth * (positions.count + 0.5);
  const registerY = top + rows.length * rowHeight;
  const height = registerY + registerHeight;
  const points = linearizationPoints(operations, positions);
  const parts = rows.map((process, row) => {
    const y = top + row * rowHeight;
    const node = operations.find((it) => it.process === process)?.node ?? '';
    const viaText = node === '' ? '' : `<tspan class="soft"> via ${escapeHtml(node)}</tspan>`;
    return `<line class="lane" x1="${left - 8}" x2="${width}" y1="${y + 40}" y2="${y + 40}"/><text class="who" x="0" y="${y + 40}">${escapeHtml(describeProcess(process))}${viaText}</text>`;
  });
  for (const [at, operation] of operations.entries()) {
    const y = top + rows.indexOf(operation.process) * rowHeight;
    parts.push(bar(operation, positions, y, width, diagram));
    const x = points.get(at);
    if (x !== undefined) parts.push(point(operation, x, y + 40, registerY + 14));
  }
  parts.push(register(invalidKey, points, registerY, width));
  return `<div class="scroll timeline" tabindex="0" role="group" aria-label="Timeline of the operations">
<svg width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" aria-label="Operations of each process from invocation to completion, and the register’s value">
<defs><pattern id="hatch" width="6" height="6" patternTransform="rotate(45)" patternUnits="userSpaceOnUse"><rect width="6" height="6" class="impossible-back"/><line x1="0" y1="0" x2="0" y2="6" class="impossible-line"/></pattern></defs>
${parts.join('\n')}
</svg></div>`;
}

function eventPositions(operations: readonly ShownOperation[]): EventPositions {
  const ranks = operations.flatMap(({ invokedRank, completedRank }) =>
    completedRank === null ? [invokedRank] : [invokedRank, completedRank],
  );
  ranks.sort((a, b) => a - b);
  const count = ranks.length;
  const stepWidth = Math.min(
    maxStepWidth,
    Math.max(minStepWidth, Math.floor(fullWidth / (count + 0.5))),
  );
  return { of: new Map(ranks.map((rank, place) => [rank, place])), count, stepWidth };
}

function xOf(positions: EventPositions, rank: number): number {
  return left + positions.stepWidth * ((positions.of.get(rank) ?? 0) + 0.25);
}

/** Places each operation's linearization point between its invocation and completion, as early as the order allows. */
function linearizationPoints(
  operations: readonly ShownOperation[],
  positions: EventPositions,
): Map<number, number> {
  const ordered = [...operations.entries()]
    .filter(([, { linearizationPosition }]) => linearizationPosition !== null)
    .sort(([, a], [, b]) => (a.linearizationPosition ?? 0) - (b.linearizationPosition ?? 0));
  const gaps = new Map<number, number[]>();
  let gap = -1;
  for (const [at, { invokedRank }] of ordered) {
    gap = Math.max(gap, positions.of.get(invokedRank) ?? 0);
    gaps.set(gap, [...(gaps.get(gap) ?? []), at]);
  }
  const points = new Map<number, number>();
  for (const [place, indexes] of gaps) {
    for (const [nth, at] of indexes.entries()) {
      const share = (nth + 1) / (indexes.length + 1);
      points.set(at, left + positions.stepWidth * (place + 0.25 + share));
    }
  }
  return points;
}

function bar(
  operation: ShownOperation,
  positions: EventPositions,
  y: number,
  width: number,
  diagram: string | null,
): string {
  const { id, label, outcome, invokedRank, completedRank, invokedMs, isImpossible } = operation;
  const x = xOf(positions, invokedRank);
  const end = completedRank === null ? width - 6 : xOf(positions, completedRank);
  const kind = isImpossible ? 'impossible' : completedRank === null ? 'open' : outcome;
  const [barTop, middle] = [y + 32, y + 40];
  // If the operation's outcome is unknown, draw its bar without a right edge.
  const shape =
    completedRank === null
      ? `<path class="bar ${kind}" d="M${end} ${barTop}H${x}V${barTop + barHeight}H${end}"/><path class="arrow" d="M${end - 5} ${middle - 4}l5 4l-5 4"/>`
      : `<rect class="bar ${kind}" x="${x}" y="${barTop}" width="${end - x}" height="${barHeight}" rx="3"/>`;
  const mark = isImpossible ? '✗ ' : '';
  const content = `<g data-tip="${escapeHtml(tipOf(operation))}"><rect class="catch" x="${x}" y="${y + 8}" width="${end - x}" height="${barHeight + 28}"/>${shape}<text class="label${isImpossible ? ' impossible' : ''}" x="${x}" y="${y + 20}">${mark}${escapeHtml(label)}</text></g>`;
  if (diagram === null || invokedMs === null) return content;
  return `<a aria-label="${escapeHtml(label)} in the diagram" href="${escapeHtml(diagram)}#ms=${invokedMs.toFixed(1)}&amp;operation=${id}">${content}</a>`;
}

function tipOf(operation: ShownOperation): string {
  const {
    label,
    process,
    node,
    invokedMs,
    completedMs,
    outcome,
    linearizationPosition,
    valueAfter,
  } = operation;
  const lines = [`${describeProcess(process)}${node === '' ? '' : ` via ${node}`}: ${label}`];
  if (invokedMs !== null) {
    const to =
      completedMs === null ? 'without a definite response' : `to ${formatTime(completedMs)}`;
    lines.push(`from ${formatTime(invokedMs)} ${to}`);
  }
  if (outcome === 'info' && !operation.isWeakened)
    lines.push('outcome unknown: may have taken effect at any time after its invocation');
  if (operation.isWeakened) {
    lines.push('completed, but is treated here as having an unknown outcome');
  }
  if (linearizationPosition !== null)
    lines.push(
      `position ${linearizationPosition} in the linearization: the register then holds ${valueAfter ?? ''}`,
    );
  if (operation.isImpossible) lines.push('cannot have happened');
  return lines.join('\n');
}

function point(operation: ShownOperation, x: number, y: number, toY: number): string {
  const { linearizationPosition } = operation;
  return `<g data-tip="${escapeHtml(tipOf(operation))}"><line class="effect" x1="${x}" x2="${x}" y1="${y + 9}" y2="${toY}"/><circle class="point" cx="${x}" cy="${y}" r="10"/><text class="place" x="${x}" y="${y + 0.5}">${linearizationPosition}</text></g>`;
}

/** Draws the register's value after each operation of the partial linearization. */
function register(
  { operations, possible }: NonLinearizableKey,
  points: ReadonlyMap<number, number>,
  y: number,
  width: number,
): string {
  const steps = [...points]
    .map(([at, x]) => ({ x, leaves: operations[at]?.valueAfter ?? '' }))
    .sort((a, b) => a.x - b.x);
  const impossible = operations.find(({ isImpossible }) => isImpossible);
  const parts = [`<text class="who" x="0" y="${y + 26}">register</text>`];
  let [fromX, holds] = [left - 8, 'nothing'];
  for (const { x, leaves } of [...steps, { x: width - 6, leaves: '' }]) {
    if (leaves === holds) continue;
    const middle = (fromX + x) / 2;
    parts.push(
      `<rect class="holds" x="${fromX}" y="${y + 14}" width="${Math.max(2, x - fromX)}" height="24" rx="3"/><text class="held" x="${middle}" y="${y + 26.5}">${escapeHtml(truncate(holds, 9))}</text>`,
    );
    [fromX, holds] = [x, leaves];
  }
  const tip = `in this reduced history, the register can only hold ${possible.join(' or ')} when "${impossible?.label ?? ''}" completes`;
  return `<g data-tip="${escapeHtml(tip)}">${parts.join('')}</g>`;
}

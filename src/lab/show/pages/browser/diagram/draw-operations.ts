/** Draws clients' operations as bars below the lane of their node. */

import { firstAbove } from '../../../../model/collections.ts';
import { maxOperationRows, operationRowHeight } from './layout.ts';
import type { Operation } from './model.ts';
import { type Scene, xOf } from './scene.ts';

/** The maximum number of a lane's visible operations that are drawn one by one. */
const maxIndividualBars = 300;

/**
 * When operations are too many to draw individually, a lane is divided into cells of this width in pixels. Each cell
 * shows only its highest-priority outcome.
 */
const cellWidth = 2;

/** Outcomes in ascending priority: later ones are drawn over earlier ones. */
const outcomesByPriority = ['ok', 'no', 'fail', 'open', 'info'];

/** Draws the client operations of a node. */
export function drawOperations(
  context: CanvasRenderingContext2D,
  scene: Scene,
  node: number,
): void {
  const { layout, palette, view } = scene;
  const lane = layout.lanes[node];
  const operationLane = scene.operations[node];
  if (lane === undefined || operationLane === undefined) return;
  const { operations, rows, latestEndMs } = operationLane;
  const begin = firstAbove(operations.length, (at) => (latestEndMs[at] ?? 0) >= view.fromMs);
  const end = firstAbove(operations.length, (at) => (operations[at]?.invokedMs ?? 0) > view.toMs);
  const drawsIndividually = end - begin <= maxIndividualBars;
  const columns = Math.ceil(layout.width / cellWidth) + 1;
  /** The highest-priority outcome in each cell, as its index in `outcomesByPriority` plus 1. */
  const painted = new Uint8Array(drawsIndividually ? 0 : columns * maxOperationRows);
  const bar = (outcome: string, row: number, x: number, endX: number): void => {
    context.fillStyle = palette.outcome(outcome);
    context.globalAlpha = outcome === 'info' || outcome === 'open' ? 0.95 : 0.5;
    const y = lane.bandBottom + 2 + row * operationRowHeight;
    context.fillRect(x, y, endX - x, operationRowHeight - 1);
  };
  for (let at = begin; at < end; at++) {
    const operation = operations[at];
    if (operation === undefined) continue;
    const row = rows[at] ?? 0;
    const x = Math.max(layout.left, xOf(scene, operation.invokedMs));
    const endX = Math.min(layout.width, xOf(scene, operation.completedMs));
    if (endX < layout.left) continue;
    if (drawsIndividually) {
      bar(operation.outcome, row, x, Math.max(x + 1, endX - 0.5));
    } else {
      const weight = outcomesByPriority.indexOf(operation.outcome) + 1;
      const last = row * columns + Math.floor(endX / cellWidth);
      for (
        let cellIndex = row * columns + Math.floor(x / cellWidth);
        cellIndex <= last;
        cellIndex++
      ) {
        if ((painted[cellIndex] ?? 0) < weight) painted[cellIndex] = weight;
      }
    }
  }
  if (!drawsIndividually) {
    for (let row = 0; row < maxOperationRows; row++) {
      drawRuns(painted.subarray(row * columns, (row + 1) * columns), (weight, x, endX) =>
        bar(outcomesByPriority[weight - 1] ?? 'ok', row, x * cellWidth, endX * cellWidth),
      );
    }
  }
  context.globalAlpha = 1;
  if (scene.selection?.kind === 'operation' && scene.selection.operation.node === node) {
    frameOperation(context, scene, scene.selection.operation, rows);
  }
}

/** Draws each run of equal adjacent cells with one call. */
function drawRuns(
  cells: Uint8Array,
  draw: (weight: number, x: number, endX: number) => void,
): void {
  let begin = 0;
  for (let x = 1; x <= cells.length; x++) {
    const weight = cells[begin] ?? 0;
    if (cells[x] === weight) continue;
    if (weight > 0) draw(weight, begin, x);
    begin = x;
  }
}

function frameOperation(
  context: CanvasRenderingContext2D,
  scene: Scene,
  operation: Operation,
  rows: Uint8Array,
): void {
  const { layout, palette, operations } = scene;
  const lane = layout.lanes[operation.node];
  const at = operations[operation.node]?.operations.indexOf(operation) ?? -1;
  if (lane === undefined || at < 0) return;
  const x = Math.max(layout.left - 4, xOf(scene, operation.invokedMs));
  const endX = Math.min(layout.width + 4, xOf(scene, operation.completedMs));
  const y = lane.bandBottom + 2 + (rows[at] ?? 0) * operationRowHeight;
  context.fillStyle = palette.outcome(operation.outcome);
  context.fillRect(x, y - 1, Math.max(2, endX - x), operationRowHeight + 1);
  context.strokeStyle = palette.of('--ink');
  context.lineWidth = 2;
  context.strokeRect(x - 1, y - 1.5, Math.max(4, endX - x + 2), operationRowHeight + 1);
}

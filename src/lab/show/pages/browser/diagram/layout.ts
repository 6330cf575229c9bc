/** Computes the positions of the time axis and the node lanes on the canvas, in CSS pixels. */

import type { Model, Operation } from './model.ts';

export interface Lane {
  /** The top and bottom edges of the coloured band that shows the node's role and term. */
  readonly top: number;
  readonly bandBottom: number;
  /** The bottom of the strip of client operations below the band. */
  readonly bottom: number;
}

export interface Layout {
  readonly width: number;
  readonly height: number;
  /** The width of the left margin, which holds the node names. */
  readonly left: number;
  readonly axisBottom: number;
  readonly lanesTop: number;
  readonly lanes: readonly Lane[];
  /** The space between two lanes, and below the last. */
  readonly gap: number;
}

export const bandHeight = 19;
export const faultRowHeight = 15;
export const operationRowHeight = 5;
export const maxOperationRows = 3;
/** The space between the lanes of a stepwise diagram holds three lines of text. */
const stepGap = 44;

export function layOut(
  model: Model,
  width: number,
  windowHeight: number,
  rows: { readonly faults: number; readonly operations: number },
): Layout {
  const isNarrow = width < 600;
  const axisBottom = 24;
  const lanesTop = axisBottom + rows.faults * faultRowHeight + (model.isStepwise ? 6 : 18);
  const strip = rows.operations === 0 ? 0 : rows.operations * operationRowHeight + 2;
  const block = bandHeight + strip;
  const count = Math.max(1, model.nodes.length);
  const targetHeight = Math.max(360, Math.min(windowHeight * (isNarrow ? 0.6 : 0.66), 760));
  // Round to whole pixels: fractional coordinates are blurred, and slower to draw.
  const availableGap = Math.floor((targetHeight - lanesTop) / count - block);
  const timeGap = Math.min(130, Math.max(isNarrow ? 30 : 38, availableGap));
  const gap = model.isStepwise ? stepGap : timeGap;
  const lanes = Array.from({ length: count }, (_, at) => {
    const top = lanesTop + at * (block + gap);
    return { top, bandBottom: top + bandHeight, bottom: top + block };
  });
  const maxNameLength = model.nodes.reduce((max, name) => Math.max(max, name.length), 2);
  const height = (lanes.at(-1)?.bottom ?? lanesTop) + (model.isStepwise ? gap * 0.75 : gap);
  return {
    width,
    height,
    left: Math.min(isNarrow ? 64 : 110, 18 + 8 * maxNameLength),
    axisBottom,
    lanesTop,
    lanes,
    gap,
  };
}

/** Assigns each interval the first row that is free at its start, or the last row if none is. */
export function rowsOf(
  intervals: readonly { readonly fromMs: number; readonly toMs: number }[],
  maxRows: number,
): Uint8Array {
  const freeMs: number[] = [];
  return Uint8Array.from(intervals, ({ fromMs, toMs }) => {
    let row = freeMs.findIndex((free) => free <= fromMs);
    if (row < 0) row = Math.min(freeMs.length, maxRows - 1);
    freeMs[row] = Math.max(freeMs[row] ?? Number.NEGATIVE_INFINITY, toMs);
    return row;
  });
}

/** The client operations of one node, sorted by invocation time. */
export interface OperationLane {
  readonly operations: readonly Operation[];
  readonly rows: Uint8Array;
  /** The running maximum of the operations' completion times. */
  readonly latestEndMs: Float64Array;
}

export function operationLanes(model: Model): readonly OperationLane[] {
  const lanes: Operation[][] = model.nodes.map(() => []);
  for (const operation of model.operations) lanes[operation.node]?.push(operation);
  return lanes.map((operations) => {
    const latestEndMs = new Float64Array(operations.length);
    let latest = Number.NEGATIVE_INFINITY;
    operations.forEach(({ completedMs }, at) => {
      latest = Math.max(latest, completedMs);
      latestEndMs[at] = latest;
    });
    const intervals = operations.map(({ invokedMs, completedMs }) => ({
      fromMs: invokedMs,
      toMs: completedMs,
    }));
    return { operations, rows: rowsOf(intervals, maxOperationRows), latestEndMs };
  });
}

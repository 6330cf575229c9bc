/** Plots series with one value per time interval, such as throughput, availability or messages per operation. */

import { roundUp } from '../../format.ts';
import type { Curve, Fault, Span } from '../../timeline.ts';
import type { Brush } from './brush.ts';
import type { Plot } from './plot.ts';

/** The area between two curves. */
export interface Area {
  readonly colour: string;
  readonly low: readonly (number | null)[];
  readonly high: readonly (number | null)[];
}

export interface BinsPlotOptions {
  readonly heightPx: number;
  readonly intervals: readonly Span[];
  readonly faults: readonly Fault[];
  readonly curves: readonly Curve[];
  readonly areas?: readonly Area[];
  /** The top of the scale. Default: the largest value, rounded up. */
  readonly max?: number;
  readonly label: (value: number) => string;
  /** Returns extra tooltip lines for the time interval with the given index. */
  readonly extraTooltipLines?: (at: number) => readonly string[];
}

export class BinsPlot implements Plot {
  readonly heightPx: number;
  readonly #options: BinsPlotOptions;
  readonly #max: number;

  constructor(options: BinsPlotOptions) {
    this.heightPx = options.heightPx;
    this.#options = options;
    const values = options.curves.flatMap((curve) => curve.values.map((value) => value ?? 0));
    const largest = values.reduce((max, value) => Math.max(max, value), 0);
    this.#max = options.max ?? roundUp(largest, [1, 2, 4, 5]);
  }

  draw(brush: Brush): void {
    const { faults, curves, areas = [], label } = this.#options;
    // Do not shade the background during faults if the plot has filled areas, because the colours would blend.
    brush.clipped(() => brush.faults(faults, areas.length > 0 ? 0 : undefined));
    for (const fraction of [0, 0.5, 1]) brush.gridLine(fraction, label(fraction * this.#max));
    brush.clipped(() => {
      for (const area of areas) this.#area(brush, area);
      for (const curve of curves) this.#curve(brush, curve);
    });
    brush.timeAxis();
  }

  /** Draws a series as a step line, because each value applies to a whole time interval. */
  #curve(brush: Brush, { colour, values, isDashed = false }: Curve): void {
    const { context } = brush;
    context.strokeStyle = brush.colour(colour);
    context.lineWidth = 2;
    context.lineJoin = 'round';
    context.setLineDash(isDashed ? [5, 3] : []);
    context.beginPath();
    let isPenDown = false;
    for (const [at, value] of values.entries()) {
      if (value === null) {
        isPenDown = false;
        continue;
      }
      const y = brush.y(value / this.#max);
      const { from, to } = this.#intervalPx(brush, at);
      if (isPenDown) context.lineTo(from, y);
      else context.moveTo(from, y);
      context.lineTo(to, y);
      isPenDown = true;
    }
    context.stroke();
    context.setLineDash([]);
  }

  #area(brush: Brush, { colour, low, high }: Area): void {
    const { context } = brush;
    context.fillStyle = brush.colour(colour);
    context.globalAlpha = 0.16;
    for (const [at, value] of high.entries()) {
      const bottom = low[at] ?? null;
      if (value === null || bottom === null) continue;
      const { from, to } = this.#intervalPx(brush, at);
      const y = brush.y(value / this.#max);
      context.fillRect(from, y, to - from, brush.y(bottom / this.#max) - y);
    }
    context.globalAlpha = 1;
  }

  /** Where an interval begins and ends, in pixels. */
  #intervalPx(brush: Brush, at: number): { readonly from: number; readonly to: number } {
    const { fromMs = 0, toMs = 0 } = this.#options.intervals[at] ?? {};
    return { from: brush.x(fromMs), to: brush.x(toMs) };
  }

  describe(timeMs: number): string {
    const { intervals, curves, label, extraTooltipLines } = this.#options;
    const at = intervals.findLastIndex(({ fromMs }) => fromMs <= timeMs);
    const known = curves.filter((curve) => (curve.values[at] ?? null) !== null);
    if (known.length === 0) return '';
    const seconds = (ms: number): string => String(Number((ms / 1000).toFixed(3)));
    const { fromMs = 0, toMs = 0 } = intervals[at] ?? {};
    return [
      `${seconds(fromMs)} to ${seconds(toMs)} s`,
      ...known.map(({ name, values }) => `${name}: ${label(values[at] ?? 0)}`),
      ...(extraTooltipLines?.(at) ?? []),
    ].join('\n');
  }
}

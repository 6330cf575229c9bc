/** Plots latency: one dot for each operation, at the time of its invocation, on a logarithmic scale. */

import { type Brush, left } from '../../../../../observe/pages/browser/plots/brush.ts';
import type { Plot } from '../../../../../observe/pages/browser/plots/plot.ts';
import type { Fault } from '../../../../../observe/pages/timeline.ts';
import { firstAbove } from '../../../../model/collections.ts';
import { outcomes } from '../../report/data.ts';
import type { Outcome } from '../../report/input.ts';
import type { Operations } from './operations.ts';

/** The maximum distance in pixels at which the pointer still selects a dot. */
const hitRadiusPx = 14;

/**
 * The marker of each outcome, distinguishable without colour: a dot, a ring, a cross, a diamond. `covers` returns
 * whether a point of the marker is filled, for x and y from -1 to 1.
 */
const marks: { readonly [O in Outcome]: Mark } = {
  ok: { colour: 'ok', size: 3, covers: () => true },
  no: { colour: 'ok', size: 5, covers: (x, y) => Math.abs(Math.hypot(x, y) - 0.75) < 0.3 },
  fail: { colour: 'fail', size: 6, covers: (x, y) => Math.abs(Math.abs(x) - Math.abs(y)) < 0.3 },
  info: { colour: 'info', size: 7, covers: (x, y) => Math.abs(x) + Math.abs(y) <= 1 },
};

interface Mark {
  readonly colour: string;
  /** The marker's width and height, in CSS pixels. */
  readonly size: number;
  readonly covers: (x: number, y: number) => boolean;
}

export interface Dot {
  readonly at: number;
  readonly x: number;
  readonly y: number;
}

export class LatencyPlot implements Plot {
  readonly heightPx: number;
  readonly #operations: Operations;
  readonly #faults: readonly Fault[];
  readonly #low: number;
  readonly #high: number;
  /** The vertical position of each operation, as a fraction of the plot's height. */
  readonly #yFractions: Float64Array;
  /** Operation indexes by outcome, in invocation order. `#missed` lists the servable requests that went unserved. */
  readonly #byOutcome: readonly (readonly [Outcome, Int32Array])[];
  readonly #missed: Int32Array;
  #brush: Brush | null = null;

  constructor(operations: Operations, faults: readonly Fault[], heightPx: number) {
    this.heightPx = heightPx;
    this.#operations = operations;
    this.#faults = faults;
    let [minMs, maxMs] = [Number.POSITIVE_INFINITY, 1];
    for (const ms of operations.durationMs) {
      if (ms > 0 && ms < minMs) minMs = ms;
      if (ms > maxMs) maxMs = ms;
    }
    // Pad the range so that no dot is clipped, and make it span at least a factor of ten.
    this.#low = Math.max(-2, Math.min(Math.log10(minMs), Math.log10(maxMs) - 0.8) - 0.1);
    this.#high = Math.log10(maxMs) + 0.12;
    this.#yFractions = operations.durationMs.map((ms) => this.#yFractionOf(ms));
    const where = (is: (at: number) => boolean): Int32Array =>
      Int32Array.from(operations.startMs.keys()).filter(is);
    this.#byOutcome = outcomes.map((outcome) => [
      outcome,
      where((at) => operations.outcomeOf(at) === outcome),
    ]);
    this.#missed = where((at) => operations.isMissed(at));
  }

  draw(brush: Brush): void {
    this.#brush = brush;
    brush.clipped(() => brush.faults(this.#faults));
    for (const ms of this.#gridLatencies())
      brush.gridLine(this.#yFractionOf(ms), formatLatency(ms));
    brush.clipped(() => {
      this.#drawDots(brush);
      this.#drawRings(brush);
    });
    brush.timeAxis();
  }

  /**
   * Writes the dots directly into an `ImageData`. For 100,000 dots, that is ten times faster than drawing rectangles.
   */
  #drawDots(brush: Brush): void {
    const { context, plotWidth, plotHeight } = brush;
    const scale = devicePixelRatio;
    const image = new ImageData(Math.ceil(plotWidth * scale), Math.ceil(plotHeight * scale));
    const pixels = new Uint32Array(image.data.buffer);
    // Failures are drawn on top.
    for (const [outcome, indexes] of this.#byOutcome) {
      const colour = pixelOf(brush.colour(marks[outcome].colour));
      const { size, inked: filledPixels } = rasterizeMark(marks[outcome], scale);
      this.#forEachPixel(brush, indexes, (x, y) => {
        const fromX = Math.round((x - left) * scale - size / 2);
        const fromY = Math.round((y - brush.top) * scale - size / 2);
        for (const [column, row] of filledPixels) {
          const [toX, toY] = [fromX + column, fromY + row];
          const isInside = toX >= 0 && toX < image.width && toY >= 0 && toY < image.height;
          if (isInside) pixels[toY * image.width + toX] = colour;
        }
      });
    }
    const layer = document.createElement('canvas');
    layer.width = image.width;
    layer.height = image.height;
    layer.getContext('2d')?.putImageData(image, 0, 0);
    context.drawImage(layer, left, brush.top, image.width / scale, image.height / scale);
  }

  #drawRings(brush: Brush): void {
    const { context } = brush;
    context.strokeStyle = brush.colour('missed');
    context.lineWidth = 1.5;
    this.#forEachPixel(brush, this.#missed, (x, y) => {
      context.beginPath();
      context.arc(x, y, 5, 0, 2 * Math.PI);
      context.stroke();
    });
  }

  /** Calls `visit` once for each pixel that holds at least one of the given operations. */
  #forEachPixel(brush: Brush, indexes: Int32Array, visit: (x: number, y: number) => void): void {
    const { startMs } = this.#operations;
    const columns = Math.ceil(brush.width) + 1;
    const taken = new Uint8Array(columns * (Math.ceil(brush.height) + 1));
    const [fromMs, toMs] = [brush.timeAt(left), brush.timeAt(brush.width)];
    const scale = brush.x(fromMs + 1) - left;
    const [top, height] = [brush.y(1), brush.plotHeight];
    const first = firstAbove(indexes.length, (nth) => (startMs[indexes[nth] ?? 0] ?? 0) >= fromMs);
    for (let nth = first; nth < indexes.length; nth++) {
      const at = indexes[nth] ?? 0;
      const timeMs = startMs[at] ?? 0;
      if (timeMs > toMs) return;
      const x = Math.round(left + (timeMs - fromMs) * scale);
      const y = Math.round(top + height * (1 - (this.#yFractions[at] ?? 0)));
      const place = y * columns + x;
      if (taken[place] === 1) continue;
      taken[place] = 1;
      visit(x, y);
    }
  }

  #y(brush: Brush, at: number): number {
    return brush.y(this.#yFractions[at] ?? 0);
  }

  /** Maps a latency to a fraction of the plot's height. */
  #yFractionOf(ms: number): number {
    const power = Math.log10(Math.max(10 ** this.#low, ms));
    return (power - this.#low) / (this.#high - this.#low);
  }

  /**
   * The latencies that get a grid line: powers of ten, and also 2 and 5 times each power if the axis range is narrow.
   */
  #gridLatencies(): number[] {
    const factors = this.#high - this.#low < 2 ? [1, 2, 5] : [1];
    const levels: number[] = [];
    for (let power = Math.floor(this.#low); power <= this.#high; power++) {
      levels.push(...factors.map((factor) => factor * 10 ** power));
    }
    return levels.filter((ms) => ms >= 10 ** this.#low && ms <= 10 ** this.#high);
  }

  /** The operation whose dot is nearest to (x, y); null if no dot is close enough. */
  nearest(x: number, y: number): Dot | null {
    const brush = this.#brush;
    if (brush === null) return null;
    const operations = this.#operations;
    let found: Dot | null = null;
    let nearest = hitRadiusPx ** 2;
    for (
      let at = operations.firstFrom(brush.timeAt(x - hitRadiusPx));
      at < operations.count;
      at++
    ) {
      const dotX = brush.x(operations.startMs[at] ?? 0);
      if (dotX > x + hitRadiusPx) break;
      const dotY = this.#y(brush, at);
      const distance = (dotX - x) ** 2 + (dotY - y) ** 2;
      if (distance > nearest) continue;
      nearest = distance;
      found = { at, x: dotX, y: dotY };
    }
    return found;
  }

  describe(timeMs: number, y: number): string {
    const dot = this.nearest(this.#brush?.x(timeMs) ?? 0, y);
    return dot === null ? '' : this.#operations.describe(dot.at);
  }
}

/** Rasterizes an outcome's marker for a screen with `scale` device pixels per CSS pixel. */
function rasterizeMark({ size: cssSize, covers }: Mark, scale: number) {
  const size = Math.max(1, Math.round(cssSize * scale));
  const across = (at: number): number => (2 * at + 1) / size - 1;
  const filledPixels: (readonly [column: number, row: number])[] = [];
  for (let row = 0; row < size; row++) {
    for (let column = 0; column < size; column++) {
      if (covers(across(column), across(row))) filledPixels.push([column, row]);
    }
  }
  return { size, inked: filledPixels };
}

/** Converts a `#rrggbb` colour to an opaque 32-bit pixel in the byte order of `ImageData`. */
function pixelOf(colour: string): number {
  const rgb = Number.parseInt(colour.trim().slice(1), 16);
  return (0xff000000 | ((rgb & 0xff) << 16) | (rgb & 0xff00) | (rgb >> 16)) >>> 0;
}

function formatLatency(ms: number): string {
  return ms >= 1000 ? `${Number((ms / 1000).toPrecision(3))} s` : `${Number(ms.toPrecision(3))} ms`;
}

/** Draws the common parts of a plot: frame, time axis, and faults in the background. */

import { roundUp } from '../../format.ts';
import { type Fault, faultClass, type Span } from '../../timeline.ts';
import { sizeCanvas } from './size-canvas.ts';

export const left = 62;
export const right = 8;
const top = 6;
const bottom = 20;
/** The height of the strip that each kind of fault gets at the top of a plot. */
const stripHeight = 5;

export class Brush {
  readonly context: CanvasRenderingContext2D;
  /** The dimensions of the canvas and its plot area, in CSS pixels. */
  readonly width: number;
  readonly height: number;
  readonly top: number = top;
  readonly plotWidth: number;
  readonly plotHeight: number;
  readonly #view: Span;
  readonly #style: CSSStyleDeclaration;

  constructor(canvas: HTMLCanvasElement, height: number, view: Span) {
    const context = sizeCanvas(canvas, canvas.clientWidth, height);
    if (context === null) throw new Error('the canvas has no 2D context');
    this.context = context;
    this.width = canvas.clientWidth;
    this.height = height;
    this.plotWidth = Math.max(1, this.width - left - right);
    this.plotHeight = height - top - bottom;
    this.#view = view;
    this.#style = getComputedStyle(document.documentElement);
    context.font = '12px system-ui, sans-serif';
    context.textBaseline = 'middle';
  }

  colour(name: string): string {
    return this.#style.getPropertyValue(`--${name}`) || this.#style.getPropertyValue('--soft');
  }

  x(timeMs: number): number {
    const { fromMs, toMs } = this.#view;
    return left + (this.plotWidth * (timeMs - fromMs)) / (toMs - fromMs);
  }

  /** Converts an x coordinate on the canvas to a time. This is the inverse of `x`. */
  timeAt(x: number): number {
    const { fromMs, toMs } = this.#view;
    return fromMs + ((x - left) / this.plotWidth) * (toMs - fromMs);
  }

  /** Converts a fraction of the plot's height (0 at the bottom, 1 at the top) to a y coordinate. */
  y(fraction: number): number {
    return top + this.plotHeight * (1 - fraction);
  }

  /** Calls `draw`, clipped to the plot area. */
  clipped(draw: () => void): void {
    const { context } = this;
    context.save();
    context.beginPath();
    context.rect(left, 0, this.plotWidth, top + this.plotHeight + 1);
    context.clip();
    draw();
    context.restore();
  }

  /** Draws a labelled horizontal grid line at a fraction of the plot's height. */
  gridLine(fraction: number, label: string): void {
    const { context } = this;
    const y = Math.round(this.y(fraction)) + 0.5;
    context.strokeStyle = this.colour('line');
    context.lineWidth = 1;
    context.beginPath();
    context.moveTo(left, y);
    context.lineTo(left + this.plotWidth, y);
    context.stroke();
    this.label(label, y);
  }

  /** Writes a label to the left of the plot. */
  label(text: string, y: number): void {
    const { context } = this;
    context.fillStyle = this.colour('soft');
    context.textAlign = 'right';
    context.fillText(text, left - 7, y, left - 8);
  }

  /** @param formatTime labels a tick; by default, with the seconds since time 0 */
  timeAxis(formatTime?: (ms: number) => string): void {
    const { context } = this;
    const { fromMs, toMs } = this.#view;
    const maxTicks = Math.max(3, Math.floor(this.plotWidth / 90));
    const step = roundUp(Math.max(1e-6, (toMs - fromMs) / maxTicks));
    const digits = Math.max(0, -Math.floor(Math.log10(step / 1000) + 1e-9));
    const y = top + this.plotHeight;
    context.fillStyle = this.colour('soft');
    context.strokeStyle = this.colour('line');
    context.lineWidth = 1;
    context.textAlign = 'center';
    context.beginPath();
    context.moveTo(left, y + 0.5);
    context.lineTo(left + this.plotWidth, y + 0.5);
    for (let tick = Math.ceil(fromMs / step); tick * step <= toMs; tick++) {
      const x = Math.round(this.x(tick * step)) + 0.5;
      context.moveTo(x, y);
      context.lineTo(x, y + 4);
      const text = formatTime?.(tick * step) ?? `${((tick * step) / 1000).toFixed(digits)} s`;
      // Keep the label inside the canvas.
      const half = context.measureText(text).width / 2;
      context.fillText(text, Math.min(this.width - half, x), y + 12);
    }
    context.stroke();
  }

  /**
   * Tints the background during faults. Each kind also gets a strip at the top, to distinguish overlapping faults.
   *
   * @param tint the opacity of the background; 0 draws only the strips
   */
  faults(faults: readonly Fault[], tint: number = 0.16): void {
    const { context } = this;
    const kinds = [...new Set(faults.map(({ kind }) => kind))];
    for (const [lane, kind] of kinds.entries()) {
      context.fillStyle = this.colour(faultClass(kind));
      for (const { fromMs, toMs } of mergeOverlapping(faults.filter((it) => it.kind === kind))) {
        const x = Math.max(left - 1, this.x(fromMs));
        const width = Math.max(1, Math.min(this.width, this.x(toMs)) - x);
        if (x > this.width || this.x(toMs) < left) continue;
        context.globalAlpha = tint;
        context.fillRect(x, top, width, this.plotHeight);
        context.globalAlpha = 1;
        context.fillRect(x, top + stripHeight * lane, width, stripHeight - 1);
      }
    }
  }

  /** Hatches a rectangle, so that the content underneath stays visible. */
  hatch(colour: string, x: number, y: number, width: number, height: number, gap: number): void {
    const { context } = this;
    context.save();
    context.beginPath();
    context.rect(x, y, width, height);
    context.clip();
    context.strokeStyle = this.colour(colour);
    context.lineWidth = 1.4;
    context.beginPath();
    const first = Math.max(x, left) - height;
    for (let at = first - (first % gap); at < Math.min(x + width, this.width); at += gap) {
      context.moveTo(at, y + height);
      context.lineTo(at + height, y);
    }
    context.stroke();
    context.lineWidth = 1;
    context.strokeRect(x + 0.5, y + 0.5, width - 1, height - 1);
    context.restore();
  }
}

/** Merges overlapping fault intervals, so that the background is not shaded twice. */
function mergeOverlapping(faults: readonly Fault[]): { fromMs: number; toMs: number }[] {
  const merged: { fromMs: number; toMs: number }[] = [];
  for (const { fromMs, toMs } of faults) {
    const last = merged.at(-1);
    if (last !== undefined && fromMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
    else merged.push({ fromMs, toMs });
  }
  return merged;
}

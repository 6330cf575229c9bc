/** Small plots of the rates and latencies of the last minutes. A missing metric has no plot. */

import { formatAmount, formatDuration, type Unit } from '../../format.ts';
import { element } from '../parts/data.ts';
import { draw, type Shape, shape } from '../parts/shapes.ts';
import { Tip } from '../parts/tip.ts';
import { BinsPlot } from '../plots/bins-plot.ts';
import { paint } from '../plots/plot.ts';
import type { Sample, Scrape } from './prometheus-text.ts';
import { Line, type Source } from './time-series.ts';

interface LineSpec {
  readonly name: string;
  readonly source: Source;
  readonly colour: string;
}

export interface PlotSpec {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly LineSpec[];
  /** Whether to show the plot even when it has no data. */
  readonly isAlwaysShown?: boolean;
}

/** The theme colours of a plot's first and second lines. */
const primaryColour = 'accent';
export const secondaryColour = 'candidate';

export const rate = (
  name: string,
  family: string,
  colour: string = primaryColour,
  where: (labels: Sample['labels']) => boolean = () => true,
): LineSpec => ({ name, source: { kind: 'rate', family, where }, colour });

export const value = (name: string, family: string, colour: string = primaryColour): LineSpec => ({
  name,
  source: { kind: 'value', family },
  colour,
});

export const latency = (title: string, family: string): PlotSpec => ({
  title,
  unit: 'seconds',
  lines: [
    { name: 'median', source: { kind: 'quantile', family, quantile: 0.5 }, colour: primaryColour },
    { name: 'p99', source: { kind: 'quantile', family, quantile: 0.99 }, colour: secondaryColour },
  ],
});

const heightPx = 84;
/** The limits of the time range that a plot shows. */
const minShownMs = 60_000;
const maxShownMs = 300_000;

interface Card extends PlotSpec {
  readonly lines: readonly (LineSpec & { readonly line: Line })[];
}

export class Plots {
  readonly #cards: readonly Card[];
  readonly #tip = new Tip();

  constructor(plots: readonly PlotSpec[]) {
    this.#cards = plots.map((plot) => ({
      ...plot,
      lines: plot.lines.map((line) => ({ ...line, line: new Line(line.source) })),
    }));
  }

  /** Appends a point from `scrape` to every plotted line. An empty scrape leaves a gap in the lines. */
  add(scrape: Scrape, atMs: number): void {
    for (const { lines } of this.#cards) for (const { line } of lines) line.add(scrape, atMs);
  }

  draw(nowMs: number): void {
    const shown = this.#cards.filter(
      ({ isAlwaysShown, lines }) =>
        isAlwaysShown === true ||
        lines.some(({ line }) => line.points.some((point) => point.value !== null)),
    );
    draw(element('#plots'), shown.map(cardShape));
    const canvases = element('#plots').querySelectorAll('canvas');
    for (const [position, card] of shown.entries())
      this.#paint(canvases.item(position), card, nowMs);
  }

  /** Draws one plot. Times on its axis are relative to now, so the axis ends at 0. */
  #paint(canvas: HTMLCanvasElement, { unit, lines }: Card, nowMs: number): void {
    const times = lines[0]?.line.points.map(({ atMs }) => atMs - nowMs) ?? [];
    const plot = new BinsPlot({
      heightPx,
      intervals: times.map((toMs, position) => ({ fromMs: times[position - 1] ?? toMs, toMs })),
      faults: [],
      curves: lines.map(({ name, colour, line }) => ({
        name,
        colour,
        values: line.points.map(({ value }) => value),
      })),
      label: (value) => formatValue(value, unit),
    });
    const shownMs = Math.min(maxShownMs, Math.max(minShownMs, -(times[0] ?? 0)));
    paint(canvas, plot, { fromMs: -shownMs, toMs: 0 }, this.#tip);
    canvas.ariaLabel += `, in the last ${formatDuration(shownMs)}`;
  }
}

function cardShape({ title, unit, lines }: Card): Shape {
  const latest = lines.map(({ name, colour, line }) =>
    shape('span', {}, [
      shape('i', { style: `background:var(--${colour})` }),
      shape('span', {}, `${name} `),
      shape('strong', {}, formatValue(line.points.at(-1)?.value ?? null, unit)),
    ]),
  );
  return shape('div', { class: 'plot' }, [
    shape('h3', {}, title),
    shape('p', {}, latest),
    shape('canvas', { role: 'img', 'aria-label': title, style: `height:${heightPx}px` }),
  ]);
}

function formatValue(value: number | null, unit: Unit): string {
  return value === null ? '–' : formatAmount(unit === 'percent' ? 100 * value : value, unit);
}

/** Shows the member's current metrics, and plots the recent history that the member keeps. */

import { formatAmount, formatCount } from '../../format.ts';
import type { HistogramName, MetricsSample, Recent, ValueName } from '../../store-recent.ts';
import { latency, type PlotSpec, Plots, rate, secondaryColour, value } from '../live/plots.ts';
import type { Sample, Scrape } from '../live/prometheus-text.ts';
import { element } from '../parts/data.ts';
import { draw, shape } from '../parts/shapes.ts';

const plots: readonly PlotSpec[] = [
  {
    title: 'Requests',
    unit: 'perSecond',
    lines: [
      rate('reads', 'reads'),
      rate('writes', 'writes', secondaryColour),
      rate('failed', 'failures', 'down'),
    ],
  },
  latency('Read latency', 'readSeconds'),
  latency('Write latency', 'writeSeconds'),
  latency('WAL fsync latency', 'syncSeconds'),
  {
    title: 'CPU usage (% of one core)',
    unit: 'percent',
    lines: [rate('used', 'processorSeconds')],
  },
  { title: 'Memory', unit: 'bytes', lines: [value('resident', 'residentBytes')] },
];

/** The request timeout. A paused member accepts the connection, but never responds. */
const timeoutMs = 4000;

/** A plot shows a gap between samples that are further apart than this. */
const gapMs = 5000;

export class Rates {
  readonly #plots = new Plots(plots.map((plot) => ({ isAlwaysShown: true, ...plot })));
  #incarnation = '';
  #latest: MetricsSample | null = null;
  /** The page's clock minus the member's. */
  #clockOffsetMs = 0;
  /** The time of the last plotted point, by the browser's clock; null if the plots currently end in a gap. */
  #drawnMs: number | null = null;

  /** The member's latest metrics. */
  get values(): MetricsSample['values'] {
    return this.#latest?.values ?? {};
  }

  /** Fetches new metrics and redraws the plots. Resolves to whether the member responded. */
  async refresh(): Promise<boolean> {
    const recent = await this.#fetchRecent().catch(() => null);
    if (recent === null) this.#breakLines();
    else this.#add(recent);
    drawTiles(this.values);
    // Draw twice the first time, because a plot's width is known only after it has been drawn once.
    if (element('#plots').childElementCount === 0) this.#plots.draw(Date.now());
    this.#plots.draw(Date.now());
    return recent !== null;
  }

  async #fetchRecent(): Promise<Recent | null> {
    const path = `recent?incarnation=${this.#incarnation}&after=${this.#latest?.atMs ?? 0}`;
    const response = await fetch(path, {
      signal: AbortSignal.timeout(timeoutMs),
      cache: 'no-store',
    });
    return response.ok ? ((await response.json()) as Recent) : null;
  }

  #add({ incarnation, nowMs, bounds, moments }: Recent): void {
    const clockOffsetMs = Date.now() - nowMs;
    // Leave a gap in the plots if the member restarted, or if the clock offset jumped because the browser's or the
    // member's host was suspended or had its clock set.
    if (
      incarnation !== this.#incarnation ||
      Math.abs(clockOffsetMs - this.#clockOffsetMs) > gapMs
    ) {
      this.#breakLines();
      this.#clockOffsetMs = clockOffsetMs;
    }
    if (incarnation !== this.#incarnation) this.#latest = null;
    this.#incarnation = incarnation;
    for (const moment of moments) {
      const atMs = moment.atMs + this.#clockOffsetMs;
      if (atMs - (this.#drawnMs ?? atMs) > gapMs) this.#breakLines();
      this.#plots.add(scrapeOf(moment, bounds), atMs);
      this.#drawnMs = atMs;
      this.#latest = moment;
    }
  }

  #breakLines(): void {
    if (this.#drawnMs !== null) this.#plots.add(new Map(), this.#drawnMs + 1);
    this.#drawnMs = null;
  }
}

function scrapeOf({ values, histograms }: MetricsSample, bounds: Recent['bounds']): Scrape {
  const scrape = new Map<string, readonly Sample[]>();
  for (const [name, value] of Object.entries(values)) scrape.set(name, [{ labels: {}, value }]);
  for (const [name, counts] of Object.entries(histograms)) {
    const le = (at: number): string => String(bounds[name as HistogramName]?.[at] ?? '+Inf');
    scrape.set(
      `${name}_bucket`,
      counts.map((value, at) => ({ labels: { le: le(at) }, value })),
    );
  }
  return scrape;
}

function drawTiles(values: MetricsSample['values']): void {
  const size = (bytes: number): string => formatAmount(bytes, 'bytes');
  const quota = values.quotaBytes ? ` (quota ${size(values.quotaBytes)})` : '';
  const tiles: readonly (readonly [ValueName, (value: number) => string, what: string])[] = [
    ['keys', formatCount, 'keys'],
    ['revision', formatCount, 'revision'],
    ['stateBytes', size, `state${quota}`],
    ['watches', formatCount, 'watches'],
    ['leases', formatCount, 'leases'],
  ];
  const shapes = tiles.flatMap(([name, text, what]) => {
    const known = values[name];
    return known === undefined
      ? []
      : [shape('div', {}, [shape('strong', {}, text(known)), shape('span', {}, what)])];
  });
  draw(element('#tiles'), shapes);
}

/** Creates the canvas plots of the cluster's metrics. */

import type { Graph } from '../../cluster/graphs.ts';
import { formatAmount } from '../../format.ts';
import { type Fault, faultClass, faultLabel, type Span } from '../../timeline.ts';
import { element } from '../parts/data.ts';
import { draw, legendKey, shape } from '../parts/shapes.ts';
import { BinsPlot } from '../plots/bins-plot.ts';
import type { Plot } from '../plots/plot.ts';

const heightPx = 130;

/** Puts a heading, a legend and a canvas for each graph into `#graphs`. Returns the plots by `data-plot`. */
export function graphPlots(
  graphs: readonly Graph[],
  intervals: readonly Span[],
  faults: readonly Fault[],
): { readonly [title: string]: Plot } {
  const faultKeys = [...new Set(faults.map(({ kind }) => kind))].map((kind) =>
    legendKey({ class: `swatch ${faultClass(kind)}` }, faultLabel(kind)),
  );
  const shapes = graphs.flatMap(({ title, curves }) => {
    const keys = curves.map(({ name, colour }) =>
      legendKey({ class: 'line', style: `color:var(--${colour})` }, name),
    );
    // A fixed height prevents layout shifts while the canvas is redrawn.
    const canvas = {
      'data-plot': title,
      role: 'img',
      'aria-label': title,
      style: `height:${heightPx}px`,
    };
    return [
      shape('h2', {}, title),
      shape('p', { class: 'legend' }, [...keys, ...faultKeys]),
      shape('canvas', canvas),
    ];
  });
  draw(element('#graphs'), shapes);
  return Object.fromEntries(
    graphs.map(({ title, unit, curves }) => {
      const label = (value: number): string => formatAmount(value, unit);
      return [title, new BinsPlot({ heightPx, intervals, faults, curves, label })];
    }),
  );
}

/** The common interface of the plots. */

import type { Span } from '../../timeline.ts';
import type { Tip } from '../parts/tip.ts';
import { Brush } from './brush.ts';

export interface Plot {
  readonly heightPx: number;
  draw(brush: Brush): void;
  /** The tooltip text for the point at `timeMs`, `y` pixels below the plot's top; empty if there is no tooltip. */
  describe(timeMs: number, y: number): string;
}

/** Draws the time range `view` of a plot, and shows its tooltips in `tip`. Returns the brush, which knows the scale. */
export function paint(canvas: HTMLCanvasElement, plot: Plot, view: Span, tip: Tip): Brush {
  const brush = new Brush(canvas, plot.heightPx, view);
  plot.draw(brush);
  canvas.onpointerleave = () => tip.hide();
  canvas.onpointermove = ({ offsetX, offsetY, clientX, clientY }) =>
    tip.show(plot.describe(brush.timeAt(offsetX), offsetY), clientX, clientY);
  return brush;
}

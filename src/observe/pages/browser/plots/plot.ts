/** The common interface of the plots. */

import type { Brush } from './brush.ts';

export interface Plot {
  readonly heightPx: number;
  draw(brush: Brush): void;
  /** The tooltip at a time and a height, in pixels from the plot's top; empty when there is none. */
  describe(timeMs: number, y: number): string;
}

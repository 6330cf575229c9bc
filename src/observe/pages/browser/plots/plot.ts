/** The common interface of the plots. */

import type { Brush } from './brush.ts';

export interface Plot {
  readonly heightPx: number;
  draw(brush: Brush): void;
  /** The tooltip text for the point at `timeMs`, `y` pixels below the plot's top; empty if there is no tooltip. */
  describe(timeMs: number, y: number): string;
}

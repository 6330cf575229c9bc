/** The input for drawing: the run, the visible time range, and the reader's settings. */

import type { Cone } from './causes.ts';
import type { TimeIndex } from './filter.ts';
import type { Layout, OperationLane } from './layout.ts';
import type { Fault, Mark, Model, Operation, Span } from './model.ts';
import type { Palette } from './palette.ts';
import type { View } from './view.ts';

export type Selection =
  | { readonly kind: 'message'; readonly message: number }
  | { readonly kind: 'operation'; readonly operation: Operation }
  | { readonly kind: 'span'; readonly span: Span }
  | { readonly kind: 'mark'; readonly mark: Mark }
  | { readonly kind: 'fault'; readonly fault: Fault }
  | { readonly kind: 'index'; readonly index: number }
  | { readonly kind: 'moment'; readonly atMs: number; readonly node: number | null };

/** The messages that are causally related to the selection. */
export interface CausalHighlight {
  /** The selected message, its causes and its effects. */
  readonly chain: ReadonlySet<number>;
  readonly cone: Cone | null;
}

export interface Scene {
  readonly model: Model;
  readonly view: View;
  readonly palette: Palette;
  readonly operations: readonly OperationLane[];
  readonly faultRows: Uint8Array;
  layout: Layout;
  /** The messages that pass the filter, by group. */
  shown: readonly TimeIndex[];
  selection: Selection | null;
  related: CausalHighlight | null;
  isConeShown: boolean;
  /** The arrows of the last frame, for hit testing. */
  drawn: DrawnArrows;
}

/** The message arrows that were drawn in one animation frame, as line segments in CSS pixels. */
export interface DrawnArrows {
  readonly messages: Int32Array;
  /** x1, y1, x2, y2 of each arrow. */
  readonly lines: Float32Array;
  count: number;
  /** The groups that are too dense for arrows, and the number of their messages in the visible range. */
  dense: readonly number[];
  denseCount: number;
}

export function xOf(scene: Scene, ms: number): number {
  const { layout, view } = scene;
  return layout.left + ((ms - view.fromMs) / view.spanMs) * (layout.width - layout.left);
}

export function msAt(scene: Scene, x: number): number {
  const { layout, view } = scene;
  return view.fromMs + ((x - layout.left) / (layout.width - layout.left)) * view.spanMs;
}

/** The index of the lane at the canvas coordinate `y`; null between lanes. */
export function laneAt(scene: Scene, y: number): number | null {
  const at = scene.layout.lanes.findIndex(({ top, bottom }) => y >= top - 2 && y <= bottom + 2);
  return at < 0 ? null : at;
}

/** The start time of the selected item, or null if the trace has no time for it. */
export function startTimeOf(selection: Selection, { model }: Pick<Scene, 'model'>): number | null {
  switch (selection.kind) {
    case 'message':
      return model.messages.sentMs[selection.message] ?? null;
    case 'operation':
      return selection.operation.invokedMs;
    case 'span':
      return selection.span.fromMs;
    case 'mark':
      return selection.mark.atMs;
    case 'fault':
      return selection.fault.fromMs;
    case 'moment':
      return selection.atMs;
    case 'index': {
      const firsts = model.progress.flatMap(({ atMs, lastIndex }) => {
        const at = lastIndex.findIndex((last) => last >= selection.index);
        return at < 0 ? [] : [atMs[at] ?? 0];
      });
      return firsts.length === 0 ? null : Math.min(...firsts);
    }
  }
}

/** Sizes and redraws the diagram's two canvases: the main plot, and the overview strip above it. */

import { element } from '../../../../../observe/pages/browser/parts/data.ts';
import { sizeCanvas } from '../../../../../observe/pages/browser/plots/size-canvas.ts';
import { chooseArrows, drawArrows, emptyDrawnArrows } from './draw-arrows.ts';
import { drawDensity, drawOmittedRanges } from './draw-density.ts';
import { drawAxis, drawFaults, drawLanes, drawNames } from './draw-lanes.ts';
import { drawCone, drawIndex, drawMarks, drawMoment } from './draw-marks.ts';
import { drawStepAxis, drawStepLabels } from './draw-steps.ts';
import { applyFilter, defaultFilter, type Filter } from './filter.ts';
import { layOut, operationLanes, rowsOf } from './layout.ts';
import type { Model } from './model.ts';
import { Overview } from './overview.ts';
import { Palette } from './palette.ts';
import type { Scene } from './scene.ts';
import { View } from './view.ts';

const maxFaultRows = 4;
/** In a stepwise diagram, the label of a fault may take this many steps. */
const faultLabelSteps = 3;

export class Canvases {
  readonly canvas: HTMLCanvasElement = element('#plot');
  readonly overview: Overview;
  readonly scene: Scene;
  /** Called after each redraw, for example when the visible time range has changed. */
  onChange: () => void = () => {};
  #isFrameDue = false;
  /** How many frames were drawn, and how long the last one took, in milliseconds. */
  frames = 0;
  frameMs = 0;

  constructor(model: Model) {
    const faults = model.faults.map(({ fromMs, toMs }) => ({
      fromMs,
      toMs: model.isStepwise ? fromMs + faultLabelSteps : toMs,
    }));
    this.scene = {
      model,
      view: new View(model.startMs, model.endMs, () => this.scheduleDraw()),
      palette: new Palette(),
      operations: operationLanes(model),
      faultRows: rowsOf(faults, maxFaultRows),
      layout: layOut(model, 800, 800, { faults: 0, operations: 0 }),
      shown: applyFilter(model, defaultFilter()),
      selection: null,
      related: null,
      isConeShown: true,
      drawn: emptyDrawnArrows(),
    };
    this.overview = new Overview(element('#overview'), this.scene);
    new ResizeObserver(() => this.resize()).observe(this.canvas);
    addEventListener('resize', () => this.resize());
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
      this.scene.palette.reload();
      this.overview.redrawBackground();
      this.scheduleDraw();
    });
    this.resize();
  }

  filter(filter: Filter): void {
    this.scene.shown = applyFilter(this.scene.model, filter);
    this.overview.redrawBackground();
    this.scheduleDraw();
  }

  /** Fits the canvas to the available space, at the screen's pixel density. */
  resize(): void {
    const { model, operations, faultRows } = this.scene;
    const width = this.canvas.clientWidth;
    if (width === 0) return;
    const rows = {
      faults: faultRows.reduce((max, row) => Math.max(max, row + 1), 0),
      operations: operations.reduce(
        (max, lane) => lane.rows.reduce((rows, row) => Math.max(rows, row + 1), max),
        0,
      ),
    };
    const layout = layOut(model, width, innerHeight, rows);
    const ratio = devicePixelRatio || 1;
    const isSame =
      this.canvas.width === Math.round(width * ratio) &&
      this.canvas.height === Math.round(layout.height * ratio);
    this.scene.layout = layout;
    if (isSame) return;
    sizeCanvas(this.canvas, width, layout.height);
    this.overview.redrawBackground();
    this.#draw();
  }

  /** Schedules a redraw for the next animation frame. */
  scheduleDraw(): void {
    if (this.#isFrameDue) return;
    this.#isFrameDue = true;
    requestAnimationFrame(() => {
      this.#isFrameDue = false;
      this.#draw();
    });
  }

  #draw(): void {
    const beginMs = performance.now();
    const { scene } = this;
    const { width, height } = scene.layout;
    const context = this.canvas.getContext('2d');
    if (context === null) return;
    const ratio = devicePixelRatio || 1;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.fillStyle = scene.palette.of('--paper');
    context.fillRect(0, 0, width, height);
    chooseArrows(scene);
    drawOmittedRanges(context, scene);
    if (scene.model.isStepwise) drawStepAxis(context, scene);
    else drawAxis(context, scene);
    drawFaults(context, scene);
    drawCone(context, scene);
    drawDensity(context, scene);
    drawArrows(context, scene);
    const names = drawLanes(context, scene);
    drawMarks(context, scene, names);
    if (scene.selection?.kind === 'index') drawIndex(context, scene, scene.selection.index);
    if (scene.model.isStepwise) drawStepLabels(context, scene);
    else drawMoment(context, scene);
    drawNames(context, scene);
    this.overview.draw();
    this.frames++;
    this.frameMs = performance.now() - beginMs;
    this.onChange();
  }
}

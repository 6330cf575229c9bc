/** The overview strip (minimap). It shows the whole run's roles, message rates and faults, and the visible range. */

import { bandStyleOf } from '../../../../../observe/pages/browser/plots/role-band.ts';
import { sizeCanvas } from '../../../../../observe/pages/browser/plots/size-canvas.ts';
import { noNode } from '../../diagram/format.ts';
import { hatch } from './hatch.ts';
import type { Scene } from './scene.ts';

const trackHeight = 22;

/** The maximum heights of all lanes together, and of one lane. */
const lanesHeight = 60;
const maxLaneHeight = 6;

function overviewHeight(nodes: number): number {
  return trackHeight + Math.min(nodes * maxLaneHeight, lanesHeight) + 6;
}

export class Overview {
  readonly canvas: HTMLCanvasElement;
  readonly #scene: Scene;
  /** Caches the static background: everything except the moving viewport frame. */
  readonly #background = document.createElement('canvas');

  constructor(canvas: HTMLCanvasElement, scene: Scene) {
    this.canvas = canvas;
    this.#scene = scene;
  }

  get #width(): number {
    return this.canvas.clientWidth;
  }

  xOf(ms: number): number {
    const { startMs, endMs } = this.#scene.model;
    return ((ms - startMs) / (endMs - startMs)) * this.#width;
  }

  msAt(x: number): number {
    const { startMs, endMs } = this.#scene.model;
    return startMs + (x / Math.max(1, this.#width)) * (endMs - startMs);
  }

  /** Redraws the run after a change of size, colours or filter. */
  redrawBackground(): void {
    const height = overviewHeight(this.#scene.model.nodes.length);
    sizeCanvas(this.canvas, this.#width, height);
    const context = sizeCanvas(this.#background, this.#width, height);
    if (context === null) return;
    context.clearRect(0, 0, this.#width, height);
    this.#drawFaults(context, height);
    this.#drawMessageRates(context);
    this.#drawRoles(context);
    this.#drawMoments(context, height);
    this.draw();
  }

  draw(): void {
    const { view, palette } = this.#scene;
    const context = this.canvas.getContext('2d');
    if (context === null || this.#background.width === 0) return;
    const { width, height } = this.canvas;
    const ratio = width / Math.max(1, this.#width);
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, width, height);
    context.drawImage(this.#background, 0, 0);
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    const from = Math.max(0, this.xOf(view.fromMs));
    const to = Math.min(this.#width, this.xOf(view.toMs));
    const heightPx = height / ratio;
    context.fillStyle = palette.of('--paper');
    context.globalAlpha = 0.62;
    context.fillRect(0, 0, from, heightPx);
    context.fillRect(to, 0, this.#width - to, heightPx);
    context.globalAlpha = 1;
    context.strokeStyle = palette.of('--accent');
    context.lineWidth = 2;
    const widthPx = Math.max(4, to - from);
    context.strokeRect(Math.min(from, this.#width - widthPx) + 1, 1, widthPx - 2, heightPx - 2);
  }

  #drawFaults(context: CanvasRenderingContext2D, height: number): void {
    const { model, palette } = this.#scene;
    for (const { kind, fromMs, toMs } of model.faults) {
      // Skip kills and pauses, because the affected node's own lane shows them.
      if (kind === 'kill' || kind === 'pause') continue;
      context.fillStyle = palette.fault(kind);
      context.globalAlpha = 0.3;
      const x = this.xOf(fromMs);
      if (toMs > fromMs) context.fillRect(x, 0, Math.max(1, this.xOf(toMs) - x), height);
    }
    context.globalAlpha = 1;
  }

  #drawMessageRates(context: CanvasRenderingContext2D): void {
    const { shown, model, palette } = this.#scene;
    const columns = Math.max(1, Math.ceil(this.#width));
    const counts = new Uint32Array(columns);
    const { sentMs } = model.messages;
    const scale = columns / (model.endMs - model.startMs);
    for (const { members } of shown) {
      for (const message of members) {
        const at = Math.floor(((sentMs[message] ?? 0) - model.startMs) * scale);
        const column = Math.min(columns - 1, at);
        counts[column] = (counts[column] ?? 0) + 1;
      }
    }
    const maxCount = counts.reduce((a, b) => Math.max(a, b), 1);
    context.fillStyle = palette.of('--soft');
    context.globalAlpha = 0.75;
    counts.forEach((count, x) => {
      const heightPx = Math.sqrt(count / maxCount) * (trackHeight - 3);
      context.fillRect(x, trackHeight - heightPx, 1, heightPx);
    });
    context.globalAlpha = 1;
  }

  #drawRoles(context: CanvasRenderingContext2D): void {
    const { model, palette } = this.#scene;
    const laneHeight = Math.min(maxLaneHeight, lanesHeight / model.nodes.length);
    model.spans.forEach((spans, node) => {
      const y = trackHeight + 3 + node * laneHeight;
      for (const { role, fromMs, toMs } of spans) {
        const x = this.xOf(fromMs);
        const widthPx = this.xOf(toMs) - x;
        const { colour, alpha } = bandStyleOf(role);
        const isDown = role === 'down';
        const isQuiet = alpha < 1 && !isDown;
        context.fillStyle = isDown
          ? hatch(context, palette.of('--down'), null)
          : palette.of(`--${colour}`);
        context.globalAlpha = isQuiet ? alpha : 1;
        context.fillRect(x, y, Math.max(isQuiet ? 0.2 : 1, widthPx), laneHeight * 0.75);
      }
    });
    context.globalAlpha = 1;
  }

  #drawMoments(context: CanvasRenderingContext2D, height: number): void {
    const { model, palette } = this.#scene;
    context.fillStyle = palette.of('--down');
    for (const { atMs, kind, node } of model.marks) {
      if (kind !== 'broken' && kind !== 'halt' && node !== noNode) continue;
      context.fillRect(this.xOf(atMs) - 1, 0, 2.5, height);
    }
  }
}

/** Draws the axis and the labels of a stepwise diagram. Each step has its own column, so its labels cannot overlap. */

import { widestFitting } from '../../../../../observe/pages/browser/plots/role-band.ts';
import { truncateToWidth } from './draw-lanes.ts';
import { drawOutlinedText } from './draw-marks.ts';
import { groups } from './groups.ts';
import { describeMessage } from './labels.ts';
import { type Scene, startTimeOf, xOf } from './scene.ts';

/** The width of a step at which its labels fit, in pixels. */
export const readableStepPx = 96;

/** A label begins at this fraction of its step, to the right of the arrow, and takes this fraction of a step. */
const labelStart = 0.27;
const labelWidth = 0.78;
const lineHeight = 12;
const maxLines = 3;

/** Labels each step with its number and time, and shades the selected one. */
export function drawStepAxis(context: CanvasRenderingContext2D, scene: Scene): void {
  const { layout, view, palette, model, selection } = scene;
  const stepPx = xOf(scene, 1) - xOf(scene, 0);
  const selected = selection === null ? null : Math.floor(startTimeOf(selection, scene) ?? -1);
  context.font = '11px system-ui, sans-serif';
  context.textAlign = 'left';
  context.textBaseline = 'middle';
  const end = Math.min(model.endMs, view.toMs);
  for (let step = Math.max(0, Math.floor(view.fromMs)); step < end; step++) {
    const x = Math.round(xOf(scene, step));
    context.fillStyle = palette.of('--mark');
    if (step === selected) context.fillRect(x, 0, stepPx, layout.height);
    context.fillStyle = palette.of('--line');
    context.fillRect(x, 0, 1, layout.height);
    context.fillStyle = palette.of('--soft');
    const texts = [`${step + 1} · ${model.stepTimesMs[step]} ms`, `${step + 1}`];
    if (x + 4 >= layout.left)
      context.fillText(widestFitting(context, texts, stepPx - 6), x + 4, 10);
  }
}

/** Labels each arrow in the gap next to its sender's lane, and the line of a violation. */
export function drawStepLabels(context: CanvasRenderingContext2D, scene: Scene): void {
  const { drawn, model, layout, palette } = scene;
  const { from, to, sentMs, group } = model.messages;
  const widthPx = xOf(scene, labelWidth) - xOf(scene, 0);
  context.font = '11px system-ui, sans-serif';
  context.textAlign = 'left';
  context.textBaseline = 'middle';
  for (const message of drawn.messages.subarray(0, drawn.count)) {
    const [sender = 0, receiver = 0] = [from[message], to[message]];
    const { top = 0, bottom = 0 } = layout.lanes[sender] ?? {};
    const text = (sender === receiver ? '↺ ' : '') + describeMessage(model, message);
    const lines = wrap(context, text, widthPx);
    const x = xOf(scene, Math.floor(sentMs[message] ?? 0) + labelStart);
    const y = receiver < sender ? top - lines.length * lineHeight + 3 : bottom + 10;
    context.fillStyle = palette.of(groups[group[message] ?? 0]?.colour ?? '--ink');
    for (const [at, line] of lines.entries())
      drawOutlinedText(context, scene, line, x, y + at * lineHeight);
  }
  context.font = '600 12px system-ui, sans-serif';
  context.textAlign = 'right';
  context.fillStyle = palette.of('--down');
  for (const { atMs, text } of model.marks.filter(({ kind }) => kind === 'broken'))
    drawOutlinedText(context, scene, text, xOf(scene, atMs) - 6, layout.height - 9);
}

/** Breaks a label into lines, after its commas if possible. */
function wrap(context: CanvasRenderingContext2D, text: string, widthPx: number): string[] {
  const fits = (line: string): boolean => context.measureText(line).width <= widthPx;
  const lines: string[] = [];
  for (const part of text.split(/(?<=,) /).flatMap((it) => (fits(it) ? [it] : it.split(' ')))) {
    const joined = `${lines.at(-1)} ${part}`;
    if (lines.length === maxLines || (lines.length > 0 && fits(joined)))
      lines.splice(-1, 1, joined);
    else lines.push(part);
  }
  return lines.map((line) => truncateToWidth(context, line, widthPx));
}

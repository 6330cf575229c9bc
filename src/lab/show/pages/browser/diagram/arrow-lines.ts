/** Computes the positions of arrows on the canvas. */

import type { Layout } from './layout.ts';
import { type DrawnArrows, type Scene, xOf } from './scene.ts';

/** The start and end points of an arrow, in CSS pixels. */
export type Line = readonly [x1: number, y1: number, x2: number, y2: number];

/** The size in pixels of the short arrow that is drawn when a message's send or receive time is unknown. */
const stubWidth = 12;
const stubHeight = 22;

/**
 * The line from sender to receiver. It stops short for a lost message, and is a stub if the trace lacks the send or the
 * receive event.
 */
export function lineOf(scene: Scene, message: number): Line {
  const { model, layout } = scene;
  const { sentMs, endMs, from, to } = model.messages;
  const x1 = xOf(scene, sentMs[message] ?? 0);
  const x2 = xOf(scene, endMs[message] ?? 0);
  const [y1, y2] = ends(layout, from[message] ?? 0, to[message] ?? 0);
  const down = y2 > y1 ? 1 : -1;
  switch (model.fateOf(message)) {
    case 'received':
    case 'receivedAgain':
      return clip(layout, [x1, y1, x2, y2]);
    case 'sentUnseen':
      return [x2 - stubWidth, y2 - down * stubHeight, x2, y2];
    case 'inFlight':
      if (model.isStepwise) return shortened([x1, y1, x1 + stubWidth, y2]);
      return [x1, y1, x1 + stubWidth, y1 + down * stubHeight];
    case 'lost':
      if (x2 - x1 < 3) return [x1, y1, x1 + 9, y1 + down * 14];
      return clip(layout, shortened([x1, y1, x2, y2]));
  }
}

/** Ends a line before it reaches the receiver. */
function shortened([x1, y1, x2, y2]: Line): Line {
  const fraction = Math.max(0.55, 1 - 14 / Math.hypot(x2 - x1, y2 - y1));
  return [x1, y1, x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction];
}

/** The line of the drawn arrow with index `at`. */
export function lineAt({ lines }: DrawnArrows, at: number): Line {
  const first = at * 4;
  return [lines[first] ?? 0, lines[first + 1] ?? 0, lines[first + 2] ?? 0, lines[first + 3] ?? 0];
}

/** The y coordinates of an arrow's two ends. Each end is on the edge of its lane that faces the other lane. */
function ends({ lanes }: Layout, from: number, to: number): readonly [number, number] {
  const sender = lanes[from];
  const receiver = lanes[to];
  if (sender === undefined || receiver === undefined) return [0, 0];
  return from < to ? [sender.bottom, receiver.top] : [sender.top, receiver.bottom];
}

/** Clips a line far outside the view and keeps its slope, because canvas coordinates are limited. */
function clip({ width }: Layout, [x1, y1, x2, y2]: Line): Line {
  const slope = x2 === x1 ? 0 : (y2 - y1) / (x2 - x1);
  const begin = Math.max(x1, Math.min(-200, x2));
  const end = Math.min(x2, Math.max(width + 200, x1));
  return [begin, y1 + slope * (begin - x1), end, y2 - slope * (x2 - end)];
}

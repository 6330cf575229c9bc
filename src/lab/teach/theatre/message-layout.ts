/**
 * Lays out in-flight messages in the cluster view. Each is placed on the link between its sender and receiver, where
 * possible without covering a node, a label or another message.
 */

import { type Geometry, type Point, pointOnLink } from './geometry.ts';
import { shortName } from './labels.ts';
import type { MessageViewModel } from './view-model.ts';

/** The maximum number of messages that are spread out along one direction of a link. Further messages may overlap. */
const maxSpreadMessages = 4;

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Returns the pixel size of a message's box, which depends on the length of its label. */
export function envelopeSize(
  { isSmall }: Pick<Geometry, 'isSmall'>,
  message: Pick<MessageViewModel, 'kind' | 'fields'>,
): Size {
  const characterWidth = isSmall ? 6.4 : 7;
  return {
    width: Math.max(30, shortName(message).length * characterWidth + 14),
    height: isSmall ? 17 : 20,
  };
}

interface Box extends Point, Size {}

/** Returns the position of each in-flight message, keyed by message number. Older messages are placed first. */
export function layOutMessages(
  geometry: Geometry,
  messages: readonly MessageViewModel[],
): ReadonlyMap<number, Point> {
  const taken: Box[] = obstaclesOf(geometry);
  return new Map(
    messages.map((message) => {
      const lane = messages.filter(({ from, to }) => from === message.from && to === message.to);
      const box = placeMessage(geometry, message, lane.indexOf(message), lane.length, taken);
      taken.push(box);
      return [message.number, { x: box.x, y: box.y }];
    }),
  );
}

/** Positions message number `at` of the `count` messages on a link. Older messages are nearer to the receiver. */
function placeMessage(
  geometry: Geometry,
  message: MessageViewModel,
  at: number,
  count: number,
  taken: readonly Box[],
): Box {
  const shown = Math.min(count, maxSpreadMessages);
  const spacing = shown === 1 ? 0 : 0.4 / (shown - 1);
  const preferred = shown === 1 ? 0.42 : 0.62 - spacing * Math.min(at, maxSpreadMessages - 1);
  // How far the message may be shifted along the link to avoid overlaps, without passing adjacent messages.
  const maxShift = shown === 1 ? 0.5 : spacing / 2;
  const size = envelopeSize(geometry, message);
  const boxAt = (fraction: number): Box => ({
    ...size,
    ...pointOnLink(geometry, message.from, message.to, fraction),
  });
  let best = { box: boxAt(preferred), covered: Number.POSITIVE_INFINITY };
  for (let moved = 0; moved <= maxShift && best.covered > 0; moved += 0.02) {
    for (const fraction of [preferred + moved, preferred - moved]) {
      const box = boxAt(fraction);
      const covered = taken.reduce((sum, other) => sum + overlap(box, other), 0);
      if (covered < best.covered) best = { box, covered };
    }
  }
  return best.box;
}

/** Returns the areas that messages should not cover: each node, and the two lines of text below it. */
function obstaclesOf({ positions, radius, isSmall }: Geometry): Box[] {
  const rim = radius + 5;
  const [width, height] = isSmall ? [88, 30] : [104, 34];
  return [...positions.values()].flatMap(({ x, y }) => [
    { x, y, width: 2 * rim, height: 2 * rim },
    { x, y: y + rim + height / 2, width, height },
  ]);
}

/** The overlapping area of two boxes, in square pixels. A box is centred on its position. */
function overlap(a: Box, b: Box): number {
  const wide = (a.width + b.width) / 2 - Math.abs(a.x - b.x);
  const high = (a.height + b.height) / 2 - Math.abs(a.y - b.y);
  return (
    Math.max(0, Math.min(wide, a.width, b.width)) * Math.max(0, Math.min(high, a.height, b.height))
  );
}

/**
 * Lays out in-flight messages in the cluster view. Each is placed on the link between its sender and receiver, where
 * possible without covering a node, a label or another message.
 */

import { type Geometry, onLane, type Point } from './geometry.ts';
import type { MessagePicture } from './picture.ts';
import { shortName } from './wording.ts';

/** The maximum number of messages that are spread out along one direction of a link. Further messages may overlap. */
const apartMax = 4;

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Returns the pixel size of a message's box, which depends on the length of its label. */
export function envelopeSize(
  { isSmall }: Pick<Geometry, 'isSmall'>,
  message: Pick<MessagePicture, 'kind' | 'fields'>,
): Size {
  const letter = isSmall ? 6.4 : 7;
  return {
    width: Math.max(30, shortName(message).length * letter + 14),
    height: isSmall ? 17 : 20,
  };
}

interface Box extends Point, Size {}

/** Returns the position of each in-flight message, keyed by message number. Older messages are placed first. */
export function restPlaces(
  geometry: Geometry,
  messages: readonly MessagePicture[],
): ReadonlyMap<number, Point> {
  const taken: Box[] = obstaclesOf(geometry);
  return new Map(
    messages.map((message) => {
      const lane = messages.filter(({ from, to }) => from === message.from && to === message.to);
      const box = restOf(geometry, message, lane.indexOf(message), lane.length, taken);
      taken.push(box);
      return [message.number, { x: box.x, y: box.y }];
    }),
  );
}

/** Positions message number `at` of the `count` messages on a link. Older messages are nearer to the receiver. */
function restOf(
  geometry: Geometry,
  message: MessagePicture,
  at: number,
  count: number,
  taken: readonly Box[],
): Box {
  const shown = Math.min(count, apartMax);
  const apart = shown === 1 ? 0 : 0.4 / (shown - 1);
  const wanted = shown === 1 ? 0.42 : 0.62 - apart * Math.min(at, apartMax - 1);
  // How far the message may be shifted along the link to avoid overlaps, without passing adjacent messages.
  const reach = shown === 1 ? 0.5 : apart / 2;
  const size = envelopeSize(geometry, message);
  const boxAt = (share: number): Box => ({
    ...size,
    ...onLane(geometry, message.from, message.to, share),
  });
  let best = { box: boxAt(wanted), covered: Number.POSITIVE_INFINITY };
  for (let moved = 0; moved <= reach && best.covered > 0; moved += 0.02) {
    for (const share of [wanted + moved, wanted - moved]) {
      const box = boxAt(share);
      const covered = taken.reduce((sum, other) => sum + overlap(box, other), 0);
      if (covered < best.covered) best = { box, covered };
    }
  }
  return best.box;
}

/** Returns the areas that messages should not cover: each node, and the two lines of text below it. */
function obstaclesOf({ places, radius, isSmall }: Geometry): Box[] {
  const rim = radius + 5;
  const [width, height] = isSmall ? [88, 30] : [104, 34];
  return [...places.values()].flatMap(({ x, y }) => [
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

/** Positions in the cluster view: nodes on a ring, and messages on the lines between them. */

import { type NodePosition, positionOnRing } from '../../../observe/pages/ring-layout.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Geometry {
  readonly width: number;
  readonly height: number;
  /** The radius of a node's disc. */
  readonly radius: number;
  readonly isSmall: boolean;
  readonly positions: ReadonlyMap<string, NodePosition>;
}

/** Lays out the nodes on a ring, in a view of `width` by `height` pixels. */
export function layOutNodes(ids: readonly string[], width: number, height: number): Geometry {
  const isSmall = width < 520 || height < 330;
  const count = ids.length;
  const scale = count > 5 ? 0.84 : 1;
  const radius = (isSmall ? 27 : 38) * scale;
  const halfWidth = Math.min(width / 2 - radius - (isSmall ? 14 : 40), isSmall ? 220 : 340);
  // Leave room for the label below each node, and for the invariant status line at the bottom.
  const top = radius + (isSmall ? 14 : 18);
  const bottom = height - radius - (isSmall ? 64 : 76);
  const ring = { count, radius, centreX: width / 2, halfWidth, top, bottom };
  const positions = new Map(ids.map((id, at) => [id, positionOnRing(ring, at)]));
  return { width, height, radius, isSmall, positions };
}

export function positionOf(
  { positions, width, height, radius }: Geometry,
  id: string,
): NodePosition {
  return positions.get(id) ?? { x: width / 2, y: height / 2, angle: 0, radius };
}

/** Returns a point on a message's path. `fraction` is 0 at the sender's edge and 1 at the receiver's edge. */
export function pointOnLink(geometry: Geometry, from: string, to: string, fraction: number): Point {
  const [a, b] = [positionOf(geometry, from), positionOf(geometry, to)];
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const length = Math.hypot(dx, dy) || 1;
  const rim = geometry.radius + 6;
  const along = rim + (length - 2 * rim) * fraction;
  // Offset the point sideways, so that messages in opposite directions travel on opposite sides of the link.
  const sideOffset = geometry.isSmall ? 8 : 11;
  return {
    x: a.x + (dx * along - dy * sideOffset) / length,
    y: a.y + (dy * along + dx * sideOffset) / length,
  };
}

/** Whether two segments cross. */
function isCrossing(a: Point, b: Point, c: Point, d: Point): boolean {
  return sideOf(a, b, c) !== sideOf(a, b, d) && sideOf(c, d, a) !== sideOf(c, d, b);
}

/** The side of the line from `a` to `b` on which a point lies. */
function sideOf(a: Point, b: Point, point: Point): boolean {
  return (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x) > 0;
}

/**
 * Returns the links that a drag from `start` to `end` crosses, and whether cutting them partitions the cluster into two
 * groups.
 */
export function linksCutByDrag(
  geometry: Geometry,
  start: Point,
  end: Point,
): { readonly links: readonly (readonly [string, string])[]; readonly isSplit: boolean } {
  const all = [...geometry.positions];
  const pairs = all.flatMap(([a, from], at) =>
    all.slice(at + 1).map(([b, to]) => {
      const isCut = isCrossing(start, end, from, to);
      const isApart = sideOf(start, end, from) !== sideOf(start, end, to);
      return { link: [a, b] as const, isCut, isApart };
    }),
  );
  const links = pairs.filter(({ isCut }) => isCut).map(({ link }) => link);
  return { links, isSplit: links.length > 0 && pairs.every((it) => it.isCut === it.isApart) };
}

/** Places the nodes of a cluster on a ring. browser/parts/ring.ts draws them. */

export interface NodePosition {
  readonly x: number;
  readonly y: number;
  /** The node's angle as seen from the centre of the ring, in radians. */
  readonly angle: number;
  readonly radius: number;
}

/** The box that the centres of the nodes fill. */
export interface Ring {
  readonly count: number;
  readonly centreX: number;
  readonly halfWidth: number;
  readonly top: number;
  readonly bottom: number;
  /** The radius of a node's disc. */
  readonly radius: number;
}

/** The first node is at the top, and the others follow clockwise. */
export function positionOnRing(ring: Ring, position: number): NodePosition {
  const { count, centreX, halfWidth, top, bottom, radius } = ring;
  const angle = (2 * Math.PI * position) / count - Math.PI / 2;
  if (count === 1) return { x: centreX, y: (top + bottom) / 2, angle, radius };
  // The ring's height, in radii. It is below 2 for an odd number of nodes, because no node is then at the very bottom.
  const depth = 1 + (count % 2 === 0 ? 1 : Math.cos(Math.PI / count));
  const y = top + ((Math.sin(angle) + 1) / depth) * (bottom - top);
  return { x: centreX + halfWidth * Math.cos(angle), y, angle, radius };
}

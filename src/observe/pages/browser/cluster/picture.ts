/** Draws the nodes at one moment, with their roles and the links between them. */

import { carrying, cut } from '../../cluster/links.ts';
import type { NodeAtMoment } from '../../cluster/moment.ts';
import { roleLabels } from '../../format.ts';
import { type NodePosition, positionOnRing } from '../../ring-layout.ts';
import { type Disc, discShape, halo, hatchings, linkShape, outlineShape } from '../parts/ring.ts';
import { type Shape, shape } from '../parts/shapes.ts';

/** With more nodes than this, the circles are small, and only leaders and nodes that are down or paused get labels. */
const labelledMax = 9;

export function pictureHeight(nodes: number): number {
  return nodes > labelledMax ? 480 : nodes > 5 ? 400 : 310;
}

/** Draws the ring of nodes and their links. `pageOf` returns the URL of a node's detail page, or null. */
export function pictureShapes(
  nodes: readonly NodeAtMoment[],
  width: number,
  pageOf: (node: string) => string | null,
): Shape[] {
  const isLarge = nodes.length > labelledMax;
  const placed = nodes.map((node, position) => ({
    node,
    ...positionOf(position, nodes.length, width),
  }));
  const links = (mark: string): Shape[] =>
    placed.flatMap((from) =>
      placed
        .filter((_, to) => from.node.links[to] === mark)
        .filter((to) => from.node.absence === null && to.node.absence === null)
        .map((to) => {
          const [sender, receiver] = [from.node.node, to.node.node];
          return linkShape(from, to, mark === cut ? 'cut' : 'carrying', {
            'data-from': sender,
            'data-to': receiver,
            'data-tip': `${sender} → ${receiver}: ${mark === cut ? 'cut' : 'messages arrive'}`,
          });
        }),
    );
  return [
    hatchings,
    shape('g', {}, [...links(cut), ...links(carrying)]),
    ...placed.map((place) => nodeShape(place.node, place, pageOf(place.node.node), isLarge)),
  ];
}

export function positionOf(position: number, count: number, width: number): NodePosition {
  const height = pictureHeight(count);
  const radius = count > labelledMax ? Math.min(20, (1.1 * Math.min(width, height)) / count) : 28;
  const margin = radius + 26;
  const halfWidth = Math.min(width / 2 - margin, 210);
  const ring = {
    count,
    radius,
    centreX: width / 2,
    halfWidth,
    top: margin,
    bottom: height - margin,
  };
  return positionOnRing(ring, position);
}

function discOf({ node, state, absence }: NodeAtMoment): Disc {
  const kind = state?.role ?? 'unknown';
  const term = state === null || (kind === 'unknown' && state.term === 0) ? null : state.term;
  if (kind === 'stopped' || (absence !== null && absence !== 'paused'))
    return { name: node, role: 'none', term, absence: 'down' };
  const role = kind === 'unknown' ? 'none' : kind;
  return { name: node, role, term, absence: absence === null ? null : 'pause' };
}

function nodeShape(
  shown: NodeAtMoment,
  { x, y, angle, radius }: NodePosition,
  href: string | null,
  isSmall: boolean,
): Shape {
  const { node, absence, isCutOff, isDeposed } = shown;
  const disc = discOf(shown);
  const role = disc.role === 'none' || disc.role === 'learner' ? null : roleLabels[disc.role];
  const words = [isDeposed ? 'deposed leader' : role, absence].filter((word) => word !== null);
  const statusText = words.join(', ') || (disc.absence === null ? 'role unknown' : 'stopped');
  const parts = [discShape(disc, radius)];
  if (isDeposed) parts.push(outlineShape(radius, { stroke: 'var(--down)', 'stroke-width': 4 }));
  else if (isCutOff)
    parts.push(outlineShape(radius, { stroke: 'var(--partition)', 'stroke-dasharray': '5 3' }));
  if (!isSmall || role === 'leader' || disc.absence !== null) {
    const label = {
      class: isDeposed ? 'strong alarm' : '',
      // With many nodes, place the label outside the ring, where there is space for it.
      x: isSmall ? (radius + 24) * Math.cos(angle) : 0,
      y: 4 + (radius + 15) * (isSmall ? Math.sin(angle) : Math.sin(angle) > 0.01 ? 1 : -1),
      ...halo,
    };
    parts.push(shape('text', label, statusText));
  }
  const term = disc.term === null ? '' : `term ${disc.term}`;
  const tip = [`${node}: ${statusText}`, term, isCutOff ? 'cut off' : '']
    .filter(Boolean)
    .join(', ');
  const attributes = { transform: `translate(${x} ${y})`, 'data-node': node, 'data-tip': tip };
  return shape('a', href === null ? attributes : { href, ...attributes }, parts);
}

/** Draws all nodes in a ring, with their roles and the links between them. */

import { carrying, cut } from '../../cluster/links.ts';
import type { NodeAtMoment } from '../../cluster/moment.ts';
import { roleLabels, truncate } from '../../format.ts';
import { type Shape, shape } from '../parts/shapes.ts';

/** With more nodes than this, the circles are small, and only leaders and nodes that are down or paused get labels. */
const labelledMax = 9;

/** Matches the pale follower colour of the role timeline. */
const followerFill = 'color-mix(in srgb, var(--follower) 45%, var(--panel))';

export interface NodePosition {
  readonly x: number;
  readonly y: number;
  /** The node's angle as seen from the centre of the ring, in radians. */
  readonly angle: number;
  readonly radius: number;
}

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
        .map((to) => linkShape([from.node.node, to.node.node], from, to, mark === cut, isLarge)),
    );
  return [
    shape('defs', {}, [hatching('down'), hatching('pause')]),
    shape('g', {}, [...links(cut), ...links(carrying)]),
    ...placed.map((place) => nodeShape(place.node, place, pageOf(place.node.node), isLarge)),
  ];
}

export function positionOf(position: number, nodes: number, width: number): NodePosition {
  const height = pictureHeight(nodes);
  const angle = (2 * Math.PI * position) / nodes - Math.PI / 2;
  const radius = nodes > labelledMax ? Math.min(20, (1.1 * Math.min(width, height)) / nodes) : 28;
  if (nodes === 1) return { x: width / 2, y: height / 2, angle, radius };
  const margin = radius + 26;
  // The ring's height, in radii. It is below 2 for an odd number of nodes, because no node is then at the very bottom.
  const depth = 1 + (nodes % 2 === 0 ? 1 : Math.cos(Math.PI / nodes));
  const x = width / 2 + Math.min(width / 2 - margin, 210) * Math.cos(angle);
  const y = margin + ((Math.sin(angle) + 1) / depth) * (height - 2 * margin);
  return { x, y, angle, radius };
}

/**
 * Draws one direction of a link, shifted to the right as seen from the sender. A cut link stops before the midpoint,
 * and ends in a cross.
 */
function linkShape(
  [sender, receiver]: readonly [string, string],
  from: NodePosition,
  to: NodePosition,
  isCut: boolean,
  isThin: boolean,
): Shape {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  const start = from.radius + 5;
  const end = Math.round(isCut ? 0.45 * length : length - start - 2);
  const tip = isCut ? `M${end - 4} -4l8 8m0 -8l-8 8` : `M${end - 7} -3.5l7 3.5l-7 3.5`;
  const attributes = {
    class: isCut ? 'cut' : 'carrying',
    transform: `translate(${from.x} ${from.y}) rotate(${degrees}) translate(0 ${isThin ? 2 : 5})`,
    fill: 'none',
    stroke: isCut ? 'var(--down)' : 'var(--accent)',
    'stroke-width': isThin ? 1 : 1.8,
    opacity: isThin && isCut ? 0.4 : 1,
    'data-from': sender,
    'data-to': receiver,
    'data-tip': `${sender} → ${receiver}: ${isCut ? 'cut' : 'messages arrive'}`,
  };
  return shape('g', attributes, [
    shape('path', { d: `M${start} 0H${end}`, 'stroke-dasharray': isCut ? '4 4' : 'none' }),
    shape('path', { d: tip }),
    // This wide, invisible line makes the link easier to hover over and click.
    shape('path', {
      d: `M${start} 0H${end}`,
      stroke: 'transparent',
      'stroke-width': isThin ? 4 : 10,
    }),
  ]);
}

function hatching(colour: string): Shape {
  const tile = {
    width: 6,
    height: 6,
    patternUnits: 'userSpaceOnUse',
    patternTransform: 'rotate(45)',
  };
  return shape('pattern', { id: `hatch-${colour}`, ...tile }, [
    shape('rect', { width: 2, height: 6, fill: `var(--${colour})`, opacity: 0.55 }),
  ]);
}

function nodeShape(
  shown: NodeAtMoment,
  place: NodePosition,
  href: string | null,
  isSmall: boolean,
): Shape {
  const { node, state, absence, isCutOff, isDeposed } = shown;
  const { x, y, angle, radius } = place;
  const kind = state?.role ?? 'unknown';
  const isRunning = kind !== 'stopped' && (absence ?? 'paused') === 'paused';
  const role = isRunning && kind !== 'unknown' ? roleLabels[kind] : null;
  const words = [isDeposed ? 'deposed leader' : role, absence].filter((word) => word !== null);
  const statusText = words.join(', ') || (isRunning ? 'role unknown' : 'stopped');
  const textClass =
    role === null || role === 'follower' ? '' : role.endsWith('candidate') ? 'on-bright' : 'on';
  const term =
    state === null || (kind === 'unknown' && state.term === 0) ? '' : `term ${state.term}`;
  const ring = (r: number, attributes: Shape['attributes']): Shape =>
    shape('circle', { r, fill: 'none', ...attributes });
  const fill = role === 'follower' ? followerFill : `var(--${role ?? 'panel'})`;
  const parts = [ring(radius, { fill, stroke: role === null ? 'var(--soft)' : 'none' })];
  if (!isRunning || absence !== null) {
    const colour = absence === 'paused' ? 'pause' : 'down';
    parts.push(
      ring(radius, {
        fill: `url(#hatch-${colour})`,
        stroke: `var(--${colour})`,
        'stroke-width': 2,
      }),
    );
  }
  if (isDeposed) parts.push(ring(radius + 4, { stroke: 'var(--down)', 'stroke-width': 4 }));
  else if (isCutOff) {
    parts.push(
      ring(radius + 3, {
        stroke: 'var(--partition)',
        'stroke-width': 2,
        'stroke-dasharray': '5 3',
      }),
    );
  }
  parts.push(
    shape('text', { class: `strong ${textClass}`, y: -2 }, truncate(node, 7)),
    shape(
      'text',
      { class: `small ${textClass}`, y: 10 },
      radius < 20 ? String(state?.term ?? '') : term,
    ),
  );
  if (!isSmall || role === 'leader' || !isRunning || absence !== null) {
    const label = {
      class: isDeposed ? 'strong alarm' : '',
      // With many nodes, place the label outside the ring, where there is space for it.
      x: isSmall ? (radius + 24) * Math.cos(angle) : 0,
      y: 4 + (radius + 15) * (isSmall ? Math.sin(angle) : Math.sin(angle) > 0.01 ? 1 : -1),
      stroke: 'var(--paper)',
      'stroke-width': 4,
      'paint-order': 'stroke',
    };
    parts.push(shape('text', label, statusText));
  }
  const tip = [`${node}: ${statusText}`, term, isCutOff ? 'cut off' : '']
    .filter(Boolean)
    .join(', ');
  const attributes = { transform: `translate(${x} ${y})`, 'data-node': node, 'data-tip': tip };
  return shape('a', href === null ? attributes : { href, ...attributes }, parts);
}

/** Draws a node in the cluster view. */

import { type Disc, discShape } from '../../../observe/pages/browser/parts/ring.ts';
import { type Child, group, svg } from './dom.ts';
import { type Geometry, type Point, positionOf } from './geometry.ts';
import { describeNode, roleNames } from './labels.ts';
import type { NodeViewModel } from './view-model.ts';

/** Draws a node's election or heartbeat timer as a ring that empties as the timer runs out. */
function timerRing(node: NodeViewModel, { x, y }: Point, radius: number): Child {
  const track = svg('circle', { class: 'track', cx: x, cy: y, r: radius });
  if (node.timer === null) return track;
  const { elapsed, total } = node.timer;
  const left = Math.max(0, Math.min(1, 1 - elapsed / Math.max(1, total)));
  const ring = svg('circle', {
    class: `timer ${node.timer.kind}`,
    'data-ring': node.id,
    'data-left': left.toFixed(3),
    cx: x,
    cy: y,
    r: radius,
    pathLength: 100,
    'stroke-dasharray': `${(left * 100).toFixed(1)} 100`,
    transform: `rotate(-90 ${x} ${y})`,
  });
  return [track, ring];
}

function discOf({ id: name, role, term }: NodeViewModel): Disc {
  if (role === 'down' || role === 'halted') return { name, role: 'none', term, absence: 'down' };
  return { name, role: role === 'outside' ? 'none' : role, term, absence: null };
}

/** Draws a disk icon with the node's number of pending disk operations. */
function diskIcon({ disk, id }: NodeViewModel, { x, y }: Point): Child {
  const waiting = disk.pendingWrites + disk.pendingSnapshots + disk.pendingChunkReads;
  if (disk.mode === 'instant' && waiting === 0) return null;
  const tip =
    `disk of ${id}: ${disk.mode}\n${disk.pendingWrites} writes, ` +
    `${disk.pendingSnapshots} snapshots and ${disk.pendingChunkReads} chunk reads pending`;
  return svg(
    'g',
    { class: waiting > 0 ? 'disk waiting' : 'disk', 'data-tip': tip },
    svg('path', { d: `M${x - 8},${y - 6} v12 a8,3.5 0 0 0 16,0 v-12` }),
    svg('ellipse', { cx: x, cy: y - 6, rx: 8, ry: 3.5 }),
    svg(
      'text',
      { x, y: y + 7 },
      waiting > 0 ? String(waiting) : disk.mode === 'failing' ? '✗' : '',
    ),
  );
}

function pendingReadsIcon({ pendingReads, id }: NodeViewModel, { x, y }: Point): Child {
  if (pendingReads === 0) return null;
  return svg(
    'g',
    { class: 'reads', 'data-tip': `${pendingReads} reads pending at ${id}` },
    svg('circle', { cx: x, cy: y, r: 9 }),
    svg('text', { x, y: y + 4 }, `${pendingReads}?`),
  );
}

function secondLine(node: NodeViewModel): string {
  const { role, granted, vote, transferTarget } = node;
  if (role === 'down' || role === 'halted') return '';
  if (transferTarget !== null) return `transfer to ${transferTarget}`;
  if (role === 'candidate') return `votes: ${granted.join(' ') || 'none yet'}`;
  if (role === 'preCandidate') return `pre-votes: ${granted.join(' ') || 'none yet'}`;
  return vote === null ? '' : `voted for ${vote}`;
}

export function drawNode(
  node: NodeViewModel,
  geometry: Geometry,
  isSelected: boolean,
): SVGGElement {
  const position = positionOf(geometry, node.id);
  const { x, y } = position;
  const { radius, isSmall } = geometry;
  const below = y + radius + (isSmall ? 17 : 20);
  const line = isSmall ? 12 : 14;
  const second = secondLine(node);
  const corner = radius * 0.82;
  return svg(
    'g',
    {
      class: `node ${node.role}${isSelected ? ' selected' : ''}`,
      'data-node': node.id,
      'data-key': `node ${node.id}`,
      'data-tip': `${describeNode(node).replaceAll('; ', '\n')}`,
      role: 'button',
      tabindex: 0,
      'aria-pressed': String(isSelected),
      'aria-label': describeNode(node),
    },
    isSelected ? svg('circle', { class: 'chosen', cx: x, cy: y, r: radius + 9 }) : null,
    timerRing(node, position, radius + 4),
    group([discShape(discOf(node), radius)], { transform: `translate(${x} ${y})` }),
    svg('text', { class: 'role', x, y: below }, roleNames[node.role]),
    second === '' ? null : svg('text', { class: 'more', x, y: below + line }, second),
    diskIcon(node, { x: x + corner + 6, y: y - corner }),
    pendingReadsIcon(node, { x: x - corner - 4, y: y - corner }),
  );
}

/** The picture of a cluster, as every page draws it: nodes on a ring, and the links between them. */

import { truncate } from '../../format.ts';
import type { NodePosition } from '../../ring-layout.ts';
import { type Shape, shape } from './shapes.ts';

/** The colours of a disc, and of the text on it. */
const roleColours = {
  leader: ['var(--leader)', 'var(--paper)'],
  follower: ['color-mix(in srgb, var(--follower) 45%, var(--panel))', 'var(--ink)'],
  preCandidate: ['var(--pre-candidate)', 'var(--on-bright)'],
  candidate: ['var(--candidate)', 'var(--on-bright)'],
  learner: ['var(--learner)', 'var(--paper)'],
  none: ['var(--panel)', 'var(--ink)'],
} as const;

export interface Disc {
  readonly name: string;
  /** `none` if the node does not run or is no member, or its role is unknown. */
  readonly role: keyof typeof roleColours;
  /** Null if it is unknown. */
  readonly term: number | null;
  /** Hatches the disc. The picture must contain `hatchings`. */
  readonly absence: 'down' | 'pause' | null;
}

/** Draws a node around the origin. */
export function discShape({ name, role, term, absence }: Disc, radius: number): Shape {
  const [fill, color] = roleColours[role];
  const stroke = role === 'none' ? 'var(--soft)' : 'none';
  const parts = [shape('circle', { class: 'disc', r: radius, fill, stroke })];
  if (absence !== null) {
    const hatch = { fill: `url(#hatch-${absence})`, stroke: `var(--${absence})` };
    parts.push(shape('circle', { r: radius, 'stroke-width': 2, ...hatch }));
  }
  const size = Math.max(12, 0.45 * radius);
  const text = (content: string, y: number, font: string): Shape =>
    shape('text', { y, style: `fill: ${color}; text-anchor: middle; ${font}` }, content);
  const nameY = term === null ? size / 3 : 0;
  parts.push(text(truncate(name, 7), nameY, `font-size: ${size}px; font-weight: 650`));
  if (term !== null) {
    const termText = radius < 20 ? `${term}` : `term ${term}`;
    parts.push(text(termText, 0.9 * size, `font-size: ${Math.max(10, 0.7 * size)}px`));
  }
  return shape('g', {}, parts);
}

/** Draws a circle around a node, outside its disc. */
export function outlineShape(radius: number, attributes: Shape['attributes']): Shape {
  return shape('circle', { r: radius + 4, fill: 'none', 'stroke-width': 2, ...attributes });
}

/** Attributes that keep a label readable where a link crosses it. */
export const halo = { stroke: 'var(--paper)', 'stroke-width': 4, 'paint-order': 'stroke' } as const;

export const hatchings: Shape = shape('defs', {}, [hatching('down'), hatching('pause')]);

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

/** The fraction of the distance between two nodes at which a cut link ends. */
export const cutFraction = 0.45;

/**
 * Draws one direction of a link, shifted to the right as seen from the sender. It is an arrow if it carries messages.
 * If it is cut, it stops before the midpoint, and ends in a cross.
 */
export function linkShape(
  from: NodePosition,
  to: NodePosition,
  state: 'carrying' | 'cut',
  attributes: Shape['attributes'],
): Shape {
  const isCut = state === 'cut';
  const isThin = from.radius <= 20;
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  const start = from.radius + 5;
  const end = Math.round(isCut ? cutFraction * length : length - start - 2);
  const line = `M${start} 0H${end}`;
  const tip = isCut ? `M${end - 4} -4l8 8m0 -8l-8 8` : `M${end - 7} -3.5l7 3.5l-7 3.5`;
  const style = {
    class: state,
    transform: `translate(${from.x} ${from.y}) rotate(${degrees}) translate(0 ${isThin ? 2 : 5})`,
    fill: 'none',
    stroke: isCut ? 'var(--down)' : 'var(--accent)',
    'stroke-width': isThin ? 1 : 1.8,
    opacity: isThin && isCut ? 0.4 : 1,
  };
  return shape('g', { ...style, ...attributes }, [
    shape('path', { d: line, 'stroke-dasharray': isCut ? '4 4' : 'none' }),
    shape('path', { d: tip }),
    // This wide, invisible line makes the link easier to hover over and click.
    shape('path', { d: line, stroke: 'transparent', 'stroke-width': isThin ? 4 : 10 }),
  ]);
}

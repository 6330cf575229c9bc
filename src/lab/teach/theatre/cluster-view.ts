/** The view of the cluster: nodes on a ring, the links between them, and the messages in flight. */

import { hatchings, linkShape } from '../../../observe/pages/browser/parts/ring.ts';
import { termStyle } from '../../../observe/pages/timeline.ts';
import { type Child, group, replace, svg } from './dom.ts';
import { drawNode } from './draw-node.ts';
import { type Geometry, layOutNodes, type Point, positionOf } from './geometry.ts';
import { describe, shortName } from './labels.ts';
import { envelopeSize, layOutMessages } from './message-layout.ts';
import { emptyViewModel, type MessageViewModel, type ViewModel } from './view-model.ts';

export class ClusterView {
  readonly svg: SVGSVGElement;
  readonly #staticLayer: SVGGElement = svg('g');
  /** The layer for moving messages, above all others. */
  readonly animationLayer: SVGGElement = svg('g', { class: 'sky', 'aria-hidden': 'true' });
  #viewModel: ViewModel = emptyViewModel;
  #selected: string | null = null;
  geometry: Geometry = layOutNodes([], 640, 400);

  constructor(root: SVGSVGElement) {
    this.svg = root;
    root.append(group([hatchings]), this.#staticLayer, this.animationLayer);
    new ResizeObserver(() => this.#draw()).observe(root.parentElement ?? root);
  }

  render(viewModel: ViewModel, selected: string | null): void {
    const before = this.#readTimerRings();
    this.#viewModel = viewModel;
    this.#selected = selected;
    this.#draw();
    this.#animateTimerRings(before);
  }

  /** Hides the static icons of these messages, which are about to be replaced by animated ones. */
  hideMessages(numbers: ReadonlySet<number>): void {
    for (const envelope of this.#staticLayer.querySelectorAll<SVGElement>('[data-message]')) {
      const isGone = numbers.has(Number(envelope.getAttribute('data-message')));
      if (isGone) envelope.style.visibility = 'hidden';
    }
  }

  /** Scrolls the cluster view into the viewport if it is mostly hidden, as can happen on a small screen. */
  scrollIntoView(): void {
    const { top, bottom } = this.svg.getBoundingClientRect();
    const isSeen = bottom > (bottom - top) / 2 && top < innerHeight / 2;
    if (!isSeen) this.svg.parentElement?.scrollIntoView({ block: 'start', behavior: 'smooth' });
  }

  /** Converts a pointer event's position to cluster view coordinates. */
  pointOf({ clientX, clientY }: { readonly clientX: number; readonly clientY: number }): Point {
    const { left, top } = this.svg.getBoundingClientRect();
    return { x: clientX - left, y: clientY - top };
  }

  #draw(): void {
    const box = this.svg.parentElement;
    const width = Math.max(280, box?.clientWidth ?? 640);
    const height = Math.max(260, box?.clientHeight ?? 400);
    const { nodes, messages, cuts } = this.#viewModel;
    const geometry = layOutNodes(
      nodes.map(({ id }) => id),
      width,
      height,
    );
    this.geometry = geometry;
    this.svg.classList.toggle('small', geometry.isSmall);
    this.svg.setAttribute('viewBox', `0 0 ${width} ${height}`);
    this.svg.setAttribute('width', String(width));
    this.svg.setAttribute('height', String(height));
    replace(
      this.#staticLayer,
      drawLinks(geometry, cuts),
      nodes.map((node) => drawNode(node, geometry, node.id === this.#selected)),
      drawMessages(geometry, messages),
    );
  }

  #readTimerRings(): ReadonlyMap<string, number> {
    const rings = this.#staticLayer.querySelectorAll('[data-ring]');
    return new Map(
      [...rings].map((ring) => [
        ring.getAttribute('data-ring') ?? '',
        Number(ring.getAttribute('data-left')),
      ]),
    );
  }

  /** Animates each node's timer ring from its previous value to its current value. */
  #animateTimerRings(before: ReadonlyMap<string, number>): void {
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) return;
    for (const ring of this.#staticLayer.querySelectorAll('[data-ring]')) {
      const previous = before.get(ring.getAttribute('data-ring') ?? '');
      const current = Number(ring.getAttribute('data-left'));
      if (previous === undefined || previous === current) continue;
      const dashes = [previous, current].map((left) => ({ strokeDasharray: `${left * 100} 100` }));
      ring.animate(dashes, { duration: 350, easing: 'ease-out' });
    }
  }
}

function drawLinks(geometry: Geometry, cuts: readonly string[]): Child {
  const ids = [...geometry.positions.keys()];
  return ids.flatMap((a, at) => ids.slice(at + 1).map((b) => drawLink(geometry, a, b, cuts)));
}

function drawLink(geometry: Geometry, a: string, b: string, cuts: readonly string[]): Child {
  const [from, to] = [positionOf(geometry, a), positionOf(geometry, b)];
  const line = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  const directions = [
    { name: `${a}>${b}`, text: `cut from ${a} to ${b}`, shape: linkShape(from, to, 'cut', {}) },
    { name: `${b}>${a}`, text: `cut from ${b} to ${a}`, shape: linkShape(to, from, 'cut', {}) },
  ].filter(({ name }) => cuts.includes(name));
  const isCut = directions.length === 2;
  return svg(
    'g',
    {
      class: isCut ? 'link cut' : 'link',
      'data-link': `${a} ${b}`,
      'data-tip': `the link between ${a} and ${b} is ${isCut ? 'cut' : (directions[0]?.text ?? 'up')}`,
    },
    svg('line', { class: 'wire', ...line }),
    svg('line', { class: 'hit', ...line }),
    group(directions.map(({ shape }) => shape)),
  );
}

function drawMessages(geometry: Geometry, messages: readonly MessageViewModel[]): Child {
  const positions = layOutMessages(geometry, messages);
  // Among overlapping messages, the oldest is on top, because it arrives first.
  return messages.toReversed().map((message) => {
    const position = positions.get(message.number);
    return position === undefined ? null : drawEnvelope(geometry, message, position);
  });
}

/** Draws a message as a labelled box, centred on the given point. */
export function drawEnvelope(
  geometry: Geometry,
  message: Omit<MessageViewModel, 'isHeld'> & { readonly isHeld?: boolean },
  { x, y }: Point,
): SVGGElement {
  const text = shortName(message);
  const { width, height } = envelopeSize(geometry, message);
  return svg(
    'g',
    {
      class: `envelope${message.isHeld ? ' held' : ''}`,
      'data-message': message.number,
      'data-key': `message ${message.number}`,
      'data-tip': `${describe(message)}${message.isHeld ? '\n(held by the script)' : ''}`,
      role: 'button',
      tabindex: 0,
      'aria-label': `${message.kind} from ${message.from} to ${message.to}, ${message.fields}`,
      transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`,
      style: termStyle(message.term),
    },
    svg('rect', { x: -width / 2, y: -height / 2, width, height, rx: 5 }),
    svg('text', { y: height * 0.19 }, text),
  );
}

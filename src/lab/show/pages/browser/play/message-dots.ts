/** Animates the messages in the network as dots over the cluster view. */

import { pictureHeight, positionOf } from '../../../../../observe/pages/browser/cluster/picture.ts';
import { element } from '../../../../../observe/pages/browser/parts/data.ts';
import { cutFraction } from '../../../../../observe/pages/browser/parts/ring.ts';
import { drawSvg, type Shape, shape } from '../../../../../observe/pages/browser/parts/shapes.ts';
import { cut } from '../../../../../observe/pages/cluster/links.ts';
import { type PlayState, pollIntervalMs } from '../../play/protocol.ts';

const colours = { vote: 'candidate', entries: 'leader', other: 'follower' } as const;

export class MessageDots {
  readonly #layer = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  #frame = 0;

  constructor() {
    this.#layer.id = 'flights';
    this.#layer.ariaHidden = 'true';
    element('#picture').before(this.#layer);
  }

  /** Animates the in-flight messages of `state`. Null clears the animation. */
  show(state: PlayState | null): void {
    cancelAnimationFrame(this.#frame);
    if (state === null || state.messages.length === 0) return this.#layer.replaceChildren();
    // The animation lags by one poll, because later messages are not known yet.
    const offsetMs = state.range.toMs - pollIntervalMs - performance.now();
    const drawFrame = (): void => {
      drawSvg(this.#layer, pictureHeight(state.current.length), (width) =>
        dots(state, performance.now() + offsetMs, width),
      );
      if (!matchMedia('(prefers-reduced-motion: reduce)').matches)
        this.#frame = requestAnimationFrame(drawFrame);
    };
    drawFrame();
  }
}

function dots({ messages, current }: PlayState, atMs: number, width: number): Shape[] {
  return messages.flatMap(({ sender, receiver, fromMs, toMs, kind }) => {
    const fraction = (atMs - fromMs) / (toMs - fromMs);
    if (fraction < 0 || fraction > (current[sender]?.links[receiver] === cut ? cutFraction : 1))
      return [];
    const from = positionOf(sender, current.length, width);
    const to = positionOf(receiver, current.length, width);
    const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
    const length = Math.hypot(to.x - from.x, to.y - from.y) - 2 * from.radius;
    return shape('circle', {
      transform: `translate(${from.x} ${from.y}) rotate(${degrees})`,
      cx: from.radius + fraction * length,
      cy: 5,
      r: kind === 'other' ? 3 : 5,
      fill: `var(--${colours[kind]})`,
    });
  });
}

/** Animates the messages of a step. The reader can continue without waiting for the animation. */

import { type ClusterView, drawEnvelope } from './cluster-view.ts';
import { svg } from './dom.ts';
import { type Point, pointOnLink } from './geometry.ts';
import { type MessageAnimation, messageAnimationsOf } from './message-animations.ts';
import { layOutMessages } from './message-layout.ts';
import type { Frame } from './session.ts';
import type { ViewModel } from './view-model.ts';

/** A step with more than this many rounds of simultaneous messages is sped up, to limit the length of its animation. */
const maxFullSpeedRounds = 4;
/** A step with more than this many rounds of messages is shown without animation. */
const maxAnimatedRounds = 14;

export class Animator {
  readonly #view: ClusterView;
  #animations: readonly Animation[] = [];
  #generation = 0;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Whether an animation is running. */
  get isRunning(): boolean {
    return this.#animations.length > 0;
  }

  stop(): void {
    this.#generation++;
    for (const animation of this.#animations) animation.cancel();
    this.#animations = [];
    this.#view.animationLayer.replaceChildren();
  }

  /** Animates a step's messages. Resolves to true when the animation ends, or to false if it is interrupted. */
  async play(before: ViewModel, frame: Frame, fullRoundMs: number): Promise<boolean> {
    this.stop();
    const generation = this.#generation;
    const flights = messageAnimationsOf(frame).filter(({ message: { from, to } }) =>
      this.#areDrawn(from, to),
    );
    const rounds = Math.max(0, ...flights.map(({ round }) => round + 1));
    const skipsAnimation =
      matchMedia('(prefers-reduced-motion: reduce)').matches || document.hidden;
    if (rounds === 0 || rounds > maxAnimatedRounds || skipsAnimation) return true;
    const roundMs = fullRoundMs * Math.min(1, maxFullSpeedRounds / rounds);
    this.#view.hideMessages(new Set(flights.map(({ number }) => number)));
    this.#animations = flights.map((flight) =>
      this.#animate(flight, before, frame.viewModel, roundMs),
    );
    await Promise.allSettled(this.#animations.map(({ finished }) => finished));
    if (generation !== this.#generation) return false;
    this.stop();
    return true;
  }

  #areDrawn(...ids: readonly string[]): boolean {
    return ids.every((id) => this.#view.geometry.positions.has(id));
  }

  #animate(
    flight: MessageAnimation,
    before: ViewModel,
    after: ViewModel,
    roundMs: number,
  ): Animation {
    const { geometry, animationLayer } = this.#view;
    const { message, number, fields, fate, round } = flight;
    const { kind, from, to, term } = message;
    const along = (fraction: number) => pointOnLink(geometry, from, to, fraction);
    const waiting = layOutMessages(geometry, before.messages).get(number);
    const start = waiting ?? along(0);
    const resting = layOutMessages(geometry, after.messages).get(number) ?? along(0.42);
    const end = fate === 'leaves' ? resting : along(fate === 'lost' ? 0.8 : 1);
    const envelope = drawEnvelope(
      geometry,
      { number, kind, from, to, term, fields },
      { x: 0, y: 0 },
    );
    envelope.removeAttribute('transform');
    if (fate === 'lost')
      envelope.append(svg('path', { class: 'loss', d: 'M-9,-9 l18,18 m0,-18 l-18,18' }));
    animationLayer.append(envelope);
    const move = ({ x, y }: Point) => `translate(${x}px, ${y}px)`;
    // Messages that were already in flight stay visible until they move.
    const initialOpacity = waiting === undefined ? 0 : 1;
    envelope.style.opacity = String(initialOpacity);
    envelope.style.transform = move(start);
    const frames: Keyframe[] = [
      { transform: move(start), opacity: 1 },
      { transform: move(end), opacity: 1, offset: 0.88 },
      { transform: move(end), opacity: fate === 'leaves' ? 1 : 0 },
    ];
    return envelope.animate(frames, {
      duration: roundMs,
      delay: round * roundMs,
      easing: 'ease-in-out',
      fill: 'forwards',
    });
  }
}

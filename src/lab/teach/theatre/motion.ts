/** Animates the messages of a step. The reader can continue without waiting for the animation. */

import { type ClusterView, drawEnvelope } from './cluster-view.ts';
import { svg } from './dom.ts';
import { type Flight, flightsOf } from './flights.ts';
import { onLane, type Point } from './geometry.ts';
import { restPlaces } from './message-layout.ts';
import type { Picture } from './picture.ts';
import type { Frame } from './session.ts';

/** A step's animation lasts at most this many rounds of simultaneous messages. Longer steps are sped up. */
const wavesAtFullLength = 4;
/** A step with more than this many rounds of messages is shown without animation. */
const wavesMax = 14;

export class Motion {
  readonly #view: ClusterView;
  #animations: readonly Animation[] = [];
  #generation = 0;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Whether an animation is running. */
  get isOn(): boolean {
    return this.#animations.length > 0;
  }

  stop(): void {
    this.#generation++;
    for (const animation of this.#animations) animation.cancel();
    this.#animations = [];
    this.#view.animationLayer.replaceChildren();
  }

  /** Animates a step's messages. Resolves to true when the animation ends, or to false if it is interrupted. */
  async play(before: Picture, frame: Frame, fullWaveMs: number): Promise<boolean> {
    this.stop();
    const generation = this.#generation;
    const flights = flightsOf(frame).filter(({ message: { from, to } }) => this.#isHere(from, to));
    const waves = Math.max(0, ...flights.map(({ wave }) => wave + 1));
    const isStill = matchMedia('(prefers-reduced-motion: reduce)').matches || document.hidden;
    if (waves === 0 || waves > wavesMax || isStill) return true;
    const waveMs = fullWaveMs * Math.min(1, wavesAtFullLength / waves);
    this.#view.hideMessages(new Set(flights.map(({ number }) => number)));
    this.#animations = flights.map((flight) => this.#fly(flight, before, frame.picture, waveMs));
    await Promise.allSettled(this.#animations.map(({ finished }) => finished));
    if (generation !== this.#generation) return false;
    this.stop();
    return true;
  }

  #isHere(...ids: readonly string[]): boolean {
    return ids.every((id) => this.#view.geometry.places.has(id));
  }

  #fly(flight: Flight, before: Picture, after: Picture, waveMs: number): Animation {
    const { geometry, animationLayer } = this.#view;
    const { message, number, fields, fate, wave } = flight;
    const { kind, from, to, term } = message;
    const along = (share: number) => onLane(geometry, from, to, share);
    const waiting = restPlaces(geometry, before.messages).get(number);
    const start = waiting ?? along(0);
    const resting = restPlaces(geometry, after.messages).get(number) ?? along(0.42);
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
    const isSeen = waiting === undefined ? 0 : 1;
    envelope.style.opacity = String(isSeen);
    envelope.style.transform = move(start);
    const frames: Keyframe[] = [
      { transform: move(start), opacity: 1 },
      { transform: move(end), opacity: 1, offset: 0.88 },
      { transform: move(end), opacity: fate === 'leaves' ? 1 : 0 },
    ];
    return envelope.animate(frames, {
      duration: waveMs,
      delay: wave * waveMs,
      easing: 'ease-in-out',
      fill: 'forwards',
    });
  }
}

/**
 * Keeps a limited number of events. Events near a fault, an election or a failure are dropped
 * last; of the others, those near the end are kept longest. Readers mostly want to know why
 * something failed, and how the run ended.
 */

import { addToGroup } from '../../../ground/collections.ts';

export interface Kept {
  /** Called when the item is dropped. */
  readonly forget?: () => void;
}

/** Items in one interval of this length are kept or dropped together. */
const stretchUs = 250_000;

/** A notable event, such as a fault, also raises the retention priority of this many time intervals on each side. */
const reach = 4;

/** The item count may exceed its limit by this factor before eviction runs, which amortizes the cost of sorting. */
const slack = 1.2;

export type Interest = 1 | 2;

export class Keeper<Thing extends Kept> {
  readonly #limit: number;
  readonly #stretches = new Map<number, Thing[]>();
  readonly #interests = new Map<number, Interest>();
  readonly #dropped = new Map<number, number>();
  #count = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  keep(atUs: number, thing: Thing): void {
    const stretch = Math.floor(atUs / stretchUs);
    if (this.#dropped.has(stretch)) {
      this.#dropped.set(stretch, (this.#dropped.get(stretch) ?? 0) + 1);
      thing.forget?.();
      return;
    }
    addToGroup(this.#stretches, stretch, thing);
    this.#count++;
    if (this.#count > this.#limit * slack) this.#drop();
  }

  /** Raises the retention priority around a time: 2 for a failure, 1 for another notable event. */
  mark(atUs: number, interest: Interest): void {
    const stretch = Math.floor(atUs / stretchUs);
    if ((this.#interests.get(stretch) ?? 0) < interest) this.#interests.set(stretch, interest);
  }

  /** Returns the kept items, and the intervals of the dropped ones. */
  finish(): {
    readonly things: readonly Thing[];
    readonly dropped: number;
    readonly spans: readonly { readonly fromUs: number; readonly toUs: number }[];
  } {
    this.#drop();
    const spans: { fromUs: number; toUs: number }[] = [];
    let dropped = 0;
    for (const stretch of [...this.#dropped.keys()].sort((a, b) => a - b)) {
      dropped += this.#dropped.get(stretch) ?? 0;
      const fromUs = stretch * stretchUs;
      const last = spans.at(-1);
      if (last?.toUs === fromUs) last.toUs += stretchUs;
      else spans.push({ fromUs, toUs: fromUs + stretchUs });
    }
    return { things: [...this.#stretches.values()].flat(), dropped, spans };
  }

  #drop(): void {
    if (this.#count <= this.#limit) return;
    const byWorth = [...this.#stretches.keys()]
      .map((stretch) => ({ stretch, worth: this.#worth(stretch) }))
      .sort((a, b) => a.worth - b.worth || a.stretch - b.stretch);
    for (const { stretch } of byWorth) {
      if (this.#count <= this.#limit) return;
      const things = this.#stretches.get(stretch) ?? [];
      for (const thing of things) thing.forget?.();
      this.#stretches.delete(stretch);
      this.#dropped.set(stretch, things.length);
      this.#count -= things.length;
    }
  }

  #worth(stretch: number): number {
    let worth = 0;
    for (let near = stretch - reach; near <= stretch + reach; near++) {
      worth = Math.max(worth, this.#interests.get(near) ?? 0);
    }
    return worth;
  }
}

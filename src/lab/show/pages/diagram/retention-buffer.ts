/**
 * Keeps a limited number of events. Events near a fault, an election or a failure are dropped
 * last; of the others, those near the end are kept longest. Readers mostly want to know why
 * something failed, and how the run ended.
 */

import { addToGroup } from '../../../model/collections.ts';

export interface RetainedItem {
  /** Called when the item is dropped. */
  readonly forget?: () => void;
}

/** Items in one interval of this length are kept or dropped together. */
const intervalUs = 250_000;

/** A notable event, such as a fault, also raises the retention priority of this many time intervals on each side. */
const contextIntervals = 4;

/** The item count may exceed its limit by this factor before eviction runs, which amortizes the cost of sorting. */
const slack = 1.2;

export type Priority = 1 | 2;

export class RetentionBuffer<Item extends RetainedItem> {
  readonly #limit: number;
  readonly #intervals = new Map<number, Item[]>();
  readonly #priorities = new Map<number, Priority>();
  readonly #dropped = new Map<number, number>();
  #count = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  keep(atUs: number, item: Item): void {
    const interval = Math.floor(atUs / intervalUs);
    if (this.#dropped.has(interval)) {
      this.#dropped.set(interval, (this.#dropped.get(interval) ?? 0) + 1);
      item.forget?.();
      return;
    }
    addToGroup(this.#intervals, interval, item);
    this.#count++;
    if (this.#count > this.#limit * slack) this.#drop();
  }

  /** Raises the retention priority around a time: 2 for a failure, 1 for another notable event. */
  mark(atUs: number, priority: Priority): void {
    const interval = Math.floor(atUs / intervalUs);
    if ((this.#priorities.get(interval) ?? 0) < priority) this.#priorities.set(interval, priority);
  }

  /** Returns the kept items, and the intervals of the dropped ones. */
  finish(): {
    readonly items: readonly Item[];
    readonly dropped: number;
    readonly spans: readonly { readonly fromUs: number; readonly toUs: number }[];
  } {
    this.#drop();
    const spans: { fromUs: number; toUs: number }[] = [];
    let dropped = 0;
    for (const interval of [...this.#dropped.keys()].sort((a, b) => a - b)) {
      dropped += this.#dropped.get(interval) ?? 0;
      const fromUs = interval * intervalUs;
      const last = spans.at(-1);
      if (last?.toUs === fromUs) last.toUs += intervalUs;
      else spans.push({ fromUs, toUs: fromUs + intervalUs });
    }
    return { items: [...this.#intervals.values()].flat(), dropped, spans };
  }

  #drop(): void {
    if (this.#count <= this.#limit) return;
    const byPriority = [...this.#intervals.keys()]
      .map((interval) => ({ stretch: interval, worth: this.#priorityOf(interval) }))
      .sort((a, b) => a.worth - b.worth || a.stretch - b.stretch);
    for (const { stretch: interval } of byPriority) {
      if (this.#count <= this.#limit) return;
      const items = this.#intervals.get(interval) ?? [];
      for (const item of items) item.forget?.();
      this.#intervals.delete(interval);
      this.#dropped.set(interval, items.length);
      this.#count -= items.length;
    }
  }

  #priorityOf(interval: number): number {
    let priority = 0;
    for (let near = interval - contextIntervals; near <= interval + contextIntervals; near++) {
      priority = Math.max(priority, this.#priorities.get(near) ?? 0);
    }
    return priority;
  }
}

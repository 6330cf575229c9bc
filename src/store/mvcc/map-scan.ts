/** Reads a range of a map, a few entries at a time. */

import type { Thresholds } from '../tuning/thresholds.ts';
import { type Entries, everything, type KeyRange, restOf, type View } from './ordered-map.ts';
import type { Steps } from './steps.ts';

export class Scan<Value> {
  readonly #view: View<Value>;
  readonly #thresholds: Thresholds;
  #rest: KeyRange | null;

  constructor(view: View<Value>, thresholds: Thresholds, range: KeyRange = everything) {
    this.#view = view;
    this.#thresholds = thresholds;
    this.#rest = range;
  }

  get isAtEnd(): boolean {
    return this.#rest === null;
  }

  *next(): Steps<Entries<Value>> {
    if (this.#rest === null) return [];
    const { stepKeys, stepBytes } = this.#thresholds;
    const entries = (yield this.#view.read(
      this.#rest,
      stepKeys,
      false,
      stepBytes,
    )) as Entries<Value>;
    this.#rest = restOf(this.#rest, entries, stepKeys);
    return entries;
  }
}

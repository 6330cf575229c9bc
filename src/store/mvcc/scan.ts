/** Reads a range of a map, a few entries at a time. */

import type { Thresholds } from '../tuning/thresholds.ts';
import {
  type Entries,
  everything,
  isOneKey,
  type KeyRange,
  restOf,
  type View,
  valueAt,
} from './ordered-map.ts';
import type { KeyValue } from './requests.ts';
import { awaited, type Steps } from './steps.ts';
import { streamPairs } from './values.ts';
import type { Version, VersionsView } from './versions.ts';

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
    if (isOneKey(this.#rest)) return yield* this.#lookUp(this.#rest.from);
    const { stepKeys, stepBytes } = this.#thresholds;
    const entries = yield* awaited(this.#view.read(this.#rest, stepKeys, false, stepBytes));
    this.#rest = restOf(this.#rest, entries, stepKeys);
    return entries;
  }

  /** Reads a single-key range with a point lookup, which is faster than a range read. */
  *#lookUp(key: string): Steps<Entries<Value>> {
    const value = yield* valueAt(this.#view, key);
    this.#rest = null;
    return value === undefined ? [] : [[key, value]];
  }
}

/** Returns the current key-value pairs in a range. */
export function* pairsIn(state: VersionsView, range: KeyRange): Steps<KeyValue[]> {
  const pairs: KeyValue[] = [];
  for (const scan = new Scan<Version>(state.live, state.thresholds, range); !scan.isAtEnd;) {
    const versions = (yield* scan.next()).map(([, version]) => version);
    yield* streamPairs(state, versions, (batch) => void pairs.push(...batch));
  }
  return pairs;
}

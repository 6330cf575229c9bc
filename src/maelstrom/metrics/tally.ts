/** The counters and histograms of the sampler. */

import { bucketEndMs, type Counts, type Durations } from '../../observe/samples/sample.ts';

/** A set of named counters. */
export class Tally<Name extends string | number = string> {
  readonly #totals = new Map<Name, { total: number }>();

  add(name: Name, amount = 1): void {
    if (!this.addIfKnown(name, amount)) this.#totals.set(name, { total: amount });
  }

  /** Adds `amount` to the named counter only if that counter already exists, and returns whether it does. */
  addIfKnown(name: Name, amount: number): boolean {
    const known = this.#totals.get(name);
    if (known !== undefined) known.total += amount;
    return known !== undefined;
  }

  read(): Counts {
    const used = [...this.#totals].filter(([, { total }]) => total > 0);
    return Object.fromEntries(used.map(([name, { total }]) => [name, total]));
  }
}

const firstEndMs = bucketEndMs(0);

export class DurationTally {
  readonly #buckets: number[] = [];
  #sumMs = 0;

  add(ms: number, count = 1): void {
    const buckets = this.#buckets;
    let bucket = 0;
    for (let endMs = firstEndMs; ms > endMs; endMs *= 2) bucket++;
    while (buckets.length <= bucket) buckets.push(0);
    buckets[bucket] = (buckets[bucket] ?? 0) + count;
    this.#sumMs += ms * count;
  }

  read(): Durations {
    return { buckets: [...this.#buckets], sumMs: Math.round(this.#sumMs) };
  }
}

/** Sets of search states at one point in the history, with dominated states pruned (see `dominates`). */

import { type Configuration, dominates } from './configuration.ts';
import type { State } from './register.ts';

/**
 * The maximum number of dominance comparisons per configuration, which keeps the work linear instead of quadratic.
 * Keeping a dominated configuration costs time, but does not affect correctness.
 */
const maxComparisons = 128;

/** The number of bits of a bitset that fit into a small integer. */
const lowBits = 30;

/** A set of search states at one point in the history. States found to be dominated by another are dropped. */
export class Frontier {
  readonly #byState = new Map<State, StateBucket>();

  get all(): readonly Configuration[] {
    const [first, ...others] = this.#byState.values();
    if (first === undefined) return [];
    return others.length === 0 ? first.all : first.all.concat(...others.map((it) => it.all));
  }

  /** Adds a configuration unless it is a duplicate or dominated. Returns whether it was added. */
  add(configuration: Configuration): boolean {
    let bucket = this.#byState.get(configuration.state);
    if (bucket === undefined) {
      bucket = new StateBucket();
      this.#byState.set(configuration.state, bucket);
    }
    return bucket.add(configuration);
  }
}

/** The search states that share one register value. */
class StateBucket {
  readonly all: Configuration[] = [];
  /**
   * The low bits of `done` and `spent` for the first `maxComparisons` configurations. In-flight operations mostly use
   * low bits, so comparing these numbers rules out dominance for most pairs, much faster than comparing bigints.
   */
  readonly #done: number[] = [];
  readonly #spent: number[] = [];
  /** An index of the search states beyond the first `maxComparisons`, used to detect exact duplicates. */
  #overflow: Map<number, Map<bigint, Set<bigint>>> | undefined;

  add(configuration: Configuration): boolean {
    const done = lowBitsOf(configuration.done);
    const spent = lowBitsOf(configuration.spent);
    const count = Math.min(this.all.length, maxComparisons);
    for (let at = 0; at < count; at += 1) {
      if ((~(this.#done[at] ?? 0) & done) !== 0 || (~spent & (this.#spent[at] ?? 0)) !== 0)
        continue;
      const other = this.all[at];
      if (other !== undefined && dominates(other, configuration)) return false;
    }
    if (count === maxComparisons) return this.#addToOverflow(configuration);
    this.#removeDominated(configuration, done, spent);
    this.all.push(configuration);
    this.#done.push(done);
    this.#spent.push(spent);
    return true;
  }

  #removeDominated(configuration: Configuration, done: number, spent: number): void {
    let kept = 0;
    for (const [at, other] of this.all.entries()) {
      const otherDone = this.#done[at] ?? 0;
      const otherSpent = this.#spent[at] ?? 0;
      const mayBeDominated = (~done & otherDone) === 0 && (~otherSpent & spent) === 0;
      if (mayBeDominated && dominates(configuration, other)) continue;
      this.all[kept] = other;
      this.#done[kept] = otherDone;
      this.#spent[kept] = otherSpent;
      kept += 1;
    }
    if (kept === this.all.length) return;
    this.all.length = kept;
    this.#done.length = kept;
    this.#spent.length = kept;
  }

  #addToOverflow(configuration: Configuration): boolean {
    this.#overflow ??= new Map();
    const { done, spent, shadow } = configuration;
    const spentByDone = this.#overflow.get(shadow) ?? new Map<bigint, Set<bigint>>();
    const spentSets = spentByDone.get(done) ?? new Set<bigint>();
    if (spentSets.has(spent)) return false;
    this.#overflow.set(shadow, spentByDone.set(done, spentSets.add(spent)));
    this.all.push(configuration);
    return true;
  }
}

function lowBitsOf(set: bigint): number {
  return Number(BigInt.asUintN(lowBits, set));
}

/** Tracks the operations that are in flight at the search's current position in the history. */

import { isPending, type State, type Step } from './register.ts';
import type { InFlightStep } from './segments.ts';

/**
 * In-flight operations with the same effect, sorted by completion time. Indeterminate operations come last, in
 * invocation order.
 */
export interface Group {
  readonly step: Step;
  readonly result: State;
  readonly steps: readonly InFlightStep[];
}

export class InFlight {
  private readonly determinate = new Set<InFlightStep>();
  private readonly pending = new Set<InFlightStep>();
  private readonly writesByGroup = new Map<number, Group>();
  private readonly casByGroup = new Map<number, Group>();
  /**
   * Caches the result of `settled` for each register value. Cleared whenever the set of in-flight operations changes.
   */
  private readonly settledCache = new Map<State, bigint>();
  /** Caches the values that indeterminate writes lead to. Cleared whenever the indeterminate operations change. */
  private writtenCache: ReadonlySet<State> | undefined;
  private writeBits = 0n;

  /** The in-flight operations that complete later in the history, in invocation order. */
  get completing(): Iterable<InFlightStep> {
    return this.determinate;
  }

  get hasPending(): boolean {
    return this.pending.size > 0;
  }

  /** Bitset of the in-flight writes, excluding those with an unknown outcome. */
  get determinateWrites(): bigint {
    return this.writeBits;
  }

  get writes(): Iterable<Group> {
    return this.writesByGroup.values();
  }

  get cas(): Iterable<Group> {
    return this.casByGroup.values();
  }

  enter(flight: InFlightStep): void {
    const { step, bit } = flight;
    this.settledCache.clear();
    if (isPending(step)) this.writtenCache = undefined;
    (isPending(step) ? this.pending : this.determinate).add(flight);
    if (step.kind === 'write' && !isPending(step)) this.writeBits |= bit;
    const { result } = step;
    if (result === undefined) return;
    const groups = this.groupsOf(step);
    const steps = groups.get(step.group)?.steps ?? [];
    // Keep the group sorted by completion time. Operations are added in invocation order, so ties stay in that order.
    const later = steps.findIndex((it) => it.step.completed > step.completed);
    const at = later === -1 ? steps.length : later;
    groups.set(step.group, { step, result, steps: steps.toSpliced(at, 0, flight) });
  }

  leave(flight: InFlightStep): void {
    const { step, bit } = flight;
    this.settledCache.clear();
    if (isPending(step)) this.writtenCache = undefined;
    this.determinate.delete(flight);
    this.pending.delete(flight);
    if (step.kind === 'write' && !isPending(step)) this.writeBits &= ~bit;
    const groups = this.groupsOf(step);
    const group = groups.get(step.group);
    if (group === undefined) return;
    const steps = group.steps.filter((it) => it !== flight);
    const { result } = group;
    if (steps.length > 0) groups.set(step.group, { step: group.step, result, steps });
    else groups.delete(step.group);
  }

  /**
   * Returns the bitset of the operations invoked before history position `before` that can be linearized while the
   * register holds `state`. See `settledAmong`.
   */
  settled(state: State, before: number): bigint {
    if (before !== Number.POSITIVE_INFINITY) return settledAmong(this.determinate, state, before);
    let bits = this.settledCache.get(state);
    if (bits === undefined) {
      bits = settledAmong(this.determinate, state, before);
      this.settledCache.set(state, bits);
    }
    return bits;
  }

  /**
   * Returns the position just after the last invocation of an in-flight operation before history position `rank`, or 0
   * if there is none. Rounding `rank` down in this way makes equivalent search states compare as equal.
   */
  normalizeRank(rank: number): number {
    let min = 0;
    for (const steps of [this.determinate, this.pending]) {
      for (const { step } of steps) {
        if (step.invoked < rank) min = Math.max(min, step.invoked + 1);
      }
    }
    return min;
  }

  /**
   * Returns the register values in `goals`, plus all values that in-flight cas operations can turn into one of them.
   */
  leadingTo(goals: readonly State[]): ReadonlySet<State> {
    const states = new Set(goals);
    // Iterating over a Set also visits the elements that are added during the loop.
    for (const state of states) {
      for (const { step, result } of this.cas) {
        if (result === state && step.sees !== 'any') for (const it of step.sees) states.add(it);
      }
    }
    return states;
  }

  /**
   * Returns the register values on a cycle through `state`: indeterminate operations, if they may be reused, can turn
   * `state` into each of these values and back.
   */
  loop(state: State): ReadonlySet<State> {
    const cas = [...this.cas].filter(hasPending);
    // A write applies to every value. So all values that writes lead to form one cycle, and no other cycle has a write.
    this.writtenCache ??= reachable(
      [...this.writes].filter(hasPending).map(({ result }) => result),
      cas,
    );
    if (this.writtenCache.has(state)) return this.writtenCache;
    const leadsBack = (it: State): boolean => reachable([it], cas).has(state);
    return new Set([...reachable([state], cas)].filter(leadsBack));
  }

  private groupsOf(step: Step): Map<number, Group> {
    return step.kind === 'write' ? this.writesByGroup : this.casByGroup;
  }
}

function hasPending({ steps }: Group): boolean {
  return steps.some(({ step }) => isPending(step));
}

function reachable(starts: readonly State[], cas: readonly Group[]): ReadonlySet<State> {
  const states = new Set(starts);
  for (const state of states) {
    for (const { step, result } of cas) if (step.admits(state)) states.add(result);
  }
  return states;
}

/**
 * Returns the bitset of the operations invoked before history position `before` that can be linearized without changing
 * the register value `state`: read-only operations consistent with that value, and writes of it. Indeterminate
 * operations are excluded, because they need not take effect.
 */
export function settledAmong(steps: Iterable<InFlightStep>, state: State, before: number): bigint {
  let bits = 0n;
  for (const { step, bit } of steps) {
    if (step.invoked >= before || isPending(step)) continue;
    const settles =
      step.kind === 'write'
        ? step.result === state
        : step.kind === 'observation' && step.admits(state);
    if (settles) bits |= bit;
  }
  return bits;
}

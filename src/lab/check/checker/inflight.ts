/** The steps in flight at one time of a search: invoked, and neither completed nor expired. */

import { isPending, type State, type Step } from './register.ts';
import type { InFlightStep } from './segments.ts';

/**
 * Steps with the same effect: first those that complete first, then the pending ones in order of
 * invocation.
 */
export interface Group {
  readonly step: Step;
  readonly result: State;
  readonly flights: readonly InFlightStep[];
}

export class InFlight {
  private readonly due = new Set<InFlightStep>();
  private readonly pending = new Set<InFlightStep>();
  private readonly writesByGroup = new Map<number, Group>();
  private readonly casByGroup = new Map<number, Group>();
  /** Caches the result of `settled` for each state. Cleared when a step enters or leaves. */
  private readonly settledBy = new Map<State, bigint>();
  private writeBits = 0n;

  /** The steps that will complete, in order of invocation. */
  get completing(): Iterable<InFlightStep> {
    return this.due;
  }

  get hasPending(): boolean {
    return this.pending.size > 0;
  }

  /** The bits of the writes that are not pending. */
  get dueWrites(): bigint {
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
    this.settledBy.clear();
    (isPending(step) ? this.pending : this.due).add(flight);
    if (step.kind === 'write' && !isPending(step)) this.writeBits |= bit;
    const { result } = step;
    if (result === undefined) return;
    const groups = this.groupsOf(step);
    const flights = groups.get(step.group)?.flights ?? [];
    // Steps enter in order of invocation, so this one comes after all that complete no later than
    // it does.
    const later = flights.findIndex((it) => it.step.completed > step.completed);
    const at = later === -1 ? flights.length : later;
    groups.set(step.group, { step, result, flights: flights.toSpliced(at, 0, flight) });
  }

  leave(flight: InFlightStep): void {
    const { step, bit } = flight;
    this.settledBy.clear();
    this.due.delete(flight);
    this.pending.delete(flight);
    if (step.kind === 'write' && !isPending(step)) this.writeBits &= ~bit;
    const groups = this.groupsOf(step);
    const group = groups.get(step.group);
    if (group === undefined) return;
    const flights = group.flights.filter((it) => it !== flight);
    const { result } = group;
    if (flights.length > 0) groups.set(step.group, { step: group.step, result, flights });
    else groups.delete(step.group);
  }

  /** Returns the bitset of the steps invoked before rank `before` that `state` satisfies: see `settledAmong`. */
  settled(state: State, before: number): bigint {
    if (before !== Number.POSITIVE_INFINITY) return settledAmong(this.due, state, before);
    let bits = this.settledBy.get(state);
    if (bits === undefined) {
      bits = settledAmong(this.due, state, before);
      this.settledBy.set(state, bits);
    }
    return bits;
  }

  /**
   * Normalizes a rank to the lowest one that splits the in-flight steps in the same way, so that equivalent
   * configurations compare as equal.
   */
  normalizeRank(rank: number): number {
    let min = 0;
    for (const flights of [this.due, this.pending]) {
      for (const { step } of flights) {
        if (step.invoked < rank) min = Math.max(min, step.invoked + 1);
      }
    }
    return min;
  }

  /** Returns `goals`, and all states from which in-flight cas steps can reach one of them. */
  leadingTo(goals: readonly State[]): ReadonlySet<State> {
    const states = new Set(goals);
    // A set that grows while it is iterated over has its new members visited too.
    for (const state of states) {
      for (const { step, result } of this.cas) {
        if (result === state && step.sees !== 'any') for (const it of step.sees) states.add(it);
      }
    }
    return states;
  }

  /** Returns the states reachable from `starts` if in-flight steps are reusable. */
  reachable(starts: Iterable<State>): ReadonlySet<State> {
    return reachable(starts, [...this.writes], [...this.cas]);
  }

  /** Returns the states on a cycle through `state` that uses only pending steps, if these are reusable. */
  loop(state: State): ReadonlySet<State> {
    const writes = [...this.writes].filter(hasPending);
    const cas = [...this.cas].filter(hasPending);
    const leadsBack = (it: State): boolean => reachable([it], writes, cas).has(state);
    return new Set([...reachable([state], writes, cas)].filter(leadsBack));
  }

  private groupsOf(step: Step): Map<number, Group> {
    return step.kind === 'write' ? this.writesByGroup : this.casByGroup;
  }
}

function hasPending({ flights }: Group): boolean {
  return flights.some(({ step }) => isPending(step));
}

function reachable(
  starts: Iterable<State>,
  writes: readonly Group[],
  cas: readonly Group[],
): ReadonlySet<State> {
  const states = new Set(starts);
  for (const { result } of writes) states.add(result);
  for (const state of states) {
    for (const { step, result } of cas) if (step.admits(state)) states.add(result);
  }
  return states;
}

/**
 * Returns the bitset of the steps invoked before rank `before` that can be linearized in `state` without changing it:
 * observations that accept the state, and writes of the same value. Excludes cas steps, which change the state, and
 * pending steps, which need not happen.
 */
export function settledAmong(
  flights: Iterable<InFlightStep>,
  state: State,
  before: number,
): bigint {
  let bits = 0n;
  for (const { step, bit } of flights) {
    if (step.invoked >= before || isPending(step)) continue;
    const settles =
      step.kind === 'write'
        ? step.result === state
        : step.kind === 'observation' && step.admits(state);
    if (settles) bits |= bit;
  }
  return bits;
}

/**
 * Splits a register's history into segments that each end with one completion event. Only a completion can invalidate a
 * partial linearization.
 */

import { addToGroup } from '../../model/collections.ts';
import { isPending, type State, type Step } from './register.ts';

/** An operation, and the bit that represents it in the search's bitsets while it is in flight. */
export interface InFlightStep {
  readonly step: Step;
  /** A single-bit mask. Operations that are never in flight at the same time may share a bit. */
  readonly bit: bigint;
}

/** One completion event, and the invocations since the previous completion. */
export interface HistorySegment {
  /** The history position of the completion event. */
  readonly rank: number;
  /** The operations invoked since the previous completion, in invocation order. */
  readonly arrivals: readonly InFlightStep[];
  readonly completes: InFlightStep;
  /**
   * Indeterminate operations that the search can drop after this segment, because no later operation observes their
   * value.
   */
  readonly expired: readonly InFlightStep[];
}

/**
 * Splits a register's history into one segment per completion event. `steps` must be in invocation order. Omits the
 * indeterminate operations whose effect no client observed, because any linearization stays valid without them.
 */
export function scheduleOf(steps: readonly Step[]): readonly HistorySegment[] {
  const lastObservationOf = lastObservations(steps);
  const bits = new BitAllocator();
  const inFlight = new Map<Step, InFlightStep>();
  const expiring = new Map<number, InFlightStep[]>();
  const segments: HistorySegment[] = [];
  let arrivals: InFlightStep[] = [];
  for (const { step, rank } of eventsOf(steps)) {
    if (rank === step.completed) {
      const completes = inFlight.get(step);
      if (completes === undefined)
        throw new Error(`an operation completed at position ${rank}, but was never invoked`);
      const expired = expiring.get(rank) ?? [];
      segments.push({ rank, arrivals, completes, expired });
      arrivals = [];
      for (const flight of [completes, ...expired]) bits.release(flight.bit);
      continue;
    }
    const lastObservation = isPending(step) ? lastObservationOf(step) : step.completed;
    if (lastObservation < rank) continue;
    const flight = { step, bit: bits.take() };
    inFlight.set(step, flight);
    arrivals.push(flight);
    if (!isPending(step)) continue;
    addToGroup(expiring, lastObservation, flight);
  }
  return segments;
}

/** Returns the operations in flight at the start of segment `at`, in invocation order. */
export function inFlightAt(
  segments: readonly HistorySegment[],
  at: number,
): ReadonlySet<InFlightStep> {
  const inFlight = new Set<InFlightStep>();
  for (const { arrivals, completes, expired } of segments.slice(0, at)) {
    for (const flight of arrivals) inFlight.add(flight);
    for (const flight of [completes, ...expired]) inFlight.delete(flight);
  }
  return inFlight;
}

function eventsOf(steps: readonly Step[]): readonly { step: Step; rank: number }[] {
  const events = steps.map((step) => ({ step, rank: step.invoked }));
  for (const step of steps) if (!isPending(step)) events.push({ step, rank: step.completed });
  return events.sort((a, b) => a.rank - b.rank);
}

/**
 * Returns a function that maps an update to the last history position at which its value may be observed, or -1 if it
 * never is. A completed operation may observe the value directly, or through a chain of indeterminate cas operations.
 */
function lastObservations(steps: readonly Step[]): (step: Step) => number {
  const lastObservedAt = new Map<State, number>();
  const lastObservationOfResult = ({ result }: Step): number =>
    result === undefined ? -1 : (lastObservedAt.get(result) ?? -1);
  const recordObservation = (states: Iterable<State>, rank: number): boolean => {
    let hasChanged = false;
    for (const state of states) {
      if ((lastObservedAt.get(state) ?? -1) >= rank) continue;
      lastObservedAt.set(state, rank);
      hasChanged = true;
    }
    return hasChanged;
  };
  let lastObservationOfAny = -1;
  for (const { sees, completed } of steps.filter((it) => !isPending(it))) {
    if (sees === 'any') lastObservationOfAny = Math.max(lastObservationOfAny, completed);
    else recordObservation(sees, completed);
  }
  const chain = steps.filter((it) => isPending(it) && it.kind === 'cas');
  recordObservation(
    chain.flatMap(({ result }) => result ?? []),
    lastObservationOfAny,
  );
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const step of chain) {
      if (step.sees !== 'any')
        hasChanged = recordObservation(step.sees, lastObservationOfResult(step)) || hasChanged;
    }
  }
  return (step) => Math.max(lastObservationOfResult(step), lastObservationOfAny);
}

/** Allocates bits, reusing freed ones first so that the bitsets stay small. */
class BitAllocator {
  private readonly free: bigint[] = [];
  private next = 1n;

  take(): bigint {
    const bit = this.free.pop();
    if (bit !== undefined) return bit;
    const fresh = this.next;
    this.next <<= 1n;
    return fresh;
  }

  release(bit: bigint): void {
    this.free.push(bit);
  }
}

/** Reconstructs the full linearization behind a search state, for use in reports. */

import type { Configuration, Trail } from './configuration.ts';
import { settledAmong } from './inflight.ts';
import { initialState, isPending, type State, type Step } from './register.ts';
import type { HistorySegment, InFlightStep } from './segments.ts';

const unbounded = Number.POSITIVE_INFINITY;

/**
 * Returns the linearization that led to a search state: all operations that completed in `segments`, and the in-flight
 * operations assumed to have taken effect. The search records only the operations whose placement was a choice. This
 * function replays the history to fill in the others.
 */
export function orderingOf(
  segments: readonly HistorySegment[],
  configuration: Configuration,
): readonly Step[] {
  const moves = movesOf(configuration.trail);
  const replay = new Replay(
    new Set(moves.map((it) => it.inFlightStep)),
    segments.at(-1)?.rank ?? 0,
  );
  let next = 0;
  for (const segment of segments) {
    replay.arrive(segment.arrivals);
    for (let move = moves[next]; move?.rank === segment.rank; move = moves[next]) {
      replay.move(move);
      next += 1;
    }
    replay.complete(segment.completes);
  }
  return replay.order;
}

/** Converts the linked list of linearized operations to an array, oldest first. */
function movesOf(trail: Trail | undefined): readonly Trail[] {
  const moves: Trail[] = [];
  for (let move = trail; move !== undefined; move = move.previous) moves.push(move);
  return moves.reverse();
}

class Replay {
  /** The steps that the search linearized explicitly. */
  private readonly moved: ReadonlySet<InFlightStep>;
  private readonly lastRank: number;
  /** The linearization so far, split into epochs that each start at a write. See `explore.ts`. */
  private readonly epochs: Step[][] = [[]];
  private inserted: Step[] = [];
  private state: State = initialState;
  private insertedState: State = initialState;
  private shadow = 0;
  private readonly waiting = new Set<InFlightStep>();

  constructor(moved: ReadonlySet<InFlightStep>, lastRank: number) {
    this.moved = moved;
    this.lastRank = lastRank;
  }

  get order(): readonly Step[] {
    return this.epochs.flat();
  }

  arrive(arrivals: readonly InFlightStep[]): void {
    for (const flight of arrivals) {
      const matters = flight.step.completed <= this.lastRank && !this.moved.has(flight);
      if (matters) this.waiting.add(flight);
    }
    this.settle(this.currentEpoch, this.state, unbounded);
  }

  move({ inFlightStep: { step }, placement, rank }: Trail): void {
    if (step.result === undefined)
      throw new Error('a linearization trail must not contain a read-only step');
    const begins = step.kind === 'write';
    if (placement === 'open') {
      if (begins) this.begin(rank);
      this.currentEpoch.push(step);
      this.state = step.result;
      this.settle(this.currentEpoch, this.state, unbounded);
    } else {
      if (begins) this.inserted = this.insertEpoch();
      this.inserted.push(step);
      this.insertedState = step.result;
      this.settle(this.inserted, this.insertedState, this.shadow);
    }
  }

  complete(flight: InFlightStep): void {
    if (this.waiting.has(flight)) {
      throw new Error(
        `the step completed at ${flight.step.completed} has no position in the linearization order`,
      );
    }
  }

  private get currentEpoch(): Step[] {
    const currentEpoch = this.epochs.at(-1);
    if (currentEpoch === undefined) throw new Error('the list of epochs is empty');
    return currentEpoch;
  }

  /**
   * Starts a new epoch: a write and the operations that follow it, up to the next write. In-flight writes that no
   * operation observed are placed just before the new write, which overwrites them.
   */
  private begin(rank: number): void {
    this.epochs.push([]);
    this.shadow = rank;
    for (const flight of this.waiting) {
      if (flight.step.kind !== 'write') continue;
      this.insertEpoch().push(flight.step);
      this.waiting.delete(flight);
    }
  }

  private insertEpoch(): Step[] {
    const epoch: Step[] = [];
    this.epochs.splice(-1, 0, epoch);
    return epoch;
  }

  /** Appends to `epoch` each unplaced operation that can be linearized while the register holds `state`. */
  private settle(epoch: Step[], state: State, before: number): void {
    for (const flight of this.waiting) {
      if (isPending(flight.step) || settledAmong([flight], state, before) === 0n) continue;
      epoch.push(flight.step);
      this.waiting.delete(flight);
    }
  }
}

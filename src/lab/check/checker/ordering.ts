/** Reconstructs the linearization that a configuration represents. */

import type { Configuration, Trail } from './configuration.ts';
import { settledAmong } from './inflight.ts';
import { initialState, isPending, type State, type Step } from './register.ts';
import type { Flight, HistorySegment } from './segments.ts';

const ever = Number.POSITIVE_INFINITY;

/**
 * Reconstructs the order that led to a configuration: all steps that completed in the segments, and those that the
 * configuration assumes to have happened. The search keeps only the moves that involved a choice. So this replays the
 * segments, and inserts each other step where the search marked it done.
 */
export function orderingOf(
  segments: readonly HistorySegment[],
  configuration: Configuration,
): readonly Step[] {
  const moves = movesOf(configuration.trail);
  const replay = new Replay(new Set(moves.map((it) => it.flight)), segments.at(-1)?.rank ?? 0);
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

/** The moves of a trail, oldest first. */
function movesOf(trail: Trail | undefined): readonly Trail[] {
  const moves: Trail[] = [];
  for (let move = trail; move !== undefined; move = move.before) moves.push(move);
  return moves.reverse();
}

class Replay {
  /** The steps that the search linearized explicitly. */
  private readonly moved: ReadonlySet<Flight>;
  private readonly lastRank: number;
  /** The last epoch is the current one. Inserted epochs go directly before it: see `explore.ts`. */
  private readonly epochs: Step[][] = [[]];
  private slipped: Step[] = [];
  private state: State = initialState;
  private slippedState: State = initialState;
  private shadow = 0;
  private readonly waiting = new Set<Flight>();

  constructor(moved: ReadonlySet<Flight>, lastRank: number) {
    this.moved = moved;
    this.lastRank = lastRank;
  }

  get order(): readonly Step[] {
    return this.epochs.flat();
  }

  arrive(arrivals: readonly Flight[]): void {
    for (const flight of arrivals) {
      const matters = flight.step.completed <= this.lastRank && !this.moved.has(flight);
      if (matters) this.waiting.add(flight);
    }
    this.settle(this.present, this.state, ever);
  }

  move({ flight: { step }, place, rank }: Trail): void {
    if (step.result === undefined) throw new Error('a trail must not contain an observation');
    const begins = step.kind === 'write';
    if (place === 'open') {
      if (begins) this.begin(rank);
      this.present.push(step);
      this.state = step.result;
      this.settle(this.present, this.state, ever);
    } else {
      if (begins) this.slipped = this.slipIn();
      this.slipped.push(step);
      this.slippedState = step.result;
      this.settle(this.slipped, this.slippedState, this.shadow);
    }
  }

  complete(flight: Flight): void {
    if (this.waiting.has(flight)) {
      throw new Error(`the step completed at ${flight.step.completed} has no place in the order`);
    }
  }

  private get present(): Step[] {
    const present = this.epochs.at(-1);
    if (present === undefined) throw new Error('the list of epochs is empty');
    return present;
  }

  /** Starts an epoch, and inserts the unobserved in-flight writes just before it. */
  private begin(rank: number): void {
    this.epochs.push([]);
    this.shadow = rank;
    for (const flight of this.waiting) {
      if (flight.step.kind !== 'write') continue;
      this.slipIn().push(flight.step);
      this.waiting.delete(flight);
    }
  }

  private slipIn(): Step[] {
    const epoch: Step[] = [];
    this.epochs.splice(-1, 0, epoch);
    return epoch;
  }

  /** Appends to an epoch the waiting steps that its state satisfies. */
  private settle(epoch: Step[], state: State, before: number): void {
    for (const flight of this.waiting) {
      if (isPending(flight.step) || settledAmong([flight], state, before) === 0n) continue;
      epoch.push(flight.step);
      this.waiting.delete(flight);
    }
  }
}

/**
 * The beam search ("walk") that advances a set of partial linearizations through a history, one completion at a time.
 */

import { type Configuration, withDone } from './configuration.ts';
import { Exploration, SearchBudget, type SearchLimits } from './explore.ts';
import { Frontier } from './frontier.ts';
import { InFlight, settledAmong } from './inflight.ts';
import { type HistorySegment, type InFlightStep, inFlightAt } from './segments.ts';
import { selectMostPromising } from './selection.ts';

/** The limits that the beam search applies at each completion event. */
export interface WalkLimits extends SearchLimits {
  /** The beam width: the number of search states kept after each completion event. */
  readonly width: number;
}

/**
 * How many indeterminate operations beyond `pendingMax` the search tries when it cannot explain a completion. Most
 * completions need none, and some need one. If more are needed, it is better to backtrack and retry with wider limits.
 */
const maxExtraPending = 2;

/**
 * The number of search states that may be explored from one starting state at each completion event. The total per
 * event is this number times the beam width.
 */
const budgetPerConfiguration = 64;

export class Walk {
  private readonly segments: readonly HistorySegment[];
  private readonly budget: SearchBudget;
  private readonly inFlight = new InFlight();
  private position: number;
  private configurations: readonly Configuration[];
  private isExhaustive: boolean;

  /**
   * Starts a search at segment `at` from the given states. `complete` says whether they represent every valid
   * linearization so far.
   */
  constructor(
    segments: readonly HistorySegment[],
    at: number,
    configurations: readonly Configuration[],
    complete: boolean,
    budget: SearchBudget,
  ) {
    this.segments = segments;
    this.position = at;
    this.configurations = configurations;
    this.isExhaustive = complete;
    this.budget = budget;
    for (const flight of inFlightAt(segments, at)) this.inFlight.enter(flight);
  }

  /** The index of the next history segment to process. */
  get at(): number {
    return this.position;
  }

  /** The current search states, which the next history segment will extend. */
  get frontier(): readonly Configuration[] {
    return this.configurations;
  }

  /** Returns up to `count` of the most promising current search states. */
  best(count: number): readonly Configuration[] {
    return selectMostPromising(this.configurations, count, this.inFlight.completing);
  }

  /**
   * Whether the search has been exhaustive so far, in which case a failure proves that the history is not linearizable.
   */
  get complete(): boolean {
    return this.isExhaustive;
  }

  /**
   * Processes the next completion event. Returns false if no search state can linearize the completing operation. In
   * that case the search ends.
   */
  step(limits: WalkLimits): boolean {
    const segment = this.segments[this.position];
    if (segment === undefined) throw new RangeError(`segment ${this.position} is out of range`);
    for (const flight of segment.arrivals) this.inFlight.enter(flight);
    const found = this.explore(segment, limits);
    if (found.length === 0) return false;
    this.finishSegment(segment, found);
    this.position += 1;
    return true;
  }

  private explore(segment: HistorySegment, limits: WalkLimits): readonly Configuration[] {
    const starts = this.configurations.map((it) => {
      const done = it.done | settledAmong(segment.arrivals, it.state, Number.POSITIVE_INFINITY);
      return done === it.done ? it : withDone(it, done);
    });
    const mayRaisePendingMax =
      this.inFlight.hasPending && limits.pendingMax !== Number.POSITIVE_INFINITY;
    if (mayRaisePendingMax) this.isExhaustive = false;
    let { pendingMax } = limits;
    for (;;) {
      const found = this.tryAll(
        segment,
        starts,
        mayRaisePendingMax ? { ...limits, pendingMax } : limits,
      );
      const enough =
        found.length > 0 ||
        !mayRaisePendingMax ||
        pendingMax === limits.pendingMax + maxExtraPending;
      if (enough) return found;
      pendingMax += 1;
    }
  }

  private tryAll(
    segment: HistorySegment,
    starts: readonly Configuration[],
    limits: WalkLimits,
  ): readonly Configuration[] {
    const found = starts.every((it) => isLinearized(segment.completes, it))
      ? starts
      : this.exploreAll(segment, starts, limits);
    if (found.length > limits.width) this.isExhaustive = false;
    return selectMostPromising(found, limits.width, this.inFlight.completing);
  }

  private exploreAll(
    segment: HistorySegment,
    starts: readonly Configuration[],
    limits: WalkLimits,
  ): readonly Configuration[] {
    const exploration = new Exploration(this.inFlight, segment, limits);
    const unlimited = limits.width === Number.POSITIVE_INFINITY;
    let remainingBudget = Math.min(
      this.budget.limit - this.budget.count,
      limits.width * budgetPerConfiguration,
    );
    for (const start of starts) {
      // Cap the work per starting state, so that one expensive state cannot use up the search limit before the others
      // are tried.
      const budget = new SearchBudget(
        unlimited ? remainingBudget : Math.min(remainingBudget, budgetPerConfiguration),
      );
      exploration.from(start, budget);
      this.budget.count += budget.count;
      remainingBudget -= budget.count;
      if (budget.exhausted) this.isExhaustive = false;
      if (remainingBudget <= 0) break;
    }
    return exploration.found.all;
  }

  /**
   * Finishes a history segment, and clears the bits of operations that are no longer in flight from all search states.
   */
  private finishSegment(segment: HistorySegment, found: readonly Configuration[]): void {
    let keepMask = -1n;
    for (const flight of [segment.completes, ...segment.expired]) {
      this.inFlight.leave(flight);
      keepMask &= ~flight.bit;
    }
    const shadows = new Map<number, number>();
    const nextConfigurations = found.map((it) => {
      const shadow = shadows.getOrInsertComputed(it.shadow, () =>
        this.inFlight.normalizeRank(it.shadow),
      );
      const { state, cost, trail } = it;
      const [done, spent] = [it.done & keepMask, it.spent & keepMask];
      return { state, done, spent, shadow, cost, idle: false, trail };
    });
    this.configurations =
      nextConfigurations.length === 1 ? nextConfigurations : withoutDominated(nextConfigurations);
  }
}

/**
 * Whether the completing operation is already linearized in this search state, so that nothing needs exploring. A write
 * counts only if it has been applied (`spent`).
 */
function isLinearized({ step, bit }: InFlightStep, { done, spent }: Configuration): boolean {
  return ((step.kind === 'write' ? spent : done) & bit) !== 0n;
}

function withoutDominated(configurations: readonly Configuration[]): readonly Configuration[] {
  const frontier = new Frontier();
  for (const it of configurations) frontier.add(it);
  return frontier.all;
}

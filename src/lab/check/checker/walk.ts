/** A walk: a beam search that advances a set of configurations through a register's segments. */

import { type Configuration, withDone } from './configuration.ts';
import { Exploration, SearchBudget, type SearchLimits } from './explore.ts';
import { Frontier } from './frontier.ts';
import { InFlight, settledAmong } from './inflight.ts';
import type { State } from './register.ts';
import { type HistorySegment, type InFlightStep, inFlightAt } from './segments.ts';
import { mostPromising } from './selection.ts';

/** The limits of the search in each segment of a walk. */
export interface WalkLimits extends SearchLimits {
  /** How many configurations to keep after a segment; the most promising are kept. */
  readonly width: number;
}

/**
 * The number of extra pending steps allowed when a segment fails within the limit. Most segments need none and some
 * need one. A segment that needs more is better retried with wider limits.
 */
const maxExtraPending = 2;

/** The budget of new configurations in a segment, per start configuration and per unit of beam width. */
const budgetPerConfiguration = 64;

export class Walk {
  private readonly segments: readonly HistorySegment[];
  private readonly meter: SearchBudget;
  private readonly inFlight = new InFlight();
  private position: number;
  private configurations: readonly Configuration[];
  private isExhaustive: boolean;
  private statesWhenStuck: ReadonlySet<State> = new Set();

  /** Starts before segment `at`. `complete` is true if `configurations` covers every valid order up to there. */
  constructor(
    segments: readonly HistorySegment[],
    at: number,
    configurations: readonly Configuration[],
    complete: boolean,
    meter: SearchBudget,
  ) {
    this.segments = segments;
    this.position = at;
    this.configurations = configurations;
    this.isExhaustive = complete;
    this.meter = meter;
    for (const flight of inFlightAt(segments, at)) this.inFlight.enter(flight);
  }

  /** The number of the next segment. */
  get at(): number {
    return this.position;
  }

  /** The configurations with which the next segment begins. */
  get frontier(): readonly Configuration[] {
    return this.configurations;
  }

  /** `count` configurations of the frontier, or all if it has fewer. */
  best(count: number): readonly Configuration[] {
    return mostPromising(this.configurations, count, this.inFlight.completing);
  }

  /** Whether the frontier covers every linearization of the steps completed so far. */
  get complete(): boolean {
    return this.isExhaustive;
  }

  get possible(): ReadonlySet<State> {
    return this.statesWhenStuck;
  }

  /**
   * Advances by one segment. Returns false if no path was found, which ends the walk. `possible` then has the states
   * that the register can hold when the segment's step completes.
   */
  step(limits: WalkLimits): boolean {
    const segment = this.segments[this.position];
    if (segment === undefined) throw new RangeError(`there is no segment ${this.position}`);
    for (const flight of segment.arrivals) this.inFlight.enter(flight);
    const found = this.explore(segment, limits);
    if (found.length === 0) {
      this.statesWhenStuck = this.inFlight.reachable(this.configurations.map((it) => it.state));
      return false;
    }
    this.leave(segment, found);
    this.position += 1;
    return true;
  }

  private explore(segment: HistorySegment, limits: WalkLimits): readonly Configuration[] {
    const starts = this.configurations.map((it) => {
      const done = it.done | settledAmong(segment.arrivals, it.state, Number.POSITIVE_INFINITY);
      return done === it.done ? it : withDone(it, done);
    });
    const more = this.inFlight.hasPending && limits.pendingMax !== Number.POSITIVE_INFINITY;
    if (more) this.isExhaustive = false;
    let { pendingMax } = limits;
    for (;;) {
      const found = this.tryAll(segment, starts, more ? { ...limits, pendingMax } : limits);
      const enough =
        found.length > 0 || !more || pendingMax === limits.pendingMax + maxExtraPending;
      if (enough) return found;
      pendingMax += 1;
    }
  }

  private tryAll(
    segment: HistorySegment,
    starts: readonly Configuration[],
    limits: WalkLimits,
  ): readonly Configuration[] {
    const found = starts.every((it) => isOver(segment.completes, it))
      ? starts
      : this.exploreAll(segment, starts, limits);
    if (found.length > limits.width) this.isExhaustive = false;
    return mostPromising(found, limits.width, this.inFlight.completing);
  }

  private exploreAll(
    segment: HistorySegment,
    starts: readonly Configuration[],
    limits: WalkLimits,
  ): readonly Configuration[] {
    const exploration = new Exploration(this.inFlight, segment, limits);
    const unlimited = limits.width === Number.POSITIVE_INFINITY;
    let left = Math.min(this.meter.limit - this.meter.count, limits.width * budgetPerConfiguration);
    for (const start of starts) {
      // Limit the budget per start, so that long paths from one do not starve short paths from the others.
      const meter = new SearchBudget(unlimited ? left : Math.min(left, budgetPerConfiguration));
      exploration.from(start, meter);
      this.meter.count += meter.count;
      left -= meter.count;
      if (meter.exhausted) this.isExhaustive = false;
      if (left <= 0) break;
    }
    return exploration.found.all;
  }

  /** Ends a segment, and removes the completed steps from the configurations. */
  private leave(segment: HistorySegment, found: readonly Configuration[]): void {
    let stay = -1n;
    for (const flight of [segment.completes, ...segment.expired]) {
      this.inFlight.leave(flight);
      stay &= ~flight.bit;
    }
    const shadows = new Map<number, number>();
    const left = found.map((it) => {
      const shadow = shadows.get(it.shadow) ?? this.inFlight.normalizeRank(it.shadow);
      shadows.set(it.shadow, shadow);
      const { state, cost, trail } = it;
      const [done, spent] = [it.done & stay, it.spent & stay];
      return { state, done, spent, shadow, cost, idle: false, trail };
    });
    this.configurations = left.length === 1 ? left : uncovered(left);
  }
}

/** Whether a segment leaves no choice: its completing step is done, and is not an unspent write. */
function isOver({ step, bit }: InFlightStep, { done, spent }: Configuration): boolean {
  return ((step.kind === 'write' ? spent : done) & bit) !== 0n;
}

function uncovered(configurations: readonly Configuration[]): readonly Configuration[] {
  const frontier = new Frontier();
  for (const it of configurations) frontier.add(it);
  return frontier.all;
}

/**
 * Decides whether the steps of a register can be put into a right order.
 *
 * A walk that leaves nothing out decides it, but with many steps in flight, pending ones above all,
 * it may have to carry along more configurations than there is room for. Three things keep the cost
 * near that of the easy cases:
 *
 * - **Narrow first.** A walk that keeps few configurations (see `selection.ts`) and uses pending
 *   steps only where there is no other way can miss a right order, but what it finds is one.
 * - **Refute nearby.** Where walks get stuck, a contradiction is mostly a local one: see
 *   `refute.ts`.
 * - **Widen nearby.** If neither helps, walk again with more room from a little before the place;
 *   once past it, narrow again. In the end walk from the beginning and leave nothing out.
 *
 * A history is found wrong only by a refutation or by a walk that left nothing out, and right only
 * by an order.
 */

import { type Configuration, initialConfiguration } from './configuration.ts';
import { Meter } from './explore.ts';
import { refute } from './refute.ts';
import type { State } from './register.ts';
import type { HistorySegment } from './segments.ts';
import { type Pace, Walk } from './walk.ts';

export type Finding =
  | { readonly kind: 'ordered'; readonly configurations: number }
  | {
      /** The steps that completed before `segment` have a valid order, but not together with its completing step. */
      readonly kind: 'contradiction';
      readonly segment: HistorySegment;
      /** One such order. */
      readonly before: Configuration;
      /**
       * All that the register can hold when the step completes, though perhaps not each of these.
       */
      readonly possible: ReadonlySet<State>;
      readonly configurations: number;
    }
  | {
      readonly kind: 'exhausted';
      /** The segment that could be neither taken nor refuted. */
      readonly segment: HistorySegment;
      readonly configurations: number;
    };

/**
 * How much is tried before more is tried. It decides how long a search takes, never what it finds.
 * Each level of trouble gives a walk more room, and looks farther back, than the one before.
 */
export interface Tuning {
  /** At this level a walk starts from the beginning and leaves nothing out. */
  readonly levels: number;
  /** How many configurations are kept after a segment, and the factor by which that grows at each level. */
  readonly width: number;
  readonly widthFactor: number;
  /** How many segments count as nearby, and the factor by which that grows at each level. */
  readonly vicinity: number;
  readonly vicinityFactor: number;
  /**
   * How many configurations a refutation may make, and how many times as many at the next level. Of
   * the many that are tried where a walk got stuck, few show anything if there is a right order, so
   * each must cost little beside the walk.
   */
  readonly refutation: number;
  readonly refutationFactor: number;
  /** How many configurations are kept of each segment, to walk again from there. */
  readonly saved: number;
}

/**
 * Found by trial, on histories of 20,000 operations by 10 to 50 clients with up to 1,000 pending
 * ones, and of 2,000 operations by 100 clients, nearly all of them cas of 5 values.
 */
const defaultTuning: Tuning = {
  levels: 6,
  width: 8,
  widthFactor: 4,
  vicinity: 32,
  vicinityFactor: 8,
  refutation: 100,
  refutationFactor: 4,
  saved: 8,
};

/** Searches for a valid order, and gives up after about `configurationsMax` configurations. */
export function search(
  segments: readonly HistorySegment[],
  configurationsMax: number,
  tuning: Tuning = defaultTuning,
): Finding {
  return new Search(segments, new Meter(configurationsMax), tuning).run();
}

interface SavedFrontier {
  readonly frontier: readonly Configuration[];
  readonly complete: boolean;
}

const beginning: SavedFrontier = { frontier: [initialConfiguration], complete: true };

class Search {
  private readonly segments: readonly HistorySegment[];
  private readonly meter: Meter;
  private readonly tuning: Tuning;
  private readonly savedFrontiers: SavedFrontier[] = [];
  private level = 0;
  /** The last segment at which a walk got stuck. */
  private furthest = 0;
  private walk: Walk;

  constructor(segments: readonly HistorySegment[], meter: Meter, tuning: Tuning) {
    this.segments = segments;
    this.meter = meter;
    this.tuning = tuning;
    this.walk = this.walkFrom(0, beginning);
  }

  run(): Finding {
    for (;;) {
      const { at, frontier } = this.walk;
      const segment = this.segments[at];
      const [before] = frontier;
      if (segment === undefined || before === undefined) {
        return { kind: 'ordered', configurations: this.meter.count };
      }
      this.savedFrontiers[at] = this.saveFrontier();
      if (!this.leavesNothingOut && at > this.furthest + this.vicinity) this.level = 0;
      if (this.walk.step(this.pace())) continue;

      if (this.meter.exhausted) {
        return { kind: 'exhausted', segment, configurations: this.meter.count };
      }
      if (!this.leavesNothingOut && at > this.furthest) this.level = 0;
      this.furthest = Math.max(this.furthest, at);
      const possible = this.walk.complete ? this.walk.possible : this.refuteNearby(at);
      if (possible !== undefined) {
        const configurations = this.meter.count;
        return { kind: 'contradiction', segment, before, possible, configurations };
      }
      this.retry(at);
    }
  }

  private get leavesNothingOut(): boolean {
    return this.level === this.tuning.levels;
  }

  private get vicinity(): number {
    return this.tuning.vicinity * this.tuning.vicinityFactor ** this.level;
  }

  private pace(): Pace {
    if (this.leavesNothingOut) {
      const ever = Number.POSITIVE_INFINITY;
      return { width: ever, pendingMax: ever, reusePending: false };
    }
    const width = this.tuning.width * this.tuning.widthFactor ** this.level;
    return { width, pendingMax: this.level, reusePending: false };
  }

  private saveFrontier(): SavedFrontier {
    const { frontier, complete } = this.walk;
    const { saved } = this.tuning;
    if (frontier.length <= saved) return { frontier, complete };
    return { frontier: this.walk.best(saved), complete: false };
  }

  /** Tries refutations of a segment, the cheap ones first. */
  private refuteNearby(stuck: number): ReadonlySet<State> | undefined {
    const { refutation, refutationFactor, vicinity } = this.tuning;
    for (const reusePending of [true, false]) {
      for (const segmentsBefore of [0, vicinity / 16, vicinity / 4, vicinity, this.vicinity]) {
        const left = this.meter.limit - this.meter.count;
        const meter = new Meter(Math.min(left, refutation * refutationFactor ** this.level));
        const possible = refute(this.segments, stuck, { segmentsBefore, reusePending, meter });
        this.meter.count += meter.count;
        if (possible !== undefined) return possible;
      }
    }
    return undefined;
  }

  /** Walks again towards a segment, at the next level. */
  private retry(stuck: number): void {
    const back = Math.max(0, stuck - Math.ceil(this.vicinity));
    this.level += 1;
    this.walk = this.leavesNothingOut
      ? this.walkFrom(0, beginning)
      : this.walkFrom(back, this.savedFrontiers[back] ?? beginning);
  }

  private walkFrom(at: number, { frontier, complete }: SavedFrontier): Walk {
    return new Walk(this.segments, at, frontier, complete, this.meter);
  }
}

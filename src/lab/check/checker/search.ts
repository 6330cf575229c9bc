/**
 * Decides whether the steps of a register are linearizable.
 *
 * An exhaustive walk decides this, but with many steps in flight, especially pending ones, its configurations may not
 * fit in memory. Three techniques keep the cost close to that of the easy cases:
 *
 * - **Beam search first.** A walk that keeps few configurations (see `selection.ts`) and uses pending steps only when
 *   necessary can miss a linearization, but any that it finds is valid.
 * - **Local refutation.** When a walk gets stuck, the contradiction is usually local: see `refute.ts`.
 * - **Local widening.** If neither works, backtrack a little and retry with a wider beam, then narrow it again after
 *   the difficult segment. As a last resort, search exhaustively from the start.
 *
 * A history is declared invalid only by a refutation or an exhaustive walk, and valid only by finding a linearization.
 */

import { type Configuration, initialConfiguration } from './configuration.ts';
import { SearchBudget } from './explore.ts';
import { refute } from './refute.ts';
import type { State } from './register.ts';
import type { HistorySegment } from './segments.ts';
import { Walk, type WalkLimits } from './walk.ts';

export type Finding =
  | { readonly kind: 'ordered'; readonly configurations: number }
  | {
      /** The steps that completed before `segment` have a valid order, but not together with its completing step. */
      readonly kind: 'contradiction';
      readonly segment: HistorySegment;
      /** One such order. */
      readonly before: Configuration;
      /** A superset of the states that the register can have when the step completes. */
      readonly possible: ReadonlySet<State>;
      readonly configurations: number;
    }
  | {
      readonly kind: 'exhausted';
      /** The segment that could be neither linearized nor refuted. */
      readonly segment: HistorySegment;
      readonly configurations: number;
    };

/**
 * Search parameters, which affect the running time but never the result. Each retry level widens the beam and
 * backtracks further.
 */
export interface Tuning {
  /** The level at which the search becomes exhaustive, and restarts from the beginning. */
  readonly levels: number;
  /** How many configurations are kept after a segment, and the factor by which that grows at each level. */
  readonly width: number;
  readonly widthFactor: number;
  /** How many segments count as nearby, and the factor by which that grows at each level. */
  readonly vicinity: number;
  readonly vicinityFactor: number;
  /**
   * The configuration budget of a refutation, and its growth factor per level. Many refutations are tried when a walk
   * gets stuck, and they are wasted on a valid history, so each must be cheap compared to the walk.
   */
  readonly refutation: number;
  readonly refutationFactor: number;
  /** The number of configurations saved per segment for backtracking. */
  readonly saved: number;
}

/**
 * Tuned empirically on histories of 20,000 operations by 10 to 50 clients with up to 1,000 pending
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
  return new Search(segments, new SearchBudget(configurationsMax), tuning).run();
}

interface SavedFrontier {
  readonly frontier: readonly Configuration[];
  readonly complete: boolean;
}

const beginning: SavedFrontier = { frontier: [initialConfiguration], complete: true };

class Search {
  private readonly segments: readonly HistorySegment[];
  private readonly meter: SearchBudget;
  private readonly tuning: Tuning;
  private readonly savedFrontiers: SavedFrontier[] = [];
  private level = 0;
  /** The last segment at which a walk got stuck. */
  private furthest = 0;
  private walk: Walk;

  constructor(segments: readonly HistorySegment[], meter: SearchBudget, tuning: Tuning) {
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
      if (!this.isExhaustive && at > this.furthest + this.vicinity) this.level = 0;
      if (this.walk.step(this.pace())) continue;

      if (this.meter.exhausted) {
        return { kind: 'exhausted', segment, configurations: this.meter.count };
      }
      if (!this.isExhaustive && at > this.furthest) this.level = 0;
      this.furthest = Math.max(this.furthest, at);
      const possible = this.walk.complete ? this.walk.possible : this.refuteNearby(at);
      if (possible !== undefined) {
        const configurations = this.meter.count;
        return { kind: 'contradiction', segment, before, possible, configurations };
      }
      this.retry(at);
    }
  }

  private get isExhaustive(): boolean {
    return this.level === this.tuning.levels;
  }

  private get vicinity(): number {
    return this.tuning.vicinity * this.tuning.vicinityFactor ** this.level;
  }

  private pace(): WalkLimits {
    if (this.isExhaustive) {
      const unbounded = Number.POSITIVE_INFINITY;
      return { width: unbounded, pendingMax: unbounded, reusePending: false };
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
        const meter = new SearchBudget(Math.min(left, refutation * refutationFactor ** this.level));
        const possible = refute(this.segments, stuck, { segmentsBefore, reusePending, meter });
        this.meter.count += meter.count;
        if (possible !== undefined) return possible;
      }
    }
    return undefined;
  }

  /** Backtracks, and retries a segment at the next level. */
  private retry(stuck: number): void {
    const back = Math.max(0, stuck - Math.ceil(this.vicinity));
    this.level += 1;
    this.walk = this.isExhaustive
      ? this.walkFrom(0, beginning)
      : this.walkFrom(back, this.savedFrontiers[back] ?? beginning);
  }

  private walkFrom(at: number, { frontier, complete }: SavedFrontier): Walk {
    return new Walk(this.segments, at, frontier, complete, this.meter);
  }
}

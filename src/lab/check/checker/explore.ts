/**
 * Finds all ways to extend a partial linearization so that it includes the next operation to complete.
 *
 * A *step* is an operation, an *observation* is a read-only step, and a *pending* step has an unknown outcome. A step
 * is *done* once it has a valid linearization point, and *spent* once its effect has been applied.
 *
 * This is Wing and Gong's search (1993) in Lowe's just-in-time form (2017), with pruning rules for registers.
 *
 * **Just in time.** Steps are ordered only when a completion requires it. Let L be any valid order. When step `o`
 * completes, append the steps of L up to `o` that are not ordered yet. They were all invoked before `o` completed, or
 * they could not precede `o` in L. So they are in flight, and extending orders by steps in flight, `o` last, finds L.
 *
 * **Observations are free.** An observation changes nothing, so it is done as soon as the register has a state that it
 * admits. Postponing it gains nothing. The same holds for a write of the current value, except that the write is not
 * spent: its effect may still be used later.
 *
 * **Epochs and shadows.** A write hides everything before it. So an order consists of *epochs*: a write, the cas steps
 * that build on it, and the observations meanwhile. If all steps of an epoch are in flight when another write is
 * ordered, the epoch can be inserted unnoticed just before that write, in its *shadow*. Therefore:
 *
 * - A write that is in flight when another write is ordered is done. It is not spent, because its effect can still be
 *   used.
 * - An epoch that leaves no trace need not be tried in advance. It is assembled when its first step completes, from the
 *   steps that were in flight when the latest write was ordered. (The latest shadow is the best: a step that is in
 *   flight now, and was at an earlier write, also was at the latest.)
 *
 * So the search defers the epochs of L that ended unseen. If `o` is not done, there are two places for it. **In the
 * open**: the current epoch continues for some cas steps, and `o` happens in it, or in a new epoch that runs up to `o`.
 * **In the shadow**: `o` belongs to an inserted epoch. That epoch cannot be resumed later, so it may continue past `o`.
 *
 * A write that completes unspent can also begin an epoch in the open, even if it is done: this is its last chance to
 * have an effect.
 *
 * **The first to complete is used first.** Of two steps in flight with the same effect, keep the one that completes
 * later, because it can replace the other in any order. A pending step completes last. However, a step that fits into
 * the current shadow can also be better to keep than one that does not.
 *
 * **No useless steps.** A write or pending cas that a write directly follows, with no observation in between, could be
 * left out: a write would still be done, in the shadow. So no write follows while the last step is idle. And if the
 * states that `o` needs are known, steps that cannot lead to them are skipped.
 */

import type { Configuration } from './configuration.ts';
import { Frontier } from './frontier.ts';
import type { Group, InFlight } from './inflight.ts';
import { isPending, type State } from './register.ts';
import type { HistorySegment, InFlightStep } from './segments.ts';

const unbounded = Number.POSITIVE_INFINITY;

/** Limits on how the search may use indeterminate ("pending") operations while it processes one completion event. */
export interface SearchLimits {
  /** The maximum number of indeterminate operations that may be linearized to explain one completion. */
  readonly pendingMax: number;
  /**
   * Whether an indeterminate operation may take effect more than once. This accepts all valid linearizations and some
   * invalid ones, so a failed search still proves the history invalid. The search is much smaller, because it need not
   * track which operations it has used.
   */
  readonly reusePending: boolean;
}

/** Counts the search states explored, so that the search can stop at a limit. */
export class SearchBudget {
  readonly limit: number;
  count = 0;

  constructor(limit: number) {
    this.limit = limit;
  }

  get exhausted(): boolean {
    return this.count >= this.limit;
  }
}

/** Constraints on the cas operations that may be added to a partial linearization. */
interface ChainConstraints {
  /** Only operations invoked before this history position may be used. Infinity when appending to the linearization. */
  readonly before: number;
  /** The maximum total number of indeterminate operations that the linearization may use. */
  readonly costMax: number;
  /** The register values that an intermediate cas may write. Undefined allows any value. */
  readonly allowedResults: ReadonlySet<State> | undefined;
}

/** Processes one completion event: extends each partial linearization to include the operation that completes. */
export class Exploration {
  /** The search states found so far in which the completing operation is linearized. */
  readonly found: Frontier = new Frontier();
  private readonly inFlight: InFlight;
  private readonly rank: number;
  private readonly completing: InFlightStep;
  private readonly searchLimits: SearchLimits;
  private budget: SearchBudget = new SearchBudget(0);
  private loops: Map<State, ReadonlySet<State>> | undefined;
  private goalStates: ReadonlySet<State> | undefined;

  constructor(inFlight: InFlight, segment: HistorySegment, searchLimits: SearchLimits) {
    this.inFlight = inFlight;
    this.rank = segment.rank;
    this.completing = segment.completes;
    this.searchLimits = searchLimits;
  }

  /**
   * Adds the successors of a search state to `found`, shortest extensions first. Stops early if `budget` reaches its
   * limit.
   */
  from(configuration: Configuration, budget: SearchBudget): void {
    this.budget = budget;
    const start = this.collapseLoop(configuration);
    const { step, bit } = this.completing;
    const done = (start.done & bit) !== 0n;
    const fitsShadow = step.invoked < start.shadow;
    if ((start.spent & bit) !== 0n) {
      this.found.add(start);
    } else if (step.kind === 'write') {
      if (fitsShadow) this.insertInShadow(start, this.completing);
      else if (done) this.found.add(start);
      for (const it of this.casChains(start, this.appendConstraints(start, undefined))) {
        if (!it.idle) this.found.add(this.appendWrite(it, this.completing));
      }
    } else if (done) {
      this.found.add(start);
    } else {
      this.appendCompleting(start);
      if (!fitsShadow) return;
      const limits = { before: start.shadow, costMax: start.cost + this.searchLimits.pendingMax };
      for (const group of this.writesTowardsGoal()) {
        const write = firstUnused(group, start, limits);
        if (write !== undefined) this.insertInShadow(start, write);
      }
    }
  }

  /** Tries to append the completing read or cas to the linearization, preceded by any in-flight updates it needs. */
  private appendCompleting(start: Configuration): void {
    const { bit } = this.completing;
    const writes = this.writesTowardsGoal();
    const afterWrite = this.appendConstraints(start, this.goal());
    const beforeWrite = this.appendConstraints(start, writes.length > 0 ? undefined : this.goal());
    for (const it of this.casChains(start, beforeWrite)) {
      if ((it.done & bit) !== 0n) this.found.add(it);
      if ((it.done & bit) !== 0n || it.idle) continue;
      for (const group of writes) {
        const write = firstUnused(group, it, afterWrite);
        if (write === undefined) continue;
        for (const last of this.casChains(this.appendWrite(it, write), afterWrite)) {
          if ((last.done & bit) !== 0n) this.found.add(last);
        }
      }
    }
  }

  /**
   * Tries to linearize the completing operation before the latest write, by inserting `write` and a chain of cas
   * operations there.
   */
  private insertInShadow(start: Configuration, write: InFlightStep): void {
    const constraints = {
      before: start.shadow,
      costMax: start.cost + this.searchLimits.pendingMax,
      allowedResults: undefined,
    };
    const first = this.applyStep(start, write, constraints.before);
    for (const it of this.casChains(first, constraints)) {
      // If the inserted write is itself the completing operation, keep the result even though nothing reads its value.
      const isUseless = it.idle && !(it === first && write === this.completing);
      if ((it.done & this.completing.bit) !== 0n && !isUseless) {
        this.found.add({ ...it, state: start.state });
      }
    }
  }

  /** Returns `start` and all search states reachable from it by in-flight cas operations, in breadth-first order. */
  private casChains(start: Configuration, constraints: ChainConstraints): readonly Configuration[] {
    const { bit, step } = this.completing;
    const open = constraints.before === unbounded;
    const reached = [start];
    const seen = new Frontier();
    seen.add(start);
    for (const it of reached) {
      // When appending, end the chain once the completing operation is linearized. The other in-flight operations are
      // linearized later, when a completion needs them.
      if (open && step.kind !== 'write' && (it.done & bit) !== 0n) continue;
      for (const group of this.inFlight.cas) {
        if (!this.admits(group, it.state)) continue;
        for (const cas of casCandidates(group, it, constraints)) {
          if (cas !== this.completing && constraints.allowedResults?.has(group.result) === false)
            continue;
          if (this.budget.exhausted) return reached;
          const next = this.applyStep(it, cas, constraints.before);
          if (seen.add(next)) reached.push(next);
        }
      }
    }
    return reached;
  }

  /**
   * Appends a write to the linearization. The other in-flight writes then count as linearized (`done`), because they
   * can be placed just before this write.
   */
  private appendWrite(before: Configuration, write: InFlightStep): Configuration {
    const { state, done, spent, cost, idle, trail } = this.applyStep(before, write, unbounded);
    const doneWithWrites = done | this.inFlight.determinateWrites;
    return { state, done: doneWithWrites, spent, shadow: this.rank, cost, idle, trail };
  }

  private applyStep(
    from: Configuration,
    inFlightStep: InFlightStep,
    before: number,
  ): Configuration {
    this.budget.count += 1;
    const { step, bit } = inFlightStep;
    const pending = isPending(step);
    const result = step.result ?? from.state;
    const settled = this.inFlight.settled(result, before) | (pending ? 0n : bit);
    const open = before === unbounded;
    const after = {
      state: result,
      done: from.done | settled,
      spent: pending && this.searchLimits.reusePending ? from.spent : from.spent | bit,
      shadow: from.shadow,
      cost: from.cost + (pending ? 1 : 0),
      idle: false,
      trail: {
        previous: from.trail,
        inFlightStep,
        placement: open ? 'open' : 'shadow',
        rank: this.rank,
      },
    } satisfies Configuration;
    const { state, done, spent, shadow, cost, trail } = open ? this.collapseLoop(after) : after;
    const idle = (done & ~from.done & ~this.inFlight.determinateWrites) === 0n;
    return { state, done, spent, shadow, cost, idle, trail };
  }

  /**
   * Merges register values that can be reached from one another by reusing indeterminate operations. Such values are
   * equivalent. So all in-flight writes are marked done, as is every operation that is consistent with one of the
   * values.
   */
  private collapseLoop(it: Configuration): Configuration {
    if (!this.searchLimits.reusePending) return it;
    const loop = this.loop(it.state);
    if (loop.size === 1) return it;
    let { state, done } = it;
    for (const other of loop) {
      state = Math.min(state, other);
      done |= this.inFlight.settled(other, unbounded);
    }
    return { ...it, state, done: done | this.inFlight.determinateWrites, shadow: this.rank };
  }

  private admits(group: Group, state: State): boolean {
    if (!this.searchLimits.reusePending) return group.step.admits(state);
    return [...this.loop(state)].some(group.step.admits);
  }

  private loop(state: State): ReadonlySet<State> {
    this.loops ??= new Map();
    return this.loops.getOrInsertComputed(state, () => this.inFlight.loop(state));
  }

  /**
   * Returns the register values from which in-flight cas operations can produce the value that the completing operation
   * observed. Returns undefined if it needs no specific value.
   */
  private goal(): ReadonlySet<State> | undefined {
    const { sees } = this.completing.step;
    if (sees === 'any') return undefined;
    this.goalStates ??= this.inFlight.leadingTo(sees);
    return this.goalStates;
  }

  private writesTowardsGoal(): readonly Group[] {
    const goal = this.goal();
    return [...this.inFlight.writes].filter(({ result }) => goal?.has(result) !== false);
  }

  private appendConstraints(
    { cost }: Configuration,
    allowedResults: ReadonlySet<State> | undefined,
  ): ChainConstraints {
    return { before: unbounded, costMax: cost + this.searchLimits.pendingMax, allowedResults };
  }
}

type StepLimits = Pick<ChainConstraints, 'before' | 'costMax'>;

/**
 * From a group of operations with the same effect, returns the first that is not yet linearized and satisfies `limits`.
 */
function firstUnused(
  group: Group,
  it: Configuration,
  limits: StepLimits,
  from = 0,
): InFlightStep | undefined {
  return group.steps.find(
    ({ step, bit }) =>
      (it.spent & bit) === 0n &&
      step.invoked < limits.before &&
      step.invoked >= from &&
      (!isPending(step) || it.cost < limits.costMax),
  );
}

/**
 * From a group of cas operations with the same effect, returns the one or two worth trying. Trying the others could not
 * reveal any further linearization.
 */
function casCandidates(
  group: Group,
  it: Configuration,
  limits: StepLimits,
): readonly InFlightStep[] {
  const first = firstUnused(group, it, limits);
  if (first === undefined) return [];
  // Normally, use the cas that completes first. But if that cas could still be inserted before the latest write, it may
  // be needed there. So when appending, also consider a cas that cannot be inserted.
  if (limits.before !== unbounded || first.step.invoked >= it.shadow) return [first];
  const notInsertable = firstUnused(group, it, limits, it.shadow);
  if (notInsertable === undefined) return [first];
  // Both cas operations are indeterminate, so neither has a deadline. Keep the one that can still be inserted before
  // the latest write, and use the other.
  return isPending(first.step) ? [notInsertable] : [first, notInsertable];
}

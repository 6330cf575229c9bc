/**
 * Minimizes a counterexample by removing operations as long as the rest is still not linearizable.
 *
 * Removing arbitrary operations would be unsound: without a write, a read of its value becomes invalid, which proves
 * nothing about the full history. So only removals that preserve linearizability are used. If the rest is invalid, so
 * is the full history. Let L be any linearization of the full history:
 *
 * - **Later operations.** Failed operations, and those invoked after the impossible operation completed, are
 *   irrelevant. Operations still in flight at that point become indeterminate.
 * - **Read-only operations.** L without an observation is a linearization of the rest.
 * - **Unobserved writes.** If no remaining operation observes the value that an operation wrote, L stays valid without
 *   that operation. The same holds for indeterminate operations that only observe each other.
 * - **Overwritten history.** For a successful write, the suffix of L that starts at the write is valid. So all
 *   operations that completed before its invocation can be removed. Concurrent operations may be on either side of it:
 *   read-only ones are removed, and the others become indeterminate.
 */

import { type Counterexample, checkHistory } from './check.ts';
import type { KeyHistory, Operation, Value } from './history.ts';
import type { RegisterRules } from './register.ts';

/** The rules under which the history was checked, and the work limit for minimization. */
export interface MinimizeOptions extends RegisterRules {
  /** The maximum total number of operations to check, summed over all candidate histories. */
  readonly maxWork?: number;
}

/** A part of a history that is not linearizable by itself. */
export interface MinimalPart {
  /** The remaining operations, in invocation order. They keep their IDs and positions from the full history. */
  readonly history: KeyHistory;
  /** Why the minimized history is not linearizable. */
  readonly counterexample: Counterexample;
  /** The number of operations removed. */
  readonly leftOut: number;
  /**
   * The write at which the minimized history starts, because it overwrites all earlier state. Null if no prefix was
   * removed.
   */
  readonly overwrites: Operation | null;
  /** Successful operations that the minimized history treats as indeterminate. */
  readonly loosened: ReadonlySet<Operation>;
  /** Whether minimization finished, so that no further operation can be removed. */
  readonly isMinimal: boolean;
}

/** Limits minimization to a few seconds. It usually takes milliseconds. */
const defaultMaxWork = 400_000;

/**
 * The number of search states allowed per operation when checking a candidate history. Most candidates need one or two
 * per operation, and those that exceed this limit are skipped.
 */
const configurationsPerOperation = 100;

/** The maximum number of writes to try as the start of the minimized history. */
const maxStartWrites = 200;

/** Shrinks `history` to a small part that is not linearizable. `counterexample` must come from checking it. */
export function minimize(
  history: KeyHistory,
  counterexample: Counterexample,
  { maxWork = defaultMaxWork, ...rules }: MinimizeOptions = {},
): MinimalPart {
  return new Minimizer(history, counterexample, rules, maxWork).run();
}

class Minimizer {
  readonly #fullHistory: KeyHistory;
  readonly #original: Counterexample;
  readonly #rules: RegisterRules;
  #workLeft: number;
  #counterexample: Counterexample;
  #current: readonly Operation[];
  #startWrite: Operation | null = null;

  constructor(
    fullHistory: KeyHistory,
    original: Counterexample,
    rules: RegisterRules,
    maxWork: number,
  ) {
    this.#fullHistory = fullHistory;
    this.#original = original;
    this.#counterexample = original;
    this.#rules = rules;
    this.#workLeft = maxWork;
    this.#current = fullHistory.operations;
  }

  run(): MinimalPart {
    const relevant = this.#relevantOperations();
    if (this.#trimPrefix(relevant) || this.#tryCandidate(relevant)) {
      for (let before = -1; before !== this.#current.length && this.#workLeft > 0;) {
        before = this.#current.length;
        this.#removeWhere((it) => isObservation(it));
        this.#removeWhere((it, rest) => !isObservation(it) && !isObserved(it, rest));
        this.#removeWhere((it, rest) => isPending(it) && !relevantUpdates(rest).has(it));
      }
      this.#restoreOverwrittenWrite();
    }
    const part = this.#current;
    const byId = new Map(this.#fullHistory.operations.map((it) => [it.id, it]));
    const wasOk = ({ id }: Operation): boolean => byId.get(id)?.outcome === 'ok';
    return {
      history: { ...this.#fullHistory, operations: part },
      counterexample: this.#counterexample,
      leftOut: this.#fullHistory.operations.length - part.length,
      overwrites: this.#startWrite,
      loosened: new Set(part.filter((it) => it.outcome === 'info' && wasOk(it))),
      isMinimal: this.#workLeft > 0 && part !== this.#fullHistory.operations,
    };
  }

  /**
   * Truncates the history at the completion of the non-linearizable operation. Updates still in flight there become
   * indeterminate.
   */
  #relevantOperations(): readonly Operation[] {
    const endRank = this.#endRank;
    return this.#fullHistory.operations.flatMap((it): Operation[] => {
      if (it.invoked.rank > endRank) return [];
      const isCompleted = it.completed !== undefined && it.completed.rank <= endRank;
      if (it.outcome === 'fail') {
        return isCompleted && this.#rules.strict !== false && it.observation !== undefined
          ? [it]
          : [];
      }
      if (isCompleted && it.outcome !== 'info') return [it];
      // A read without a response imposes no constraint.
      return it.f === 'read' ? [] : [asPending(it)];
    });
  }

  get #endRank(): number {
    return this.#original.operation.completed?.rank ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Tries to drop everything before a successful write while keeping the history non-linearizable, starting with the
   * latest write. Returns whether it succeeded.
   */
  #trimPrefix(relevant: readonly Operation[]): boolean {
    const { operation } = this.#original;
    const writes = relevant.filter(
      ({ f, outcome, completed }) =>
        f === 'write' && outcome === 'ok' && (completed?.rank ?? 0) < operation.invoked.rank,
    );
    for (const write of writes.slice(-maxStartWrites).reverse()) {
      if (!this.#tryCandidate(suffixFrom(write, relevant))) continue;
      this.#startWrite = write;
      return true;
    }
    return false;
  }

  /**
   * Makes a stale read easier to understand by adding back the write whose value it returned, if minimization removed
   * that write. The value is overwritten afterwards, so the history remains non-linearizable.
   */
  #restoreOverwrittenWrite(): void {
    const from = this.#startWrite?.invoked.rank;
    const { operation } = this.#original;
    if (from === undefined || operation.outcome !== 'ok' || operation.f === 'write') return;
    const seen = operation.f === 'read' ? operation.value : operation.from;
    const source = this.#fullHistory.operations.findLast(
      (it) =>
        it.f === 'write' &&
        it.value === seen &&
        it.outcome === 'ok' &&
        it.completed !== undefined &&
        it.completed.rank < from,
    );
    const isPresent = this.#current.some((it) => writtenValue(it) === seen);
    if (source === undefined || isPresent) return;
    const more = [source, ...this.#current].sort((a, b) => a.invoked.rank - b.invoked.rank);
    this.#tryCandidate(more);
  }

  /** Tries to remove the operations that satisfy `isRemovable`, first in large batches and finally one at a time. */
  #removeWhere(isRemovable: (it: Operation, rest: readonly Operation[]) => boolean): void {
    const protectedIds = [this.#original.operation.id, this.#startWrite?.id];
    const isProtected = ({ id }: Operation): boolean => protectedIds.includes(id);
    const candidates = (): readonly Operation[] =>
      this.#current.filter((it) => !isProtected(it) && isRemovable(it, this.#current));
    for (let size = Math.ceil(candidates().length / 2); size >= 1; size = Math.floor(size / 2)) {
      let at = 0;
      for (;;) {
        const batch = new Set(candidates().slice(at, at + size));
        if (batch.size === 0 || this.#workLeft <= 0) break;
        const rest = this.#current.filter((it) => !batch.has(it));
        if (!this.#tryCandidate(rest)) at += size;
      }
    }
  }

  /**
   * Replaces the current minimized history with `operations` if they are still not linearizable. Returns whether it
   * did.
   */
  #tryCandidate(operations: readonly Operation[]): boolean {
    if (this.#workLeft <= 0 || operations.length === 0) return false;
    this.#workLeft -= operations.length;
    const maxConfigurations = configurationsPerOperation * operations.length + 1000;
    const history = { keys: [{ ...this.#fullHistory, operations }] };
    const [result] = checkHistory(history, { ...this.#rules, maxConfigurations }).keys;
    if (result?.verdict !== 'invalid') return false;
    this.#current = operations;
    this.#counterexample = result.counterexample;
    return true;
  }
}

/** Whether an operation is read-only: a read, a cas that changes nothing, or a failure that reveals the value. */
function isObservation(it: Operation): boolean {
  if (it.f === 'read' || it.outcome === 'fail') return true;
  return it.f === 'cas' && it.from === it.to && it.from !== null;
}

function isPending({ outcome }: Operation): boolean {
  return outcome === 'info' || outcome === 'open';
}

/** Returns the value that a write or cas stores, or undefined for a read. */
function writtenValue(it: Operation): Value | undefined {
  return it.f === 'write' ? it.value : it.f === 'cas' ? it.to : undefined;
}

/** Whether the operation's result may depend on the register holding `value`. */
function mayObserve(it: Operation, value: Value | undefined): boolean {
  if (it.outcome === 'fail') return it.observation !== 'key-does-not-exist';
  if (it.f === 'write') return false;
  return (it.f === 'read' ? it.value : it.from) === value;
}

/** Whether any other operation in `rest` may have observed the value written by `it`. */
function isObserved(it: Operation, rest: readonly Operation[]): boolean {
  const written = writtenValue(it);
  return rest.some((other) => other !== it && mayObserve(other, written));
}

/**
 * Returns the updates whose values a completed operation may have observed, directly or through a chain of
 * indeterminate operations. Any other indeterminate operation is unobserved, and can be removed.
 */
function relevantUpdates(operations: readonly Operation[]): ReadonlySet<Operation> {
  const found = new Set<Operation>();
  const next = operations.filter((it) => !isPending(it));
  for (let it = next.pop(); it !== undefined; it = next.pop()) {
    for (const other of operations) {
      if (found.has(other) || isObservation(other) || !mayObserve(it, writtenValue(other)))
        continue;
      found.add(other);
      next.push(other);
    }
  }
  return found;
}

/**
 * Returns the part of the history that starts at `write`: the write itself, the updates concurrent with it (marked as
 * indeterminate), and all later operations.
 */
function suffixFrom(write: Operation, operations: readonly Operation[]): readonly Operation[] {
  const from = write.invoked.rank;
  const to = write.completed?.rank ?? 0;
  return operations.flatMap((it): Operation[] => {
    if (it === write || it.invoked.rank > to) return [it];
    const ended = it.outcome === 'ok' ? it.completed?.rank : Number.POSITIVE_INFINITY;
    if (ended === undefined || ended < from || isObservation(it)) return [];
    return [asPending(it)];
  });
}

/**
 * Marks a successful operation as indeterminate, so that it may take effect at any time after its invocation, or never.
 */
function asPending(operation: Operation): Operation {
  return operation.outcome === 'ok' ? { ...operation, outcome: 'info' } : operation;
}

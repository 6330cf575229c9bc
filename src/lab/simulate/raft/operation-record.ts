/**
 * Checks the client history of an arbitrary state machine against the order of the log.
 *
 * Linearizability requires *some* order of all operations that explains every result and respects
 * real time (Herlihy & Wing 1990). Searching for one is expensive. But a replicated log claims to
 * be such an order, so it is enough to check this claim:
 *
 * - Each command takes effect at exactly one index, even if the log contains it several times.
 * - Each result equals the state machine's result at that index.
 * - An operation that ended before another one was invoked comes before it.
 *
 * Each query is linearized at the earliest index whose state explains its result.
 */

import type { StateMachine } from '../../../machine/machine.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import type { Recorder } from '../../model/workload/load.ts';
import type {
  NumberedCommand,
  NumberedOperation,
  OperationCompletion,
} from '../../model/workload/numbered-operation.ts';
import type { EffectiveCommand } from './effective-commands.ts';
import { showValue } from './show-value.ts';
import type { HistoryVerdict } from './system.ts';

/** The machine whose results are expected. */
export type Model<C, Q, R> = Pick<StateMachine<C, Q, R, unknown>, 'apply' | 'query'>;

interface RecordedOperation<C, Q, R> {
  readonly number: number;
  readonly operation: NumberedOperation<C, Q>['operation'];
  /** Position in the sequence of all invocations and completions. */
  readonly invoked: number;
  completed: number;
  completion: OperationCompletion<R> | null;
}

type Query<C, Q, R> = RecordedOperation<C, Q, R> & {
  readonly query: Q;
  readonly result: R;
  /** The log indexes at which the state machine returns this result, in ascending order. */
  readonly logIndexes: number[];
};

class HistoryViolationError extends Error {
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(detail);
    this.rule = rule;
  }
}

export class OperationRecord<C, Q, R>
  implements Recorder<NumberedOperation<C, Q>, OperationCompletion<R>>
{
  readonly #createMachine: () => Model<C, Q, R>;
  readonly #operations = new Map<number, RecordedOperation<C, Q, R>>();
  #events = 0;

  constructor(createMachine: () => Model<C, Q, R>) {
    this.#createMachine = createMachine;
  }

  invoke(_timeMs: number, _process: number, { number, operation }: NumberedOperation<C, Q>): void {
    const invoked = this.#events++;
    const completed = Number.POSITIVE_INFINITY;
    this.#operations.set(number, { number, operation, invoked, completed, completion: null });
  }

  complete(
    _timeMs: number,
    _process: number,
    { number }: NumberedOperation<C, Q>,
    completion: OperationCompletion<R>,
  ): void {
    const operation = this.#operations.get(number);
    if (operation === undefined) throw new Error(`operation ${number} was never invoked`);
    operation.completed = this.#events++;
    operation.completion = completion;
  }

  /** Checks the recorded client operations against the commands that have taken effect, in a log that ends at `lastIndex`. */
  check(
    effective: readonly EffectiveCommand<NumberedCommand<C>>[],
    lastIndex: number,
  ): HistoryVerdict {
    try {
      const logIndexes = this.#indexCommands(effective);
      const queries = this.#queries();
      this.#replay(lastIndex, effective, logIndexes, queries);
      this.#checkRealTime(logIndexes, queries);
      return { verdict: 'valid' };
    } catch (error) {
      if (!(error instanceof HistoryViolationError)) throw error;
      return { verdict: 'invalid', rule: error.rule, detail: error.message };
    }
  }

  /** Maps each operation number to the log index at which its command takes effect, and checks the client's outcome. */
  #indexCommands(effective: readonly EffectiveCommand<NumberedCommand<C>>[]): Map<number, number> {
    const logIndexes = new Map<number, number>();
    for (const { index, command } of effective) {
      const { operation } = command;
      if (logIndexes.has(operation)) {
        const detail = `operation ${operation} takes effect twice, at indexes ${logIndexes.get(operation)} and ${index}`;
        throw new HistoryViolationError('a command takes effect once', detail);
      }
      logIndexes.set(operation, index);
    }
    for (const { number, operation, completion } of this.#operations.values()) {
      if (operation.kind !== 'command' || completion === null) continue;
      const logIndex = logIndexes.get(number);
      if (completion.type === 'fail' && logIndex !== undefined) {
        const detail = `operation ${number} was refused, but takes effect at index ${logIndex}`;
        throw new HistoryViolationError('what was refused never takes effect', detail);
      }
      if (completion.outcome?.kind !== 'done') continue;
      // The acknowledged index may be higher than the effective one, because a retry appends a duplicate entry.
      if (logIndex === undefined || completion.outcome.index < logIndex) {
        const detail =
          logIndex === undefined
            ? `operation ${number} was acknowledged, but never takes effect`
            : `operation ${number} was acknowledged at index ${completion.outcome.index}, but takes effect at ${logIndex}`;
        throw new HistoryViolationError('an acknowledged command is committed', detail);
      }
    }
    return logIndexes;
  }

  /** The queries that were answered, in order of invocation. */
  #queries(): Query<C, Q, R>[] {
    return [...this.#operations.values()].flatMap((recorded) => {
      const { operation, completion } = recorded;
      if (operation.kind !== 'query' || completion?.outcome?.kind !== 'done') return [];
      return [
        { ...recorded, query: operation.query, result: completion.outcome.result, logIndexes: [] },
      ];
    });
  }

  /** Applies the log to a fresh state machine, and compares all results. */
  #replay(
    last: number,
    effective: readonly EffectiveCommand<NumberedCommand<C>>[],
    logIndexes: ReadonlyMap<number, number>,
    queries: readonly Query<C, Q, R>[],
  ): void {
    const machine = this.#createMachine();
    const bounds = this.#bounds(queries, logIndexes);
    // The queries are sorted by their lowest allowed index, so one pass over the log finds every query's matching
    // indexes.
    const open = new Set<number>();
    let next = 0;
    let done = 0;
    for (let index = 0; index <= last; index++) {
      const entry = effective[done];
      if (entry?.index === index) {
        this.#compare(machine, entry);
        done++;
      }
      for (; (bounds[next]?.from ?? Number.POSITIVE_INFINITY) <= index; next++) open.add(next);
      for (const at of open) {
        const query = queries[at];
        if (query === undefined || (bounds[at]?.to ?? -1) < index) open.delete(at);
        else if (isSameValue(machine.query(query.query), query.result))
          query.logIndexes.push(index);
      }
    }
  }

  #compare(
    machine: Model<C, Q, R>,
    { index, command: { operation, command } }: EffectiveCommand<NumberedCommand<C>>,
  ): void {
    const result = machine.apply(command);
    const outcome = this.#operations.get(operation)?.completion?.outcome;
    if (outcome?.kind !== 'done' || isSameValue(outcome.result, result)) return;
    const detail = `operation ${operation} at index ${index} returned ${showValue(outcome.result)}, expected ${showValue(result)}`;
    throw new HistoryViolationError('results match those of the state machine', detail);
  }

  /**
   * Returns the range of log indexes at which each query may be linearized: after every command that completed before
   * the query was invoked, and before every command that was invoked after the query completed.
   */
  #bounds(
    queries: readonly Query<C, Q, R>[],
    logIndexes: ReadonlyMap<number, number>,
  ): { readonly from: number; readonly to: number }[] {
    const commands = [...this.#operations.values()].flatMap((recorded) => {
      const logIndex = logIndexes.get(recorded.number);
      return logIndex === undefined ? [] : [{ ...recorded, logIndex }];
    });
    const answered = commands.filter(({ completion }) => completion?.type === 'ok');
    answered.sort((a, b) => a.completed - b.completed);
    let from = 0;
    let next = 0;
    const floors = queries.map(({ invoked }) => {
      for (; (answered[next]?.completed ?? Number.POSITIVE_INFINITY) < invoked; next++) {
        from = Math.max(from, answered[next]?.logIndex ?? 0);
      }
      return from;
    });
    // Compute the upper bounds in one pass backwards in time. The queries are visited by completion time, and the
    // commands by invocation time.
    const ceilings = new Map<number, number>();
    let to = Number.POSITIVE_INFINITY;
    let last = commands.length - 1;
    for (const { number, completed } of [...queries].sort((a, b) => b.completed - a.completed)) {
      for (; (commands[last]?.invoked ?? -1) > completed; last--) {
        to = Math.min(to, (commands[last]?.logIndex ?? to) - 1);
      }
      ceilings.set(number, to);
    }
    return queries.map(({ number }, at) => ({
      from: floors[at] ?? 0,
      to: ceilings.get(number) ?? 0,
    }));
  }

  /** Checks real-time order: an operation that completed before another was invoked must precede it in the log. */
  #checkRealTime(
    logIndexes: ReadonlyMap<number, number>,
    queries: readonly Query<C, Q, R>[],
  ): void {
    const byNumber = new Map(queries.map((query) => [query.number, query]));
    const ok = [...this.#operations.values()].filter(({ completion }) => completion?.type === 'ok');
    const completions = [...ok].sort((a, b) => a.completed - b.completed);
    const chosen = new Map<number, number>();
    let floor = 0;
    let next = 0;
    // Visit operations in invocation order. `floor` is the highest log index of any operation completed by then.
    for (const recorded of this.#operations.values()) {
      for (
        ;
        (completions[next]?.completed ?? Number.POSITIVE_INFINITY) < recorded.invoked;
        next++
      ) {
        const { number } = completions[next] ?? recorded;
        floor = Math.max(floor, logIndexes.get(number) ?? chosen.get(number) ?? 0);
      }
      const query = byNumber.get(recorded.number);
      if (query !== undefined) {
        const logIndex = query.logIndexes.find((candidate) => candidate >= floor);
        if (logIndex === undefined) {
          const detail =
            `query ${showValue(query.query)} of operation ${query.number} returned ${showValue(query.result)}, ` +
            `which matches no state at index ${floor} or later`;
          throw new HistoryViolationError('what clients saw is linearizable', detail);
        }
        chosen.set(recorded.number, logIndex);
        continue;
      }
      const logIndex = logIndexes.get(recorded.number);
      if (logIndex === undefined || logIndex > floor) continue;
      const detail =
        `operation ${recorded.number} takes effect at index ${logIndex}, ` +
        `but was invoked after an operation at index ${floor} had completed`;
      throw new HistoryViolationError('what clients saw is linearizable', detail);
    }
  }
}

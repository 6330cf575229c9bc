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
import type { LogEntry } from '../../check/invariants/node-watch.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import type { Recorder } from '../../ground/workload/load.ts';
import type {
  NumberedCommand,
  NumberedOperation,
  OperationEnding,
} from '../../ground/workload/numbered-operation.ts';
import {
  type EffectiveCommand,
  effectiveCommands,
  type SessionModelLimits,
} from './effective-commands.ts';
import { showValue } from './show-value.ts';
import type { HistoryVerdict } from './system.ts';

interface Recorded<C, Q, R> {
  readonly number: number;
  readonly operation: NumberedOperation<C, Q>['operation'];
  /** Position in the sequence of all invocations and completions. */
  readonly invoked: number;
  completed: number;
  ending: OperationEnding<R> | null;
}

type Query<C, Q, R> = Recorded<C, Q, R> & {
  readonly query: Q;
  readonly result: R;
  /** The log indexes at which the state machine returns this result, in ascending order. */
  readonly places: number[];
};

class Contradiction extends Error {
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(detail);
    this.rule = rule;
  }
}

export class OperationRecord<C, Q, R>
  implements Recorder<NumberedOperation<C, Q>, OperationEnding<R>>
{
  readonly #createMachine: () => StateMachine<C, Q, R, unknown>;
  readonly #limits: SessionModelLimits;
  readonly #operations = new Map<number, Recorded<C, Q, R>>();
  #events = 0;

  constructor(createMachine: () => StateMachine<C, Q, R, unknown>, limits: SessionModelLimits) {
    this.#createMachine = createMachine;
    this.#limits = limits;
  }

  invoke(_timeMs: number, _process: number, { number, operation }: NumberedOperation<C, Q>): void {
    const invoked = this.#events++;
    const completed = Number.POSITIVE_INFINITY;
    this.#operations.set(number, { number, operation, invoked, completed, ending: null });
  }

  complete(
    _timeMs: number,
    _process: number,
    { number }: NumberedOperation<C, Q>,
    ending: OperationEnding<R>,
  ): void {
    const operation = this.#operations.get(number);
    if (operation === undefined) throw new Error(`operation ${number} was never invoked`);
    operation.completed = this.#events++;
    operation.ending = ending;
  }

  /** Checks the recorded client operations against `committed`, the complete log from index 1. */
  check(committed: readonly LogEntry[]): HistoryVerdict {
    try {
      const effective = effectiveCommands<NumberedCommand<C>>(committed, this.#limits);
      const places = this.#placeCommands(effective);
      const queries = this.#queries();
      this.#replay(committed.length, effective, places, queries);
      this.#checkRealTime(places, queries);
      return { verdict: 'valid' };
    } catch (error) {
      if (!(error instanceof Contradiction)) throw error;
      return { verdict: 'invalid', rule: error.rule, detail: error.message };
    }
  }

  /** Maps each operation number to the log index at which its command takes effect, and checks the client's outcome. */
  #placeCommands(effective: readonly EffectiveCommand<NumberedCommand<C>>[]): Map<number, number> {
    const places = new Map<number, number>();
    for (const { index, command } of effective) {
      const { operation } = command;
      if (places.has(operation)) {
        const detail = `operation ${operation} takes effect twice, at indexes ${places.get(operation)} and ${index}`;
        throw new Contradiction('a command takes effect once', detail);
      }
      places.set(operation, index);
    }
    for (const { number, operation, ending } of this.#operations.values()) {
      if (operation.kind !== 'command' || ending === null) continue;
      const place = places.get(number);
      if (ending.type === 'fail' && place !== undefined) {
        const detail = `operation ${number} was refused, but takes effect at index ${place}`;
        throw new Contradiction('what was refused never takes effect', detail);
      }
      if (ending.outcome?.kind !== 'done') continue;
      // The acknowledged index may be higher than the effective one, because a retry appends a duplicate entry.
      if (place === undefined || ending.outcome.index < place) {
        const detail =
          `operation ${number} was acknowledged at index ${ending.outcome.index}, ` +
          `but takes effect at ${place}`;
        throw new Contradiction('an acknowledged command is committed', detail);
      }
    }
    return places;
  }

  /** The queries that were answered, in order of invocation. */
  #queries(): Query<C, Q, R>[] {
    return [...this.#operations.values()].flatMap((recorded) => {
      const { operation, ending } = recorded;
      if (operation.kind !== 'query' || ending?.outcome?.kind !== 'done') return [];
      return [{ ...recorded, query: operation.query, result: ending.outcome.result, places: [] }];
    });
  }

  /** Applies the log to a fresh state machine, and compares all results. */
  #replay(
    last: number,
    effective: readonly EffectiveCommand<NumberedCommand<C>>[],
    places: ReadonlyMap<number, number>,
    queries: readonly Query<C, Q, R>[],
  ): void {
    const machine = this.#createMachine();
    const bounds = this.#bounds(queries, places);
    // The queries are sorted by their lowest allowed index, so one pass over the log finds the indexes that match each.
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
        else if (isSameValue(machine.query(query.query), query.result)) query.places.push(index);
      }
    }
  }

  #compare(
    machine: StateMachine<C, Q, R, unknown>,
    { index, command: { operation, command } }: EffectiveCommand<NumberedCommand<C>>,
  ): void {
    const result = machine.apply(command);
    const outcome = this.#operations.get(operation)?.ending?.outcome;
    if (outcome?.kind !== 'done' || isSameValue(outcome.result, result)) return;
    const detail = `operation ${operation} at index ${index} returned ${showValue(outcome.result)}, expected ${showValue(result)}`;
    throw new Contradiction('results match those of the state machine', detail);
  }

  /**
   * Returns the range of log indexes at which each query may be linearized: after every command that completed before
   * the query was invoked, and before every command that was invoked after the query completed.
   */
  #bounds(
    queries: readonly Query<C, Q, R>[],
    places: ReadonlyMap<number, number>,
  ): { readonly from: number; readonly to: number }[] {
    const commands = [...this.#operations.values()].flatMap((recorded) => {
      const place = places.get(recorded.number);
      return place === undefined ? [] : [{ ...recorded, place }];
    });
    const answered = commands.filter(({ ending }) => ending?.type === 'ok');
    answered.sort((a, b) => a.completed - b.completed);
    let from = 0;
    let next = 0;
    const floors = queries.map(({ invoked }) => {
      for (; (answered[next]?.completed ?? Number.POSITIVE_INFINITY) < invoked; next++) {
        from = Math.max(from, answered[next]?.place ?? 0);
      }
      return from;
    });
    // Compute the upper bounds by going back in time, through queries by completion and commands by invocation.
    const ceilings = new Map<number, number>();
    let to = Number.POSITIVE_INFINITY;
    let last = commands.length - 1;
    for (const { number, completed } of [...queries].sort((a, b) => b.completed - a.completed)) {
      for (; (commands[last]?.invoked ?? -1) > completed; last--) {
        to = Math.min(to, (commands[last]?.place ?? to) - 1);
      }
      ceilings.set(number, to);
    }
    return queries.map(({ number }, at) => ({
      from: floors[at] ?? 0,
      to: ceilings.get(number) ?? 0,
    }));
  }

  /** Checks real-time order: an operation that completed before another was invoked must precede it in the log. */
  #checkRealTime(places: ReadonlyMap<number, number>, queries: readonly Query<C, Q, R>[]): void {
    const byNumber = new Map(queries.map((query) => [query.number, query]));
    const ok = [...this.#operations.values()].filter(({ ending }) => ending?.type === 'ok');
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
        floor = Math.max(floor, places.get(number) ?? chosen.get(number) ?? 0);
      }
      const query = byNumber.get(recorded.number);
      if (query !== undefined) {
        const place = query.places.find((candidate) => candidate >= floor);
        if (place === undefined) {
          const detail =
            `query ${showValue(query.query)} of operation ${query.number} returned ${showValue(query.result)}, ` +
            `which matches no state at index ${floor} or later`;
          throw new Contradiction('what clients saw is linearizable', detail);
        }
        chosen.set(recorded.number, place);
        continue;
      }
      const place = places.get(recorded.number);
      if (place === undefined || place > floor) continue;
      const detail =
        `operation ${recorded.number} takes effect at index ${place}, ` +
        `but was invoked after an operation at index ${floor} had completed`;
      throw new Contradiction('what clients saw is linearizable', detail);
    }
  }
}

/** Pairs the events of a history, invocations and completions, into operations. */

import type { Observation } from '../../model/workload/observation.ts';
import { EventOrder } from './event-order.ts';
import {
  type CasOperation,
  type History,
  type KeyHistory,
  MalformedHistory,
  type Moment,
  type Operation,
  type Outcome,
  type ReadOperation,
  type Value,
  type WriteOperation,
} from './history.ts';

/** An event's value. If it is a two-element list, such as the `[from, to]` of a cas, `pair` holds the elements. */
export interface EventValue {
  readonly value: Value;
  readonly pair: readonly [Value, Value] | undefined;
}

/** A parsed client event, independent of the file format. */
export interface HistoryEvent {
  /** The 1-based line number in the history file, used in error messages. */
  readonly line: number;
  /** The event's index as recorded in the file (Jepsen's `:index`), if any. */
  readonly index: number | undefined;
  /** Nanoseconds since the start of the run, for display only. */
  readonly timeNs: number | undefined;
  /** The client's process number. */
  readonly process: number;
  /** The event type: an invocation, or one of the three kinds of completion. */
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  /** The requested operation. */
  readonly f: 'read' | 'write' | 'cas';
  /** The key, or undefined if the event has none. */
  readonly key: Value | undefined;
  /** The event's value, or undefined if the field is missing. An explicit null counts as a value. */
  readonly value: EventValue | undefined;
  /** What a failed operation's error reveals about the register, for example that the key does not exist. */
  readonly observation: Observation | undefined;
}

/** The fields that an operation's completion fills in. */
interface CompletionFields {
  completed: Moment | undefined;
  outcome: Outcome;
  observation: Observation | undefined;
}

/** An operation that may not have completed yet. */
type OpenOperation = CompletionFields &
  (
    | (Omit<ReadOperation, keyof CompletionFields | 'value'> & { value: Value })
    | Omit<WriteOperation, keyof CompletionFields>
    | Omit<CasOperation, keyof CompletionFields>
  );

interface InFlightOperation {
  readonly asked: HistoryEvent;
  readonly operation: OpenOperation;
}

/**
 * Pairs events, given in real-time order, into operations. Verifies that each process has at most one operation in
 * flight, and that each completion matches its invocation.
 */
export class Pairing {
  /** The in-flight operation of each client process. */
  private readonly running = new Map<number, InFlightOperation>();
  private readonly keys = new Map<Value | undefined, Operation[]>();
  private readonly order = new EventOrder();
  private rank = 0;

  /** Adds the next event. Throws `MalformedHistory` if it is inconsistent with the earlier events. */
  add(event: HistoryEvent): void {
    const { rank } = this;
    this.rank += 1;
    const { line, type, process, index, timeNs } = event;
    this.order.add({ line, type, process, index, time: timeNs });
    const moment: Moment = { rank, line, index, timeNs };
    if (event.type === 'invoke') this.invoke(event, moment);
    else this.complete(event, moment, event.type);
  }

  /**
   * Returns the history. Operations still in flight remain `open`. Throws `MalformedHistory` if there are no
   * operations.
   */
  finish(): History {
    return requireOperations(this.finishAny());
  }

  /** Like `finish`, but returns a history without keys if there are no operations. */
  finishAny(): History {
    this.running.clear();
    return { keys: [...this.keys].map(([key, operations]): KeyHistory => ({ key, operations })) };
  }

  private invoke(event: HistoryEvent, invoked: Moment): void {
    const running = this.running.get(event.process);
    if (running !== undefined) {
      throw new MalformedHistory(
        event.line,
        `process ${event.process} invokes a ${event.f} while its ${running.asked.f} of line ${running.asked.line} is open`,
      );
    }
    if (event.f !== 'read' && event.value === undefined) {
      throw new MalformedHistory(event.line, `${event.f} has no value`);
    }
    if (event.f === 'cas' && event.value?.pair === undefined) {
      throw new MalformedHistory(event.line, 'the value of a cas must be a pair [from, to]');
    }
    let operations = this.keys.get(event.key);
    if (operations === undefined) {
      operations = [];
      this.keys.set(event.key, operations);
    }
    const operation = openOperation(event, invoked, operations.length);
    operations.push(operation);
    this.running.set(event.process, { asked: event, operation });
  }

  private complete(event: HistoryEvent, completed: Moment, outcome: Outcome): void {
    const { line, process, f } = event;
    const running = this.running.get(process);
    if (running === undefined) {
      throw new MalformedHistory(
        line,
        `process ${process} completes a ${f} that it did not invoke`,
      );
    }
    const { asked, operation } = running;
    if (f !== asked.f) {
      throw new MalformedHistory(
        line,
        `process ${process} completes its ${asked.f} of line ${asked.line} as a ${f}`,
      );
    }
    if (event.key !== undefined && event.key !== asked.key) {
      throw new MalformedHistory(
        line,
        `process ${process} completes its ${asked.f} of line ${asked.line} with another key: ${event.key}, not ${asked.key}`,
      );
    }
    if (f === 'read' && outcome === 'ok' && event.value === undefined) {
      throw new MalformedHistory(line, 'ok read has no value');
    }
    // Compare the completion's value with the invocation's only for `ok` events, because some clients put null or an
    // error into other completions. Skip reads that were invoked without a value.
    const shouldCompare =
      outcome === 'ok' && (f !== 'read' || (asked.value?.value ?? null) !== null);
    const agrees = event.value === undefined || event.value.value === asked.value?.value;
    if (shouldCompare && !agrees) {
      throw new MalformedHistory(
        line,
        `process ${process} completes its ${asked.f} of line ${asked.line} with another value: ${event.value?.value}, not ${asked.value?.value}`,
      );
    }
    this.running.delete(process);
    operation.completed = completed;
    operation.outcome = outcome;
    if (outcome === 'fail') operation.observation = event.observation;
    if (operation.f === 'read' && outcome === 'ok') operation.value = event.value?.value ?? null;
  }
}

/**
 * Returns the history unchanged, after checking that it is not empty.
 *
 * @throws MalformedHistory if the history has no operations
 */
export function requireOperations(history: History): History {
  if (history.keys.length > 0) return history;
  throw new MalformedHistory(undefined, 'no operations');
}

/** Creates an `open` operation from an invocation. */
function openOperation(
  { process, f, value }: HistoryEvent,
  invoked: Moment,
  id: number,
): OpenOperation {
  const completed = undefined;
  const outcome = 'open';
  const observation = undefined;
  const requestedValue = value?.value ?? null;
  switch (f) {
    case 'read':
      return { id, process, invoked, completed, outcome, observation, f, value: null };
    case 'write':
      return { id, process, invoked, completed, outcome, observation, f, value: requestedValue };
    case 'cas': {
      const [from, to] = value?.pair ?? [null, null];
      return { id, process, invoked, completed, outcome, observation, f, from, to };
    }
  }
}

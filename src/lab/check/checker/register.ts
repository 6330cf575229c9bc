/**
 * Defines the register model, and converts the operations on one key into the steps that the search works with.
 *
 * A register is absent unless an initial value is configured. A read returns its value, or null if it is absent, as in
 * Jepsen's model. A write sets the value. A successful cas found `from` and stored `to`. A failed operation has no
 * effect, but its error must agree with the register's value. An operation without a response may take
 * effect at any time after its invocation, or never.
 */

import type { Contents, Operation, Value } from './history.ts';

/** The value of the register, as a small integer. */
export type State = number;

/** The ID of the register's initial value. */
export const initialState: State = 0;

/** Options for the behaviour of registers. */
export interface RegisterRules {
  /**
   * Whether definite failures must be right as well: a cas that failed with precondition-failed
   * found a value other than the one it expected, and a read or cas that failed with
   * key-does-not-exist found none. Default: true. Jepsen and Maelstrom ignore failures, and so
   * accept a store that loses its keys.
   */
  readonly strict?: boolean;
  /** The initial value of every key, in the history's notation. By default, keys are initially absent. */
  readonly initialValue?: Value;
  /**
   * Whether to ignore reads of null, as Knossos does, where null means that the result is unknown. By default, such a
   * read means that the key was absent or null.
   */
  readonly ignoreNullReads?: boolean;
}

/**
 * An operation as represented in the search. An `observation` is read-only, and requires a register value for which
 * `admits` returns true. A write or cas sets the register to `result`.
 */
export interface Step {
  readonly operation: Operation;
  readonly kind: 'observation' | 'write' | 'cas';
  readonly admits: (state: State) => boolean;
  /**
   * The register values that the operation may have observed: none for a write, and `any` for a cas whose comparison
   * failed.
   */
  readonly sees: readonly State[] | 'any';
  /** The value that the operation writes, or undefined if it is read-only. */
  readonly result: State | undefined;
  /** An ID shared by all operations with the same effect, or -1 for a read-only operation. */
  readonly group: number;
  /** The history position of the operation's invocation. */
  readonly invoked: number;
  /** The history position of the operation's completion, or Infinity if its outcome is unknown. */
  readonly completed: number;
}

/** The search input for one key: its operations in invocation order, and a table from value IDs to values. */
export interface Register {
  readonly steps: readonly Step[];
  readonly contents: readonly Contents[];
}

export function isPending(step: Step): boolean {
  return step.completed === Number.POSITIVE_INFINITY;
}

/** Converts the operations on one key to steps. Omits those that neither change nor constrain the register. */
export function registerOf(operations: readonly Operation[], rules: RegisterRules): Register {
  const states = new StateTable(rules.initialValue);
  const steps: Step[] = [];
  for (const operation of operations) {
    const step = stepOf(operation, states, rules);
    if (step !== undefined) steps.push(step);
  }
  return { steps, contents: states.contents };
}

/** The register values that an operation requires in order to produce its result. */
type Precondition = Pick<Step, 'sees' | 'admits'>;

/** The precondition of a write, which succeeds regardless of the register's current value. */
const noPrecondition: Precondition = { sees: [], admits: () => true };

/** Assigns small integer IDs to a register's values and to the effects of its steps. */
class StateTable {
  readonly contents: Contents[] = [];
  readonly absent: State;
  private readonly states = new Map<Value, State>();
  private readonly preconditions = new Map<Value, Precondition>();
  private readonly groups = new Map<string, number>();

  constructor(initialValue: Value | undefined) {
    if (initialValue !== undefined) this.idOf(initialValue);
    this.absent = this.contents.push({ kind: 'absent' }) - 1;
    this.idOf(null);
  }

  idOf(value: Value): State {
    let state = this.states.get(value);
    if (state === undefined) {
      state = this.contents.length;
      this.states.set(value, state);
      this.contents.push({ kind: 'value', value });
    }
    return state;
  }

  /** Returns the precondition of a read that returned `value`, or of a successful cas that expected it. */
  preconditionFor(value: Value): Precondition {
    let precondition = this.preconditions.get(value);
    if (precondition === undefined) {
      precondition = preconditionOf(
        value === null ? [this.absent, this.idOf(null)] : [this.idOf(value)],
      );
      this.preconditions.set(value, precondition);
    }
    return precondition;
  }

  group(from: State | undefined, to: State): number {
    const effect = `${from}>${to}`;
    return this.groups.getOrInsert(effect, this.groups.size);
  }
}

function preconditionOf(sees: readonly State[]): Precondition {
  return { sees, admits: (state) => sees.includes(state) };
}

function stepOf(operation: Operation, states: StateTable, rules: RegisterRules): Step | undefined {
  const { outcome } = operation;
  if (outcome === 'fail') return rules.strict === false ? undefined : failureOf(operation, states);
  switch (operation.f) {
    case 'read':
      // A read without a response has no effect and imposes no constraint.
      if (outcome !== 'ok') return undefined;
      if (operation.value === null && rules.ignoreNullReads === true) return undefined;
      return observationOf(operation, states.preconditionFor(operation.value));
    case 'write': {
      const result = states.idOf(operation.value);
      const group = states.group(undefined, result);
      return toStep(operation, 'write', noPrecondition, result, group);
    }
    case 'cas': {
      const precondition = states.preconditionFor(operation.from);
      // A cas that writes the value it expects is read-only. The exception is null, where the cas may create an absent
      // key.
      if (operation.from === operation.to && operation.from !== null) {
        return outcome === 'ok' ? observationOf(operation, precondition) : undefined;
      }
      const result = states.idOf(operation.to);
      const group = states.group(states.idOf(operation.from), result);
      return toStep(operation, 'cas', precondition, result, group);
    }
  }
}

/** Converts a failed operation into a read-only step if its error reveals something about the register's value. */
function failureOf(operation: Operation, states: StateTable): Step | undefined {
  if (operation.f === 'write') return undefined;
  if (operation.observation === 'key-does-not-exist')
    return observationOf(operation, preconditionOf([states.absent]));
  if (operation.observation !== 'precondition-failed' || operation.f !== 'cas') return undefined;
  const expected = states.preconditionFor(operation.from);
  const admits = (state: State): boolean => state !== states.absent && !expected.admits(state);
  return observationOf(operation, { sees: 'any', admits });
}

function observationOf(operation: Operation, precondition: Precondition): Step {
  return toStep(operation, 'observation', precondition, undefined, -1);
}

function toStep(
  operation: Operation,
  kind: Step['kind'],
  { sees, admits }: Precondition,
  result: State | undefined,
  group: number,
): Step {
  const invoked = operation.invoked.rank;
  const isDeterminate = operation.outcome === 'ok' || operation.outcome === 'fail';
  const ended = isDeterminate ? operation.completed?.rank : undefined;
  const completed = ended ?? Number.POSITIVE_INFINITY;
  return { operation, kind, admits, sees, result, group, invoked, completed };
}

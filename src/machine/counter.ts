import { integerOf, objectOf } from './fields.ts';
import { jsonFormat } from './json-format.ts';
import type { StateMachine } from './machine.ts';
import type { MachineKit } from './machine-kit.ts';

/** A command that adds an integer, which may be negative, to the counter. */
export interface AddDelta {
  readonly kind: 'add';
  readonly delta: number;
}

/** A query that reads the counter's value. */
export interface ReadCounter {
  readonly kind: 'read';
}

/** The result of a counter command or query. */
export type CounterResult =
  | { readonly kind: 'added' }
  /** The sum would exceed the safe integer range, so nothing was added. */
  | { readonly kind: 'outOfRange' }
  | { readonly kind: 'value'; readonly value: number };

/** A counter with an exact value. It rejects additions whose sum a double cannot hold exactly. */
export class CounterMachine implements StateMachine<AddDelta, ReadCounter, CounterResult, number> {
  #value = 0;

  apply({ delta }: AddDelta): CounterResult {
    const sum = this.#value + delta;
    if (!Number.isSafeInteger(sum)) return { kind: 'outOfRange' };
    this.#value = sum;
    return { kind: 'added' };
  }

  query(_query: ReadCounter): CounterResult {
    return { kind: 'value', value: this.#value };
  }

  snapshot(): number {
    return this.#value;
  }

  restore(value: number): void {
    this.#value = value;
  }
}

/** The factory, parsers and snapshot format for replicating a `CounterMachine`. */
export const counterKit: MachineKit<AddDelta, ReadCounter, CounterResult, number, CounterMachine> =
  {
    create: () => new CounterMachine(),
    parseCommand(value) {
      const { kind, delta } = objectOf(value, 'a command');
      if (kind !== 'add') throw new TypeError('invalid command: unknown kind');
      return { kind, delta: integerOf(delta, 'delta') };
    },
    parseResult(value) {
      const { kind } = objectOf(value, 'a result');
      if (kind === 'added' || kind === 'outOfRange') return { kind };
      throw new TypeError('invalid result: unknown kind');
    },
    sizeOfResult: () => 0,
    snapshots: jsonFormat((value) => integerOf(value, 'the value')),
  };

/** The application state machine of the simulation: registers, plus counters that reveal incorrect log replay. */

import { deserialize, serialize } from 'node:v8';
import { bytesFormat, type Formats, type StateMachine } from '../../../src/library/index.ts';
import type { Plan } from './plan.ts';

/** A snapshot bug that the `setDefect` command enables on all nodes. */
export type Defect = 'undefinedField' | 'largeState';

export type Action =
  | {
      readonly kind: 'write';
      readonly key: string;
      readonly value: number;
      readonly padding?: string;
    }
  | { readonly kind: 'setDefect'; readonly defect: Defect | null };

export type Command = Action & { readonly id: number };

export interface Result {
  /** The value of the register that was read. */
  readonly value: number | null;
  /** The number of applied commands. */
  readonly count: number;
  readonly checksum: number;
}

export interface State {
  /** The build of the program that created this state. No command changes it. */
  readonly origin: number;
  registers: { [key: string]: number };
  count: number;
  /**
   * The sum of all command IDs. Only the library's state comparison between nodes checks this field, so the simulation
   * corrupts it to test that comparison.
   */
  checksum: number;
  lastId: number;
  lastVersion: number;
  defect: Defect | null;
}

/** Holds the state outside the state machine instance, so that the state can survive a restart. */
export interface StateHolder {
  state: State;
}

/** Each build of the program has a different initial state. */
export const initialState = (build: number): StateHolder => ({
  state: {
    origin: build,
    registers: {},
    count: 0,
    checksum: 0,
    lastId: 0,
    lastVersion: 0,
    defect: null,
  },
});

export interface MachineOptions extends Pick<Plan, 'format' | 'reorders' | 'startsLarge'> {
  /** The build of the program. It is in each snapshot, like a default setting, but does not affect any result. */
  readonly build: number;
  readonly holder: StateHolder;
  /** Simulates a deployed bug fix: if true, `snapshot` ignores `state.defect`. */
  readonly isFixed: boolean;
  /** What a command adds to the checksum beside its ID. It is 0 unless the machine is nondeterministic. */
  readonly noiseOf: (id: number) => number;
  readonly onApply: (id: number, version: number, before: State) => void;
}

/** The padding that makes a snapshot too large for the library's state comparison between nodes. */
const paddingBytes = 4 * 1024 * 1024;

/** The padding that makes an initial state too large to be recorded in the log. */
const initialPaddingBytes = 64 * 1024;

export class Registers implements StateMachine<Command, string, Result, unknown> {
  readonly #options: MachineOptions;

  constructor(options: MachineOptions) {
    this.#options = options;
  }

  apply(command: Command, version = 0): Result {
    const { state } = this.#options.holder;
    this.#options.onApply(command.id, version, state);
    if (command.kind === 'write') state.registers[command.key] = command.value;
    else state.defect = command.defect;
    state.count++;
    // After one larger number, V8 would store this field as a double, and serialize it differently in all later runs.
    state.checksum = (state.checksum + command.id + this.#options.noiseOf(command.id)) | 0;
    state.lastId = command.id;
    state.lastVersion = version;
    return this.query('');
  }

  query(key: string): Result {
    const { registers, count, checksum } = this.#options.holder.state;
    return { value: registers[key] ?? null, count, checksum };
  }

  snapshot(): unknown {
    const { holder, format, isFixed, build, startsLarge } = this.#options;
    const { state } = holder;
    const defect = isFixed ? null : state.defect;
    if (defect === 'undefinedField') {
      if (format === 'json') return { state, note: undefined };
      // Only the JSON format rejects `undefined`. With other formats, the state machine must throw the error itself.
      throw new TypeError('.note is undefined');
    }
    const minBytes = startsLarge ? initialPaddingBytes : 0;
    const note = 'x'.repeat(defect === 'largeState' ? paddingBytes : minBytes);
    const snapshot = { state, build, note };
    return format === 'parts' ? serialize(snapshot) : snapshot;
  }

  /** Yields the snapshot in two chunks. Used only when the snapshot format is `parts`. */
  *snapshotParts(): Iterable<unknown> {
    const bytes = this.snapshot() as Uint8Array;
    yield bytes.subarray(0, 20);
    yield bytes.subarray(20);
  }

  restore(snapshot: unknown): void {
    const { holder, format, reorders } = this.#options;
    const { state }: StateHolder =
      format === 'parts' ? deserialize(snapshot as Uint8Array) : snapshot;
    if (reorders) state.registers = Object.fromEntries(Object.entries(state.registers).reverse());
    holder.state = state;
  }
}

export function formatsOf(
  format: Plan['format'],
  randomBytes: (length: number) => Uint8Array,
): Partial<Formats<Command, Result, unknown>> {
  if (format === 'json') return {};
  if (format === 'parts') return { snapshot: bytesFormat };
  // With a nonce, equal values never have equal bytes, as in an encrypted format.
  const nonceBytes = format === 'nonce' ? 4 : 0;
  const binary = {
    encode: (value: unknown) => Buffer.concat([randomBytes(nonceBytes), serialize(value)]),
    decode: (bytes: Uint8Array) => deserialize(bytes.subarray(nonceBytes)),
  };
  return { command: binary, result: binary, snapshot: binary };
}

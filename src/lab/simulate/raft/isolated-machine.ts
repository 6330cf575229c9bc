/**
 * Wraps a user's state machine as `startNode` does: it shares no commands, results or snapshots with the log, the
 * clients or the checks, and `apply` gets the machine version.
 */

import { messageOf, stackOf } from '../../../common/message-of.ts';
import { isDate, isMap, isSet, isUint8Array } from '../../../common/realm.ts';
import { EncodedSnapshots, type SnapshotFormat } from '../../../machine/encoded-snapshots.ts';
import { ExactNumber } from '../../../machine/json.ts';
import { bytesFormat, jsonFormat } from '../../../machine/json-format.ts';
import { findJsonProblem } from '../../../machine/json-problem.ts';
import type { Assembler, StateMachine } from '../../../machine/machine.ts';
import { concatBytes } from '../../../machine/snapshot-parts.ts';
import { showValue } from './show-value.ts';

export interface UserMachineOptions<Command, Query, Result, Snapshot> {
  /** Creates a state machine in its initial state. */
  readonly createMachine: () => StateMachine<Command, Query, Result, Snapshot>;
  readonly snapshotFormat?: SnapshotFormat<Snapshot> | undefined;
  /** The second argument of `apply`. Default: none. */
  readonly machineVersion?: number | undefined;
  /** See `SimulateOptions`. */
  readonly invariant?:
    | ((machine: StateMachine<Command, Query, Result, Snapshot>) => unknown)
    | undefined;
}

export class IsolatedMachine<C, Q, R, S> implements StateMachine<C, Q, R, Uint8Array> {
  /** The method that produces the parts of a snapshot, or null if a snapshot is encoded at once. */
  readonly partsMethod: 'snapshotParts' | 'encodeParts' | null = null;
  readonly #machine: StateMachine<C, Q, R, S>;
  readonly #snapshots: EncodedSnapshots<C, Q, R, S>;
  readonly #version: number | undefined;
  readonly #invariant: () => unknown;
  readonly #onBroken: ((detail: string) => void) | undefined;

  /** @param onBroken called if the invariant does not hold. Without it, the invariant is not checked */
  constructor(options: UserMachineOptions<C, Q, R, S>, onBroken?: (detail: string) => void) {
    const { createMachine, snapshotFormat, machineVersion, invariant } = options;
    this.#onBroken = onBroken;
    const machine = createMachine();
    this.#invariant = () => invariant?.(machine);
    const format = snapshotFormat ?? defaultFormatOf(machine);
    this.#machine = machine;
    this.#snapshots = new EncodedSnapshots(machine, format);
    this.#version = machineVersion;
    if (format.isDivisible && machine.snapshotParts) this.partsMethod = 'snapshotParts';
    else if (format.encodeParts) this.partsMethod = 'encodeParts';
  }

  apply(command: C): R {
    const version = this.#version === undefined ? [] : [this.#version];
    let result: R;
    try {
      result = copyOf(this.#machine.apply(copyOf(command), ...version));
    } catch (cause) {
      const where = `, while applying ${showValue(command)}`;
      const error = new Error(messageOf(cause) + where, { cause });
      error.stack = stackOf(cause).replace(/$/m, () => where);
      throw error;
    }
    this.#checkInvariant(() => `after ${showValue(command)}`);
    return result;
  }

  #checkInvariant(when: () => string): void {
    if (this.#onBroken === undefined) return;
    try {
      if (this.#invariant() === false) this.#onBroken(`it is false ${when()}`);
    } catch (error) {
      this.#onBroken(`it has thrown ${when()}: ${stackOf(error)}`);
    }
  }

  query(query: Q): R {
    return copyOf(this.#machine.query(copyOfQuery(query)));
  }

  snapshot(): Uint8Array {
    return copyOf(this.#snapshots.snapshot());
  }

  snapshotParts(): Iterable<Uint8Array> {
    return this.#snapshots.snapshotParts();
  }

  restore(snapshot: Uint8Array): void {
    this.#snapshots.restore(copyOf(snapshot));
    this.#checkInvariant(() => 'after a restore');
  }

  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    const restoring = this.#snapshots.restoreParts(bytes);
    return { add: (part) => restoring.add(copyOf(part)), finish: () => restoring.finish() };
  }
}

/** Copies a value deeply. Unlike `structuredClone`, it keeps classes such as `Buffer`, as a custom format would. */
export function copyOf<T>(value: T): T {
  if (typeof value !== 'object' || value === null || value instanceof ExactNumber) return value;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  if (isUint8Array(value)) return Uint8Array.prototype.slice.call(value) as T;
  if (isMap(value)) return new Map(copyOf([...value])) as T;
  if (isSet(value)) return new Set(copyOf([...value])) as T;
  if (isDate(value) || ArrayBuffer.isView(value)) return structuredClone(value);
  const fields = Object.entries(value);
  // A value without visible fields, such as a URL or a RegExp, keeps its state where it cannot be copied.
  if (fields.length === 0 && findJsonProblem(value) !== null) return value;
  const copy = Object.fromEntries(fields.map(([name, field]) => [name, copyOf(field)]));
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
}

/** A node never serializes a query, so it may be any value. Plain data is copied, because the checks run it again. */
export function copyOfQuery<Q>(query: Q): Q {
  return findJsonProblem(query) === null ? copyOf(query) : query;
}

/** Tags in the first byte of an encoded snapshot. */
const jsonTag = 0;
const bytesTag = 2;

/** Stores byte snapshots unchanged. Any other snapshot must be representable as JSON. */
function defaultFormatOf<S>(machine: StateMachine<never, never, unknown, S>): SnapshotFormat<S> {
  if (machine.snapshotParts !== undefined && isUint8Array(machine.snapshot())) {
    return bytesFormat as SnapshotFormat<unknown> as SnapshotFormat<S>;
  }
  const json = jsonFormat((value) => value as S);
  return {
    encode(snapshot) {
      if (isUint8Array(snapshot)) return concatBytes([Uint8Array.of(bytesTag), snapshot]);
      try {
        return concatBytes([Uint8Array.of(jsonTag), json.encode(snapshot)]);
      } catch (cause) {
        throw new TypeError(
          `snapshotFormat is required for a snapshot that is neither bytes nor a JSON value: ${messageOf(cause)}`,
          { cause },
        );
      }
    },
    decode: (data) => (data[0] === bytesTag ? (data.slice(1) as S) : json.decode(data.subarray(1))),
  };
}

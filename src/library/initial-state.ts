/**
 * Resets a machine that still holds state from an earlier run, for example in a file or a database.
 *
 * A node without a snapshot replays its log from the beginning, so such a machine would apply every command twice. The
 * nodes of a new cluster therefore record their initial states in the log, before the first command. If a machine's
 * state differs from the one that a majority recorded, it is reset to the recorded state, unless the machine belongs to
 * a newer program with a different initial state.
 */

import { isDeepStrictEqual } from 'node:util';
import type { StateMachine } from '../machine/machine.ts';
import { plainError } from './errors.ts';
import { isPlainObject } from './fingerprint.ts';
import type { Format } from './formats.ts';
import type { CommonOptions } from './node-options.ts';
import type { Warnings } from './warnings.ts';

/** Larger initial states are not recorded, because recording delays the first command. */
const maxRecordedBytes = 64 * 1024;

type Machine = Pick<StateMachine<never, never, never, unknown>, 'snapshot' | 'restore' | 'files'>;

export interface InitialStateOptions {
  readonly machine: Machine;
  readonly node: CommonOptions & { readonly machine: () => Machine };
  readonly format: Format<unknown>;
  /** The encoded snapshot of the machine when it was created. */
  readonly firstSnapshot: Uint8Array;
  readonly warnings: Warnings;
}

/** The initial state that a node has recorded, in base64, and the version of its machine. */
export interface InitialRecord {
  readonly state: string;
  readonly version: number;
}

export class InitialState {
  /** The initial state to record in the log of a new cluster, in base64; null if none is recorded. */
  readonly record: string | null;
  readonly #options: InitialStateOptions;

  constructor(options: InitialStateOptions) {
    const { machine, firstSnapshot, node } = options;
    const maxMessageBytes = node.network?.maxMessageBytes ?? Number.POSITIVE_INFINITY;
    const fits = firstSnapshot.length <= Math.min(maxRecordedBytes, maxMessageBytes / 4);
    // Two kinds of node need no recorded initial state: a node with in-memory storage never replays its log, and a
    // state machine with `files` is reset by `MachineFiles.open`.
    const isNeeded = node.storage !== 'memory' && machine.files === undefined;
    this.record = isNeeded && fits ? Buffer.from(firstSnapshot).toString('base64') : null;
    this.#options = options;
  }

  /**
   * Returns the initial state that a majority of the initial members have recorded. A majority is required because any
   * single node's state machine may hold data from an earlier run.
   */
  majorityOf(records: readonly InitialRecord[]): InitialRecord | undefined {
    const { length } = this.#options.node.nodes;
    return records.find(
      ({ state }) => 2 * records.filter((other) => other.state === state).length > length,
    );
  }

  /**
   * Resets a stale machine to the recorded initial state. Call this before the machine has applied a command.
   *
   * @throws Error when the machine cannot be reset
   */
  enforce({ state, version }: InitialRecord): void {
    const { machine, node, format, warnings } = this.#options;
    const recorded = (): unknown => format.decode(Buffer.from(state, 'base64'));
    if (machine.files !== undefined || !this.#isStale(recorded, version)) return;
    machine.restore(recorded());
    // Verify the restore only if the versions match, because a newer state machine may migrate the recorded state.
    if (
      version === (node.machineVersion ?? 0) &&
      hasLeftovers(recorded(), this.#stateOf(machine))
    ) {
      throw plainError(
        "the machine was not in the cluster's initial state at startup, and restore does not reset it. A new " +
          'machine must be empty, and restore must replace all data: see docs/library/files.md',
      );
    }
    warnings.raise(
      'RAFTWRIGHT_MACHINE_RESET',
      "the machine was not in the cluster's initial state at startup, so that state was restored before " +
        'the log was replayed. A new machine must discard the data of earlier runs: see ' +
        'docs/library/files.md',
    );
  }

  #isStale(recorded: () => unknown, recordedVersion: number): boolean {
    const { machine, node } = this.#options;
    const version = node.machineVersion ?? 0;
    try {
      const current = this.#stateOf(machine);
      if (isDeepStrictEqual(current, recorded())) return false;
      const isSameProgram =
        version === recordedVersion && (version > 0 || hasSameLayout(recorded(), current));
      return isSameProgram || this.#isStateSharedByInstances(recorded(), current);
    } catch {
      // This version of the application cannot read the recorded initial state, so do not restore it.
      return false;
    }
  }

  /**
   * Detects state that is stored outside the state machine object, such as in a file: restores one instance, and checks
   * whether that changes the initial state of the next instance.
   */
  #isStateSharedByInstances(recorded: unknown, current: unknown): boolean {
    const create = this.#options.node.machine;
    let next: Machine;
    try {
      create().restore(recorded);
    } finally {
      // Create the next instance even if the restore failed, because a correct state machine clears its file when it is
      // created.
      next = create();
    }
    return !isDeepStrictEqual(this.#stateOf(next), current);
  }

  #stateOf(machine: Machine): unknown {
    const { format } = this.#options;
    return format.decode(format.encode(machine.snapshot()));
  }
}

/** Whether `current` has the fields and types of `initial`. A field that was empty or null may now hold data. */
function hasSameLayout(initial: unknown, current: unknown): boolean {
  if (initial === null) return true;
  if (Array.isArray(initial) && Array.isArray(current)) {
    if (initial.length === 0) return true;
  } else if (!isPlainObject(initial) || !isPlainObject(current)) {
    // Strings, byte arrays and class instances have an unknown internal layout, so they must be equal. For numbers,
    // booleans and an initially empty string, only the type must match.
    const isKnown = initial === '' || ['number', 'boolean', 'bigint'].includes(typeof initial);
    return isKnown ? typeof initial === typeof current : isDeepStrictEqual(initial, current);
  }
  const fields = Object.entries(initial);
  if (fields.length > 0 && fields.length !== Object.keys(current).length) return false;
  return fields.every(([key, value]) => hasSameLayout(value, Reflect.get(current, key)));
}

/**
 * Whether an array or object still has old items after a restore. Scalars are not compared, because they may
 * legitimately be local to the node, like a timestamp.
 */
function hasLeftovers(restored: unknown, actual: unknown): boolean {
  if (Array.isArray(restored) && Array.isArray(actual)) return actual.length > restored.length;
  if (!isPlainObject(restored) || !isPlainObject(actual)) return false;
  const keys = Object.keys(restored);
  if (keys.length === 0) return Object.keys(actual).length > 0;
  return keys.some((key) => hasLeftovers(restored[key], actual[key]));
}

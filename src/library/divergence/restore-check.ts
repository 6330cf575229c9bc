/**
 * Detects a `restore` that merges a snapshot into the state, instead of replacing it. Such a machine keeps deleted keys
 * when it receives a snapshot. If it also keeps its state in a file, it applies its log twice at a restart.
 *
 * A correct `restore` may add values too, such as the default of a new field. So if a restore has added or changed
 * values, the check repeats it on a new machine, where it must have the same outcome.
 */

import { isDeepStrictEqual } from 'node:util';
import { EncodedSnapshots } from '../../machine/encoded-snapshots.ts';
import type { StateMachine } from '../../machine/machine.ts';
import { plainError } from '../errors.ts';
import type { Format } from '../formats.ts';
import { type Summary, summaryOfSnapshot } from './fingerprint.ts';
import { comparedParts, maxComparedBytes } from './state-hasher.ts';

type Machine = StateMachine<never, never, unknown, unknown>;

const message =
  "this node's state is wrong: restore keeps data of the machine's earlier state, so commands would take effect " +
  'twice, or deletions not at all. Make restore replace the whole state, and make a new machine empty. The ' +
  "node's stored data is intact. See docs/library/files.md";

export interface RestoreCheckOptions {
  readonly machine: Machine;
  readonly createMachine: () => Machine;
  readonly format: Format<unknown>;
}

export class RestoreCheck {
  readonly #options: RestoreCheckOptions;
  /** The snapshot of the last restore, and the state that it gave, if their values differ. */
  #suspect: { readonly given: Buffer; readonly outcome: Buffer } | null = null;

  constructor(options: RestoreCheckOptions) {
    this.#options = options;
  }

  /** Whether a snapshot of this size should be passed to `onRestored`. */
  wants(bytes: number): boolean {
    return bytes <= maxComparedBytes && this.#options.machine.files === undefined;
  }

  /** @param given the snapshot that the machine has just restored; null if it was too large */
  onRestored(given: Buffer | null): void {
    const outcome = given && this.#stateOf(this.#options.machine);
    this.#suspect = given && outcome && this.#differ(given, outcome) ? { given, outcome } : null;
  }

  /**
   * Checks the last restore. At startup, call this after the replay, which shows whether a new machine inherits the state.
   *
   * @returns whether the check had to restore the machine's state, because a new machine shares it
   * @throws Error if the restore has left data behind
   */
  verify(): boolean {
    const { machine, createMachine, format } = this.#options;
    const suspect = this.#suspect;
    this.#suspect = null;
    const current = suspect && this.#stateOf(machine);
    if (suspect === null || current === null) return false;
    const other = createMachine();
    const initial = this.#stateOf(other);
    other.restore(format.decode(Buffer.from(suspect.given)));
    const expected = this.#stateOf(other);
    if (initial !== null && expected !== null && this.#differ(suspect.outcome, expected)) {
      // Different values alone could be timestamps.
      const isInherited = !this.#differ(initial, current);
      const [size = 0, expectedSize = 0] = [suspect.outcome, expected].map(
        (bytes) => this.#summaryOf(bytes)?.size,
      );
      if (isInherited || size > expectedSize) throw plainError(message);
    }
    if (this.#stateOf(machine)?.equals(current)) return false;
    machine.restore(format.decode(current));
    return true;
  }

  /** Returns null if the state is too large, or cannot be encoded. */
  #stateOf(machine: Machine): Buffer | null {
    try {
      const parts = new EncodedSnapshots(machine, this.#options.format).snapshotParts();
      return Buffer.concat(comparedParts(parts));
    } catch {
      return null;
    }
  }

  /** Whether two snapshots are known to have different values. */
  #differ(a: Buffer, b: Buffer): boolean {
    if (a.equals(b)) return false;
    const [first, second] = [this.#summaryOf(a), this.#summaryOf(b)];
    return first !== null && second !== null && !isDeepStrictEqual(first, second);
  }

  #summaryOf(snapshot: Buffer): Summary | null {
    return summaryOfSnapshot(this.#options.format.decode(Buffer.from(snapshot)));
  }
}

/**
 * Detects a `restore` that merges a snapshot into the state, instead of replacing it. Such a machine keeps deleted keys
 * when it receives a snapshot. If it also keeps its state in a file, it applies its log twice at a restart.
 *
 * A correct `restore` may add values too, such as the default of a new field. So if a restore has added or changed
 * values, the check repeats it on a new machine, where it must have the same outcome.
 */

import { isDeepStrictEqual } from 'node:util';
import { isMap, isSet } from '../../common/realm.ts';
import { EncodedSnapshots } from '../../machine/encoded-snapshots.ts';
import type { StateMachine } from '../../machine/machine.ts';
import { plainError } from '../errors.ts';
import type { Format } from '../formats.ts';
import { contentOf, isPlainObject, summaryOf } from './fingerprint.ts';
import { comparedParts, maxComparedBytes } from './state-report.ts';

type Machine = StateMachine<never, never, unknown, unknown>;

const message =
  "this node's state is wrong: restore keeps data of the machine's earlier state, so commands would take effect " +
  'twice, or deletions not at all. Make restore replace the whole state, and make a new machine empty. The ' +
  "node's stored data is intact. See docs/library/files.md";

export interface RestoreCheckOptions {
  readonly machine: Machine;
  readonly createMachine: () => Machine;
  readonly format: Format<unknown>;
  /** With `machineVersion`, states are compared exactly, so even a property that `restore` adds sets `mayDiffer`. */
  readonly hasVersion: boolean;
}

export class RestoreCheck {
  /**
   * Whether the values in the machine's snapshots may differ from those of other nodes without a bug. A restore that does
   * not give back its snapshot may change derived values, such as the indices of a string table, at once or later.
   * `StateCheck` also sets it when the values have differed, and clears it when all voters have identical snapshots.
   */
  mayDiffer = false;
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
    this.mayDiffer = !(given && outcome && this.#isReproduced(given, outcome));
  }

  /**
   * Checks the last restore. At startup, call this after the replay, which shows whether a new machine inherits the state.
   *
   * @throws Error if the restore has left data behind
   */
  verify(): void {
    const { machine, createMachine, format } = this.#options;
    const suspect = this.#suspect;
    this.#suspect = null;
    const current = suspect && this.#stateOf(machine);
    if (suspect === null || current === null) return;
    const other = createMachine();
    const initial = this.#stateOf(other);
    other.restore(format.decode(Buffer.from(suspect.given)));
    const expected = this.#stateOf(other);
    if (initial !== null && expected !== null && this.#differ(suspect.outcome, expected)) {
      // Different values alone could be timestamps.
      const isInherited = !this.#differ(initial, current);
      const [size = 0, expectedSize = 0] = [suspect.outcome, expected].map(
        (bytes) => summaryOf(this.#decode(bytes))?.size,
      );
      if (isInherited || size > expectedSize) throw plainError(message);
    }
    if (this.#stateOf(machine)?.equals(current)) return;
    // The new machine shares its state with the running one.
    machine.restore(format.decode(current));
    this.mayDiffer = true;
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
    const [first, second] = [summaryOf(this.#decode(a)), summaryOf(this.#decode(b))];
    if (first === null || second === null) return false;
    return first.size !== second.size || !isDeepStrictEqual(first.fingerprint, second.fingerprint);
  }

  #isReproduced(given: Buffer, outcome: Buffer): boolean {
    if (given.equals(outcome)) return true;
    if (this.#options.hasVersion && this.#differ(given, outcome)) return false;
    // A summary exists only for a value that is readable and not circular.
    const [before, after] = [this.#decode(given), this.#decode(outcome)];
    return summaryOf(before) !== null && isKept(contentOf(before), contentOf(after));
  }

  #decode(snapshot: Buffer): unknown {
    return this.#options.format.decode(Buffer.from(snapshot));
  }
}

/** Whether `after` has the structure, order and values of `before`, apart from added properties. */
function isKept(before: unknown, after: unknown): boolean {
  if (isPlainObject(before) && isPlainObject(after)) {
    const keys = Object.keys(after).filter((key) => Object.hasOwn(before, key));
    const kept = keys.map((key) => [key, after[key]]);
    return isKept(Object.entries(before), kept);
  }
  if (Array.isArray(before) && Array.isArray(after))
    return before.length === after.length && before.every((item, at) => isKept(item, after[at]));
  if ((isMap(before) && isMap(after)) || (isSet(before) && isSet(after)))
    return isKept([...before], [...after]);
  return isDeepStrictEqual(before, after);
}

/**
 * The initial state of a cluster, which acts as a snapshot at index 0.
 *
 * A log has the same effect only if it is applied to the same state. But a new machine may start in another state:
 * the program was upgraded, or the machine has loaded the data of an earlier run from a file. The nodes of a new
 * cluster therefore record their initial states in the log, before the first command, and every node restores the one
 * that a majority has recorded. Without such a record, a node takes an early snapshot instead: see maintenance.ts.
 */

import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../common/message-of.ts';
import type { StateMachine } from '../../machine/machine.ts';
import { withoutIdentitySuffix } from '../../machine/object-identity.ts';
import type { RestoreCheck } from '../divergence/restore-check.ts';
import { plainError } from '../errors.ts';
import type { Format } from '../formats.ts';
import type { CommonOptions } from '../node-options.ts';
import type { Warnings } from '../warnings.ts';

/** Larger initial states are not recorded, because recording delays the first command. */
const maxRecordedBytes = 64 * 1024;

const page = 'docs/library/upgrades.md#the-initial-state';

export interface InitialStateOptions {
  readonly machine: Pick<
    StateMachine<never, never, never, unknown>,
    'snapshot' | 'restore' | 'files'
  >;
  readonly node: CommonOptions;
  readonly format: Format<unknown>;
  /** The encoded snapshot of the machine when it was created. */
  readonly firstSnapshot: Uint8Array;
  readonly warnings: Warnings;
  readonly restoreCheck: RestoreCheck | null;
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
  /** Whether the machine was restored from a record that an earlier program may have written. */
  #isMigrated = false;
  /** Why the machine cannot replay the log from the record; null if it can. */
  #failure: string | null = null;

  constructor(options: InitialStateOptions) {
    const { machine, firstSnapshot, node } = options;
    const maxMessageBytes = node.network?.maxMessageBytes ?? Number.POSITIVE_INFINITY;
    const fits = firstSnapshot.length <= Math.min(maxRecordedBytes, maxMessageBytes / 4);
    // A node with in-memory storage never replays its log, and the snapshot of a machine with `files` is incomplete.
    const isUseful = node.storage !== 'memory' && machine.files === undefined;
    this.record = isUseful && fits ? Buffer.from(firstSnapshot).toString('base64') : null;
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

  /** Brings a new machine to the recorded state. Returns false if the machine keeps its own initial state instead. */
  restore({ state, version }: InitialRecord): boolean {
    const { machine, node, format, firstSnapshot, warnings, restoreCheck } = this.#options;
    if (this.#failure !== null || machine.files !== undefined) return false;
    const bytes = Buffer.from(state, 'base64');
    if (bytes.equals(firstSnapshot) || bytes.equals(withoutIdentitySuffix(firstSnapshot)))
      return true;
    const recorded = (): unknown => format.decode(Buffer.from(bytes));
    const own = (): unknown => format.decode(Buffer.from(firstSnapshot));
    let restored: unknown;
    try {
      if (isDeepStrictEqual(recorded(), own())) return true;
      machine.restore(recorded());
      restored = format.decode(format.encode(machine.snapshot()));
    } catch (error) {
      machine.restore(own());
      this.#abandon(messageOf(error));
      return false;
    }
    restoreCheck?.onRestored(bytes);
    // Only `machineVersion` shows that the program is unchanged. Any other program may migrate the recorded state.
    this.#isMigrated = version !== node.machineVersion;
    if (version === (node.machineVersion ?? 0) || !isDeepStrictEqual(restored, own())) {
      warnings.raise(
        'RAFTWRIGHT_MACHINE_RESET',
        "the machine did not start in the cluster's initial state, so that state was restored. Changed initial " +
          `values have no effect, and a machine must not load the data of an earlier run: see ${page}`,
      );
    }
    return true;
  }

  /**
   * Called when replaying the log has failed. Returns whether to replay it once more, from the machine's own initial
   * state. Releases up to 0.6.0 replayed from there, so a stored log may depend on that state: see `requireRecord`.
   */
  retriesWithoutRecord(reason: string): boolean {
    if (!this.#isMigrated || this.#failure !== null) return false;
    this.#abandon(reason);
    return true;
  }

  #abandon(reason: string): void {
    this.#failure = reason;
    this.#options.warnings.clear('RAFTWRIGHT_MACHINE_RESET');
  }

  /**
   * Called after a replay that has reached none of the states that the log records.
   *
   * @throws Error if the replay did not begin with the recorded state, so that commands may have had another effect
   */
  requireRecord(): void {
    if (this.#failure === null) return;
    throw plainError(
      `this machine cannot replay the log from the cluster's initial state: ${this.#failure.split('\n')[0]}. ` +
        `Make restore accept the initial state of the first program. The node's stored data is intact. See ${page}`,
    );
  }
}

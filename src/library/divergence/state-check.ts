/** Computes this node's reports on its state, and says when the leader should open a checkpoint for them. */

import { messageOf } from '../../common/message-of.ts';
import type { Clock } from '../../replica/index.ts';
import type { NodeFormats } from '../formats.ts';
import type { Warnings } from '../warnings.ts';
import { type Checkpoint, type Evidence, isComplete, isRefuted } from './checkpoint.ts';
import { contradict } from './digest.ts';
import type { RestoreCheck } from './restore-check.ts';
import {
  comparedParts,
  hashState,
  maxComparedBytes,
  type StateReport,
  stateEvidence,
} from './state-report.ts';

const minIntervalMs = 5000;

/**
 * Larger states are decoded only after the voters' hashes have differed. Decoding triples the pause, which at 4 MiB
 * causes elections.
 */
const maxRoutinelyDecodedBytes = 1024 * 1024;

/** A leader spends at most 1/100 of its time on hashing. Other nodes skip checkpoints that would take over 1/25. */
const [leaderPauseFactor, followerPauseFactor] = [100, 25];

export interface StateCheckOptions {
  /** Its first snapshot part contains the sessions, and the other parts the user's state machine. */
  readonly machine: { snapshotParts(): Iterable<Uint8Array> };
  readonly formats: NodeFormats<unknown, unknown, unknown>;
  /** The version of the machine; 0 for none. */
  readonly version: number;
  readonly restoreCheck: RestoreCheck;
  readonly clock: Clock;
  readonly warnings: Warnings;
}

/** The state of a `StateCheck`, as stored in snapshots. */
export interface SavedStates {
  readonly checkpoint: Checkpoint<StateReport> | null;
  readonly resultProperties: number | null;
  readonly mayDiffer: boolean;
}

export class StateCheck {
  readonly evidence: Evidence<StateReport> = stateEvidence;
  checkpoint: Checkpoint<StateReport> | null = null;
  /** Whether a command, a restore or a restart may have changed a state since the last checkpoint. */
  mayHaveChanged = false;
  /** See `StateReport`. NaN if it is unknown. */
  resultProperties = 0;
  /** The size of the state when it was last encoded. */
  stateBytes = 0;
  readonly #options: StateCheckOptions;
  /** When the last hashing ended, and how long it took. */
  #hashing = { endMs: Number.NEGATIVE_INFINITY, tookMs: 0 };
  /** Whether `checkpoint.own` was computed since the last restore. */
  #isReportCurrent = false;
  /** Whether the hashes at the previous checkpoint differed. */
  #isFollowUp = false;

  constructor(options: StateCheckOptions) {
    this.#options = options;
  }

  save(): SavedStates {
    const { checkpoint, resultProperties } = this;
    return { checkpoint, resultProperties, mayDiffer: this.#options.restoreCheck.mayDiffer };
  }

  restore(saved: SavedStates | undefined, bytes: number): void {
    const { version, restoreCheck } = this.#options;
    const checkpoint = saved?.checkpoint ?? null;
    this.checkpoint = checkpoint?.own?.version === version ? checkpoint : null;
    this.resultProperties = saved?.resultProperties ?? Number.NaN;
    this.mayHaveChanged = true;
    this.stateBytes = bytes;
    this.#isReportCurrent = false;
    restoreCheck.mayDiffer ||= saved?.mayDiffer ?? true;
  }

  /**
   * Whether the leader should open a checkpoint, if the last one is `ms` old. A state above `maxComparedBytes` must still
   * be encoded to see whether it has shrunk, which blocks all nodes. So the interval grows with the square of its size.
   */
  isDueAfter(ms: number): boolean {
    const bySizeMs = minIntervalMs * Math.max(1, this.stateBytes / maxComparedBytes) ** 2;
    return (
      this.mayHaveChanged && ms >= Math.max(bySizeMs, leaderPauseFactor * this.#hashing.tookMs)
    );
  }

  get hasTimeToHash(): boolean {
    const { endMs, tookMs } = this.#hashing;
    return this.#options.clock.now() >= endMs + followerPauseFactor * tookMs;
  }

  open(index: number, voters: readonly string[], isHashed: boolean): void {
    this.#isFollowUp = hasDifferentHashes(this.checkpoint);
    this.checkpoint = { index, voters, reports: [], own: isHashed ? this.#report() : null };
    this.mayHaveChanged = false;
    this.resultProperties = 0;
    this.#isReportCurrent = true;
  }

  /**
   * Asks for a follow-up if the hashes differ. Once all voters have reported, notes whether the states are identical, or
   * differ without evidence of a bug.
   */
  onReported(): void {
    const { checkpoint } = this;
    const { restoreCheck } = this.#options;
    this.mayHaveChanged ||= !this.#isFollowUp && hasDifferentHashes(checkpoint);
    if (!checkpoint?.own || !isComplete(checkpoint) || !this.#isReportCurrent) return;
    const { own, reports } = checkpoint;
    const isExcused = (report: StateReport | null): boolean =>
      report?.version === own.version &&
      Boolean(report.digest && own.digest && contradict(report.digest, own.digest)) &&
      !isRefuted(checkpoint, stateEvidence, report);
    if (reports.every(([, report]) => report?.hash === own.hash)) restoreCheck.mayDiffer = false;
    else if (reports.some(([, report]) => isExcused(report))) restoreCheck.mayDiffer = true;
  }

  /** Emits a warning and returns null if the state is too large or cannot be encoded. */
  #report(): StateReport | null {
    const { machine, formats, version, restoreCheck, clock, warnings } = this.#options;
    const startMs = clock.now();
    try {
      const parts = comparedParts(machine.snapshotParts());
      this.stateBytes = parts.reduce((bytes, { length }) => bytes + length, 0);
      const isDecoded = this.#isFollowUp || this.stateBytes <= maxRoutinelyDecodedBytes;
      const hashes = hashState(parts, isDecoded ? formats.snapshot : null);
      warnings.clear('RAFTWRIGHT_COMPARISON_SKIPPED');
      const resultProperties = Number.isNaN(this.resultProperties) ? null : this.resultProperties;
      return { version, ...hashes, resultProperties, isRestored: restoreCheck.mayDiffer };
    } catch (error) {
      const message = `skipped the state comparison with other nodes: ${messageOf(error)}. Command results are still compared`;
      warnings.raise('RAFTWRIGHT_COMPARISON_SKIPPED', message);
      return null;
    } finally {
      const endMs = clock.now();
      this.#hashing = { endMs, tookMs: endMs - startMs };
    }
  }
}

function hasDifferentHashes(checkpoint: Checkpoint<StateReport> | null): boolean {
  return new Set(checkpoint?.reports.map(([, report]) => report?.hash)).size > 1;
}

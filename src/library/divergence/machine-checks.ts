/** The checks of a user's state machine, for one incarnation of a node. docs/library/checks.md describes their effect. */

import type { StateHash } from '../machine/internal-commands.ts';
import type { Text } from '../machine/text.ts';
import type { RestoreCheck } from './restore-check.ts';
import { ResultCheck, type SavedResults } from './result-check.ts';
import { StateCheck, type StateCheckOptions } from './state-check.ts';
import { Verdict, type VerdictOptions } from './verdict.ts';

export interface MachineChecksOptions extends Omit<StateCheckOptions, 'verdict'>, VerdictOptions {
  /** Null with `compareStates: false`. */
  readonly restoreCheck: RestoreCheck | null;
}

/** The part of a snapshot that lets the checks continue after a restore. */
export interface SavedChecks {
  readonly results?: SavedResults | undefined;
  readonly stateHash?: StateHash | null;
}

export class MachineChecks {
  readonly verdict: Verdict;
  readonly states: StateCheck;
  /** Null with `compareStates: false`. */
  readonly results: ResultCheck | null;
  readonly #options: MachineChecksOptions;

  constructor(options: MachineChecksOptions) {
    const { id, formats, compareStates } = options;
    const verdict = new Verdict(options);
    this.#options = options;
    this.verdict = verdict;
    this.states = new StateCheck({ ...options, verdict });
    this.results = compareStates ? new ResultCheck({ id, format: formats.result, verdict }) : null;
  }

  recordResult(result: Text, index: number): void {
    this.states.recordResult(result, index);
    this.results?.record(result, index);
  }

  save(): SavedChecks {
    if (this.results === null) return {};
    return { results: this.results.save(), stateHash: this.states.localHash };
  }

  /** @throws Error if the snapshot's state is wrong */
  restore({ results, stateHash = null }: SavedChecks, snapshotBytes: number): void {
    this.states.onRestored(snapshotBytes, stateHash);
    this.results?.restore(results);
  }

  /** @throws Error if the last restore has left data behind */
  verifyRestore(): void {
    if (this.#options.restoreCheck?.verify()) this.states.markRestored();
  }
}

/** Computes this node's reports on its command results, and says when the leader should open a checkpoint for them. */

import type { TextFormat } from '../formats.ts';
import { encodingErrorOf, type Text } from '../machine/text.ts';
import { type Checkpoint, type Evidence, isSettled } from './checkpoint.ts';
import type { Digest } from './digest.ts';
import { ResultHasher, resultEvidence } from './result-report.ts';

const intervalMs = 1000;

/** How long a checkpoint may stay unsettled. The next one then closes it, and no further report counts. */
const maxUnsettledMs = 5000;

/** The state of a `ResultCheck`, as stored in snapshots. */
export interface SavedResults {
  readonly window: Checkpoint<Digest> | null;
  /** The digest of the results since then. */
  readonly since: Digest | null;
}

export class ResultCheck {
  readonly evidence: Evidence<Digest> = resultEvidence;
  checkpoint: Checkpoint<Digest> | null = null;
  readonly #format: TextFormat<unknown>;
  #hasher = new ResultHasher();

  constructor(format: TextFormat<unknown>) {
    this.#format = format;
  }

  save(): SavedResults {
    return { window: this.checkpoint, since: this.#hasher.digest };
  }

  restore({ window, since }: SavedResults = { window: null, since: null }): void {
    this.checkpoint = window;
    this.#hasher = new ResultHasher(since);
  }

  /** Records the result of a command. Returns the number of its properties, or NaN if that is unknown. */
  record(result: Text, index: number): number {
    try {
      if (encodingErrorOf(result) === null)
        return this.#hasher.add(this.#format.decode(result), index);
    } catch {
      // The client has received the same error.
    }
    // No client has seen this result, so a fixed program may return any.
    this.#hasher = new ResultHasher(null);
    return Number.NaN;
  }

  /** Whether the leader should open a checkpoint, if the last one is `ms` old. */
  isDueAfter(ms: number): boolean {
    const { checkpoint } = this;
    const hasNewResults = this.#hasher.digest?.length !== 0;
    if (checkpoint === null || isSettled(checkpoint, resultEvidence))
      return ms >= intervalMs && hasNewResults;
    return ms >= maxUnsettledMs && (hasNewResults || checkpoint.own?.length !== 0);
  }

  open(index: number, voters: readonly string[]): void {
    this.checkpoint = { index, voters, reports: [], own: this.#hasher.digest };
    this.#hasher = new ResultHasher();
  }
}

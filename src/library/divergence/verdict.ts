/** What the checks of a node's state machine have found, and whether the node may serve requests. */

import { whenSafeToReplace } from '../../common/replacement-advice.ts';
import { plainError } from '../errors.ts';
import type { Warnings } from '../warnings.ts';
import type { Divergence } from './divergence.ts';

export const checksPage = 'docs/library/checks.md';

const causes =
  'Its machine has changed the effect of old commands, is not deterministic, or loses state in snapshots';

export type Remedy = 'outvoted' | 'replay' | 'noMajority';

const remedies: { readonly [R in Remedy]: string } = {
  outvoted:
    `This node's state is wrong. ${causes}. Restart it with the program that the others run. If that does not ` +
    `help, replace the node. ${whenSafeToReplace}`,
  // Every node that replays the same log with the same program fails alike, so no other node has a better copy.
  replay:
    `This node's state is wrong: replaying its log does not give what the log records. ${causes}. Its stored data ` +
    'is intact: keep the directory, and restart with the program that wrote the log. A new program needs a higher ' +
    `machineVersion, and must apply older commands as before. See ${checksPage}`,
  noMajority:
    "This node's state is wrong, and no majority agrees on another one: apply probably uses the clock or " +
    `randomness. Its stored data is intact: keep all directories, and see ${checksPage}`,
};

export interface VerdictOptions {
  readonly warnings: Warnings;
  readonly onDiverged: (divergence: Divergence) => void;
  /** Called when the node may serve requests again. */
  readonly onResolved: () => void;
}

export class Verdict {
  readonly #options: VerdictOptions;
  #wrongState: string | null = null;
  #dispute: string | null = null;
  /** A summary of the divergence that was last passed to `onDiverged`, used to suppress repeats. */
  #reported = '';

  constructor(options: VerdictOptions) {
    this.#options = options;
    // This incarnation rebuilds the state.
    options.warnings.clear('RAFTWRIGHT_STATE_WRONG');
  }

  /** Why the node must not serve requests; null if it may. */
  get objection(): string | null {
    return this.#wrongState ?? this.#dispute;
  }

  /** Sets why the node must wait for more reports, or null if it need not. */
  setDispute(dispute: string | null): void {
    const isResolved = this.#dispute !== null && dispute === null;
    this.#dispute = dispute;
    if (isResolved) this.#options.onResolved();
  }

  /** Records evidence that the state is wrong. The node serves no more requests. */
  setWrong(evidence: string, remedy: Remedy): void {
    this.#wrongState ??= `${evidence}. ${remedies[remedy]}`;
    this.#options.warnings.raise('RAFTWRIGHT_STATE_WRONG', this.#wrongState);
  }

  /** @throws Error if the state is wrong, which stops the node */
  stopIfWrong(): void {
    if (this.#wrongState !== null) throw plainError(this.#wrongState);
  }

  report(divergence: Divergence): void {
    const { warnings, onDiverged } = this.#options;
    if (this.#wrongState === null) {
      warnings.raise('RAFTWRIGHT_STATES_DIFFER', `${divergence.message}. See ${checksPage}`);
    }
    const finding = `${divergence.isConclusive} ${divergence.nodes.toSorted()}`;
    if (finding !== this.#reported) onDiverged(divergence);
    this.#reported = finding;
  }

  /** Records that all voters have the same state. */
  reportAgreement(): void {
    this.#reported = '';
    this.#options.warnings.clear('RAFTWRIGHT_STATES_DIFFER');
  }
}

/** Applies the rule of checkpoint.ts to one incarnation of a node. docs/library/checks.md describes the effect. */

import type { Entry } from '../../raft/index.ts';
import { plainError } from '../errors.ts';
import type { InternalCommand } from '../machine/internal-commands.ts';
import { internalCommandIn, type LoggedCommand } from '../machine/logged-command.ts';
import type { Text } from '../machine/text.ts';
import {
  awaits,
  type Checkpoint,
  type Evidence,
  isComplete,
  isRefuted,
  isSettled,
  withReport,
} from './checkpoint.ts';
import { type Divergence, divergenceOf } from './divergence.ts';
import { ResultCheck, type SavedResults } from './result-check.ts';
import { type SavedStates, StateCheck, type StateCheckOptions } from './state-check.ts';
import { hasSameValues } from './state-report.ts';

const page = 'docs/library/checks.md';

const advice =
  "This node's state is wrong: its machine has changed the effect of old commands, is not deterministic, or loses state " +
  'in snapshots. Its data is intact. A new program needs a higher machineVersion, and must apply older commands as ' +
  `before. See ${page}`;

export interface MachineChecksOptions extends StateCheckOptions {
  readonly id: string;
  readonly onDiverged: (divergence: Divergence) => void;
  /** Called when the node may serve requests again. */
  readonly onResolved: () => void;
}

/** The part of a snapshot that lets the checks continue after a restore. */
export interface SavedChecks {
  readonly results?: SavedResults;
  readonly states?: SavedStates;
}

interface Check<Report> {
  readonly evidence: Evidence<Report>;
  checkpoint: Checkpoint<Report> | null;
}

export class MachineChecks {
  readonly results: ResultCheck;
  readonly states: StateCheck;
  /** Why this node must stop; null while its state is not known to be wrong. */
  wrongState: string | null = null;
  /** Whether the replay has reached the last state that the stored log records; null if it records none. */
  matchesLog: boolean | null = null;
  readonly #options: MachineChecksOptions;
  /** The checks whose open checkpoint refutes this node's report. */
  readonly #refuted = new Set<object>();
  /** Summarizes the divergence that was last passed to `onDiverged`, to suppress repeats. */
  #reported = '';
  readonly #openedAtMs: { results: number; states: number };
  /** The stored checkpoints at which a replay hashes the state. It skips the others, to save time. */
  readonly #verifiedIndices = new Set<number>();

  constructor(options: MachineChecksOptions) {
    const nowMs = options.clock.now();
    this.#options = options;
    this.results = new ResultCheck(options.formats.result);
    this.states = new StateCheck(options);
    this.#openedAtMs = { results: nowMs, states: nowMs };
    // This incarnation rebuilds the state.
    options.warnings.clear('RAFTWRIGHT_STATE_WRONG');
  }

  /** Why the node must not serve requests; null if it may. */
  get objection(): string | null {
    if (this.wrongState !== null || this.#refuted.size === 0) return this.wrongState;
    return `this node's command results or state differ from those in the log, so it serves no requests. See ${page}`;
  }

  /** Selects the last stored checkpoint of the states that has a report, and the last that has those of all voters. */
  recordStoredEntries(entries: readonly Entry<LoggedCommand>[]): void {
    let reportCount = 0;
    for (const entry of entries.toReversed()) {
      const internal = entry.kind === 'command' ? internalCommandIn(entry.command) : null;
      if (internal?.kind === 'state') reportCount++;
      if (internal?.kind !== 'compare' || reportCount === 0) continue;
      const isLastComplete = reportCount >= internal.voters.length;
      if (isLastComplete || this.#verifiedIndices.size === 0)
        this.#verifiedIndices.add(entry.index);
      if (isLastComplete) return;
      reportCount = 0;
    }
  }

  recordResult(result: Text, index: number): void {
    this.states.resultProperties += this.results.record(result, index);
    this.states.mayHaveChanged = true;
  }

  save(): SavedChecks {
    return { results: this.results.save(), states: this.states.save() };
  }

  /** A snapshot includes the reports of the node that took it, so a wrong state cannot escape through a restore. */
  restore(saved: SavedChecks, snapshotBytes: number): void {
    this.results.restore(saved.results);
    this.states.restore(saved.states, snapshotBytes);
    this.#evaluate(this.results, 'open', true);
    this.#evaluate(this.states, 'open', true);
  }

  /** @param isReplayed whether the command was in this node's log at startup */
  apply(command: InternalCommand, index: number, isReplayed: boolean): void {
    const { results, states } = this;
    const nowMs = this.#options.clock.now();
    switch (command.kind) {
      case 'compareResults':
        this.#evaluate(results, 'closed', isReplayed);
        this.#openedAtMs.results = nowMs;
        return results.open(index, command.voters);
      case 'compare': {
        this.#evaluate(states, 'closed', isReplayed);
        this.#openedAtMs.states = nowMs;
        const isHashed = isReplayed ? this.#verifiedIndices.has(index) : states.hasTimeToHash;
        return states.open(index, command.voters, isHashed);
      }
      case 'results':
        return this.#addReport(results, command, command.digest, isReplayed);
      case 'state': {
        const { kind: _, node: __, index: ___, ...report } = command;
        const own = states.checkpoint?.own;
        if (isReplayed && own) this.matchesLog ||= hasSameValues(own, report);
        this.#addReport(states, command, report, isReplayed);
        states.onReported();
        return this.#clearIfAgreed();
      }
    }
  }

  /** The report that this node must submit, or null. */
  get missingReport(): InternalCommand | null {
    const { id: node } = this.#options;
    const [results, states] = [this.results.checkpoint, this.states.checkpoint];
    if (results && awaits(results, node))
      return { kind: 'results', node, index: results.index, digest: results.own };
    if (!states?.own || !awaits(states, node)) return null;
    return { kind: 'state', node, index: states.index, ...states.own };
  }

  /** The kind of checkpoint that a leader should open now, or null. */
  get dueCheckpoint(): 'compareResults' | 'compare' | null {
    const nowMs = this.#options.clock.now();
    if (this.results.isDueAfter(nowMs - this.#openedAtMs.results)) return 'compareResults';
    return this.states.isDueAfter(nowMs - this.#openedAtMs.states) ? 'compare' : null;
  }

  /** @throws Error if the state is wrong, which stops the node */
  stopIfWrong(): void {
    if (this.wrongState !== null) throw plainError(this.wrongState);
  }

  /** @throws Error if the last restore has left data behind */
  verifyRestore(): void {
    this.#options.restoreCheck.verify();
  }

  #addReport<Report>(
    check: Check<Report>,
    { node, index }: { readonly node: string; readonly index: number },
    report: Report | null,
    isReplayed: boolean,
  ): void {
    const { checkpoint } = check;
    if (checkpoint?.index !== index || !checkpoint.voters.includes(node)) return;
    check.checkpoint = withReport(checkpoint, node, report);
    this.#evaluate(check, 'open', isReplayed);
  }

  #evaluate<Report>(check: Check<Report>, phase: 'open' | 'closed', isReplayed: boolean): void {
    const { id, warnings, onResolved } = this.#options;
    const { checkpoint, evidence } = check;
    const isWrong = checkpoint !== null && isRefuted(checkpoint, evidence, checkpoint.own);
    if (isWrong) this.#refuted.add(check);
    else if (this.#refuted.delete(check)) onResolved();
    if (checkpoint === null || (phase === 'open' && !isSettled(checkpoint, evidence))) return;
    // Stop only once this node's report is in the log, so that its peers learn of the divergence.
    if (isWrong && phase === 'open' && awaits(checkpoint, id)) return;
    const divergence = divergenceOf(checkpoint, evidence, id);
    if (isWrong && this.wrongState === null) {
      this.wrongState = `${divergence?.message}. ${advice}`;
      warnings.raise('RAFTWRIGHT_STATE_WRONG', this.wrongState);
    }
    if (divergence !== null && (!isReplayed || divergence.nodes.includes(id)))
      this.#report(divergence);
  }

  /** Ends the warning once all voters have reported, and their states do not differ. */
  #clearIfAgreed(): void {
    const { id, warnings } = this.#options;
    const { checkpoint, evidence } = this.states;
    if (!checkpoint || !isComplete(checkpoint) || divergenceOf(checkpoint, evidence, id)) return;
    this.#reported = '';
    warnings.clear('RAFTWRIGHT_STATES_DIFFER');
  }

  #report(divergence: Divergence): void {
    const { warnings, onDiverged } = this.#options;
    const summary = `${divergence.isConclusive} ${divergence.nodes}`;
    if (this.wrongState === null)
      warnings.raise('RAFTWRIGHT_STATES_DIFFER', `${divergence.message}. See ${page}`);
    if (summary !== this.#reported) onDiverged(divergence);
    this.#reported = summary;
  }
}

/**
 * Evaluates the comparisons of the nodes' snapshots in the log.
 *
 * Correct nodes may have different snapshots, so a difference usually causes only a warning. But `machineVersion`
 * promises that all nodes with that version run the same code. If the values in a node's state then differ from those of
 * a majority, it stops: see fingerprint.ts and `differsFromMajority`.
 */

import type { Entry } from '../../raft/index.ts';
import type { InternalCommand, StateHash } from '../machine/internal-commands.ts';
import { internalCommandIn, type LoggedCommand } from '../machine/logged-command.ts';
import type { Comparison } from '../machine/machine-registry.ts';
import type { Text } from '../machine/text.ts';
import { differsFromMajority, divergenceOf } from './divergence.ts';
import { StateHasher, type StateHasherOptions } from './state-hasher.ts';
import { StoredResults } from './stored-results.ts';
import type { Verdict } from './verdict.ts';

export interface StateCheckOptions extends StateHasherOptions {
  readonly id: string;
  /** If false, a divergence is only reported, and does not stop the node. */
  readonly compareStates: boolean;
  readonly verdict: Verdict;
}

export class StateCheck {
  readonly hasher: StateHasher;
  readonly #options: StateCheckOptions;
  readonly #storedResults = new StoredResults();
  /** The hash of this node's state at the latest comparison; null if it is unknown. */
  localHash: StateHash | null = null;
  /** Whether this node has reached a state that the log records. */
  hasMatchedLog = false;
  /** Whether `localHash` was computed after the last restore. */
  #isHashCurrent = false;
  #needsComparison = false;
  /** Whether the current state comparison follows one in which the nodes' hashes differed. */
  #isFollowUp = false;
  /** The indices of the last entry, and of the last comparison with a report, in the log at startup. */
  #stored = { lastIndex: 0, comparisonIndex: 0 };

  constructor(options: StateCheckOptions) {
    this.#options = options;
    this.hasher = new StateHasher(options);
  }

  /** Whether the leader should start a comparison, given that the last one was `ms` ago. */
  isDueAfter(ms: number): boolean {
    const { isWithinTimeBudget, intervalMs } = this.hasher;
    return (
      this.#options.compareStates && this.#needsComparison && isWithinTimeBudget && ms >= intervalMs
    );
  }

  /** The report that this node must submit, or null. */
  missingReport({ index, voters, states }: Comparison): InternalCommand | null {
    const { id } = this.#options;
    if (this.localHash === null || !voters.includes(id) || states.has(id)) return null;
    return { kind: 'state', node: id, index, ...this.localHash, results: null };
  }

  recordStoredEntries(entries: readonly Entry<LoggedCommand>[]): void {
    const reportIn = (entry: Entry<LoggedCommand> | undefined) => {
      const internal = entry?.kind === 'command' ? internalCommandIn(entry.command) : null;
      return internal?.kind === 'state' ? internal : null;
    };
    this.#stored = {
      lastIndex: entries.at(-1)?.index ?? 0,
      comparisonIndex: reportIn(entries.findLast(reportIn))?.index ?? 0,
    };
  }

  /** Whether the entry at this index was in the log at startup. */
  isReplayed(index: number): boolean {
    return index <= this.#stored.lastIndex;
  }

  recordResult(result: Text, index: number): void {
    this.#needsComparison = true;
    if (index < this.#stored.comparisonIndex) this.#storedResults.record(result);
  }

  /** Requests a comparison because some node has restarted and rebuilt its state. */
  onNodeRestart(): void {
    this.#needsComparison = true;
  }

  /** @param hash the `localHash` of the node that took the snapshot */
  onRestored(bytes: number, hash: StateHash | null): void {
    this.localHash = hash?.version === this.#options.version ? hash : null;
    this.#needsComparison = true;
    this.#storedResults.onRestored();
    this.hasher.recordSize(bytes);
    this.markRestored();
  }

  /** Records that the state has been through a snapshot, which may have changed its representation. */
  markRestored(): void {
    this.hasher.isRestored = true;
    this.#isHashCurrent = false;
  }

  /** Handles the start of a state comparison at this log index, by hashing the local state if time allows. */
  begin(index: number, previous: Comparison | null): void {
    const { compareStates, formats } = this.#options;
    // A replay skips most comparisons to save time, but not the last one, which shows what the previous run computed.
    const isLastStored = index === this.#stored.comparisonIndex;
    const isDue = this.hasher.isWithinTimeBudget && (compareStates || !this.isReplayed(index));
    this.#storedResults.onComparison();
    this.#needsComparison = false;
    this.#isFollowUp = previous !== null && hasDifferentHashes(previous);
    const hash = isDue || isLastStored ? this.hasher.hash(this.#isFollowUp) : null;
    const results = isLastStored ? this.#storedResults.fingerprint(formats.result) : null;
    this.localHash = hash && { ...hash, results };
    this.#isHashCurrent = hash !== null;
  }

  /**
   * Evaluates the latest comparison.
   *
   * @param index the index of the internal command that may have changed the result
   * @param isOver whether another comparison begins now
   * @throws Error if the node must stop
   */
  evaluate(comparison: Comparison, index: number, isOver: boolean): void {
    const { id, compareStates, verdict } = this.#options;
    const { states, voters } = comparison;
    const [local, reported] = [this.localHash, states.get(id)];
    this.hasMatchedLog ||= [...states.values()].some((other) => isSameState(local, other));
    // A restore does not excuse a difference that this node already had before it.
    const isAsReported = reported !== undefined && isSameState(local, reported);
    const own = local && isAsReported ? { ...local, isRestored: reported.isRestored } : local;
    const divergence = divergenceOf(comparison, own && { node: id, ...own }, isOver);
    // If the hashes differ, request a follow-up comparison, which compares decoded values even for large states.
    if (!this.#isFollowUp && hasDifferentHashes(comparison)) this.#needsComparison = true;
    const isWrong = compareStates && own !== null && differsFromMajority(comparison, own);
    if (divergence !== null) {
      const hasChanged = reported !== undefined && !differsFromMajority(comparison, reported);
      if (isWrong) verdict.setWrong(divergence.message, hasChanged ? 'replay' : 'outvoted');
      if (!this.isReplayed(index) || divergence.nodes.includes(id)) verdict.report(divergence);
    } else if (states.size === voters.length) {
      if (this.#isHashCurrent && !hasDifferentHashes(comparison)) this.hasher.isRestored = false;
      verdict.reportAgreement();
    }
    // Stop only once this node's report is in the log, so that its peers learn of the divergence.
    if (isWrong && (isOver || states.has(id) || !voters.includes(id))) verdict.stopIfWrong();
  }
}

function hasDifferentHashes({ states }: Comparison): boolean {
  return new Set([...states.values()].map(({ hash }) => hash)).size > 1;
}

function isSameState(a: StateHash | null, b: StateHash): boolean {
  return a !== null && (a.hash === b.hash || (a.state !== null && `${a.state}` === `${b.state}`));
}

/**
 * Compares the results of all commands between the nodes, and with those that a node returned before it restarted.
 *
 * The leader divides the log into windows with `compareResults` entries. Each voter then logs the digest of its results
 * in the last window. Every node compares its own digest with the logged ones, also when it replays its log:
 *
 * - If a majority of the voters contradict it, its state is wrong, and it stops.
 * - If some contradict it, it serves no requests until a majority agrees with it. A leader keeps the window open.
 *
 * Snapshots include the digests of the node that took them, so a wrong state cannot escape through a restore.
 */

import type { TextFormat } from '../formats.ts';
import type { InternalCommand } from '../machine/internal-commands.ts';
import { encodingErrorOf, type Text } from '../machine/text.ts';
import type { Divergence } from './divergence.ts';
import { hashOfSequence } from './fingerprint.ts';
import { contradict, type ResultDigest, ResultHasher } from './result-digest.ts';
import { checksPage, type Remedy, type Verdict } from './verdict.ts';

type Report = readonly [node: string, digest: ResultDigest | null];

/** The latest window that has ended. A null digest stands for results that a node does not know. */
interface Window {
  /** The index of the `compareResults` entry that ended it. */
  readonly index: number;
  readonly voters: readonly string[];
  readonly reports: readonly Report[];
  readonly own: ResultDigest | null;
}

/** The state of a `ResultCheck`, as stored in snapshots. */
export interface SavedResults {
  readonly window: Window | null;
  /** The digest of the results since then. */
  readonly since: ResultDigest | null;
}

export interface ResultCheckOptions {
  readonly id: string;
  readonly format: TextFormat<unknown>;
  readonly verdict: Verdict;
}

export class ResultCheck {
  readonly #options: ResultCheckOptions;
  #window: Window | null = null;
  #hasher = new ResultHasher();
  #hasNewResults = false;

  constructor(options: ResultCheckOptions) {
    this.#options = options;
  }

  save(): SavedResults {
    return { window: this.#window, since: this.#hasher.digest };
  }

  /** @param saved undefined if the snapshot has no digests */
  restore({ window, since }: SavedResults = { window: null, since: null }): void {
    this.#window = window;
    this.#hasher = new ResultHasher(since);
    this.#hasNewResults = since?.length !== 0;
    this.#evaluate(false);
  }

  /** Records the result of a command that has taken effect. */
  record(result: Text, index: number): void {
    this.#hasNewResults = true;
    try {
      if (encodingErrorOf(result) === null)
        return this.#hasher.add(this.#options.format.decode(result), index);
    } catch {
      // The client has received the same error.
    }
    // No client has seen this result, so a fixed program may return any.
    this.#hasher = new ResultHasher(null);
  }

  /** Whether a leader with these voters should end the current window. */
  isDue(voters: readonly string[]): boolean {
    const awaited = voters.filter((voter) => this.#awaits(voter));
    const isDecided = this.#options.verdict.objection === null;
    return this.#hasNewResults && isDecided && 2 * awaited.length < voters.length;
  }

  #awaits(voter: string): boolean {
    return this.#window?.voters.includes(voter) === true && this.#reportOf(voter) === undefined;
  }

  #reportOf(voter: string): ResultDigest | null | undefined {
    return this.#window?.reports.find(([node]) => node === voter)?.[1];
  }

  /** Whether this node has reported other results than it has now, because it was restarted with another program. */
  get #hasChanged(): boolean {
    const [reported, own] = [this.#reportOf(this.#options.id), this.#window?.own];
    return Boolean(reported && own && contradict(reported, own));
  }

  /** The report that this node must submit, or null. */
  get missingReport(): InternalCommand | null {
    const { id } = this.#options;
    if (this.#window === null || !(this.#awaits(id) || this.#hasChanged)) return null;
    return { kind: 'results', node: id, index: this.#window.index, digest: this.#window.own };
  }

  /** @throws Error if the node must stop */
  endWindow(index: number, voters: readonly string[]): void {
    this.#evaluate(true);
    this.#window = { index, voters, reports: [], own: this.#hasher.digest };
    this.#hasher = new ResultHasher();
    this.#hasNewResults = false;
  }

  /**
   * @param isReplayed whether the report was in this node's log at startup
   * @throws Error if the node must stop
   */
  addReport(
    { node, index, digest }: Extract<InternalCommand, { kind: 'results' }>,
    isReplayed: boolean,
  ): void {
    const window = this.#window;
    if (window?.index !== index || !window.voters.includes(node)) return;
    const others = window.reports.filter(([other]) => other !== node);
    this.#window = { ...window, reports: [...others, [node, digest]] };
    this.#evaluate(false, isReplayed ? [] : outvotedIn(this.#window));
  }

  /**
   * @param isOver whether no more reports will follow
   * @param outvoted the other nodes to report as diverged
   */
  #evaluate(isOver: boolean, outvoted: readonly string[] = []): void {
    const { id, verdict } = this.#options;
    const window = this.#window;
    if (window === null) return verdict.setDispute(null);
    const opponents = opponentsOf(window, window.own);
    const supporters = new Set([id, ...supportersOf(window, window.own)]);
    const isDisputed = opponents.length > 0 && !isMajority(window, [...supporters]);
    const isWrong = isMajority(window, opponents) || (isDisputed && isOver);
    const nodes = [...new Set([...outvoted, ...(isWrong ? [id] : [])])].sort();
    if (nodes.length > 0) {
      const divergence = divergenceIn(window, nodes, id);
      if (isWrong) verdict.setWrong(divergence.message, this.#remedyFor(divergence));
      verdict.report(divergence);
    }
    verdict.setDispute(isDisputed ? describeDispute(window, opponents) : null);
    // Stop only once this node's report is in the log, because the others may need it to decide.
    if (isWrong && (isOver || !this.#awaits(id))) verdict.stopIfWrong();
  }

  #remedyFor({ majority }: Divergence): Remedy {
    if (this.#hasChanged) return 'replay';
    return majority === null ? 'noMajority' : 'outvoted';
  }
}

function opponentsOf({ reports }: Window, digest: ResultDigest | null): string[] {
  return reports
    .filter(([, other]) => digest && other && contradict(digest, other))
    .map(([node]) => node);
}

function supportersOf({ reports }: Window, digest: ResultDigest | null): string[] {
  return reports
    .filter(([, other]) => digest && other && !contradict(digest, other))
    .map(([node]) => node);
}

function isMajority({ voters }: Window, nodes: readonly string[]): boolean {
  return 2 * nodes.filter((node) => voters.includes(node)).length > voters.length;
}

function outvotedIn(window: Window): string[] {
  return window.reports
    .filter(([, digest]) => isMajority(window, opponentsOf(window, digest)))
    .map(([node]) => node);
}

function divergenceIn(window: Window, nodes: readonly string[], id: string): Divergence {
  const { index, reports, own } = window;
  const hashOf = (digest: ResultDigest | null): string =>
    (hashOfSequence(String(digest)) >>> 0).toString(16);
  const majority = reports.find(([, digest]) => isMajority(window, supportersOf(window, digest)));
  const known = [...reports, [id, own] as const].filter(([, digest]) => digest !== null);
  return {
    index,
    nodes,
    isConclusive: true,
    majority: majority === undefined ? null : hashOf(majority[1]),
    hashes: Object.fromEntries(known.map(([node, digest]) => [node, hashOf(digest)])),
    message:
      `the machines have diverged before index ${index} of the log: the command results of ` +
      `${nodes.join(', ')} differ from those that the other voters, or an earlier run, have recorded`,
  };
}

function describeDispute({ index }: Window, opponents: readonly string[]): string {
  return (
    `this node's command results before index ${index} of the log differ from those of ${opponents.join(', ')}, so ` +
    `it serves no requests until a majority of the voters agrees with it. See ${checksPage}`
  );
}

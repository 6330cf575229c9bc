/**
 * Applies the course's message checks to a run of any node program, and infers the nodes' states.
 *
 * Unlike the course's grader, this monitor cannot be sure what the program's messages mean, that it starts empty, and
 * that it has a disk. It skips or ends the checks that depend on a doubtful assumption, so that it never blames a
 * correct Raft.
 */

import type { ShownState } from '../../../observe/pages/cluster/history.ts';
import { InferredNode, type Overwrite } from './inferred-node.ts';
import { Journal, type RecordedMessage, type ViolationWithEvidence } from './journal.ts';
import { LogTree } from './log-tree.ts';
import { MessageFormat } from './message-format.ts';
import { type CheckName, SafetyChecker } from './safety-checker.ts';
import { type Message, type Rule, RuleViolation, type TraceEvent } from './violation.ts';

export interface Violation {
  readonly atMs: number;
  readonly violation: RuleViolation;
  /** The events that prove the violation, most important first. */
  readonly evidence: readonly TraceEvent[];
}

/**
 * The number of recent messages kept as possible evidence for a violation, in addition to those that the checks retain.
 */
const journalLength = 2000;

/**
 * The rule that committed entries are never overwritten. The course's grader checks the underlying rules instead, in
 * stages 4 to 8.
 */
const keepCommitted: Rule = {
  name: 'state-machine-safety',
  text: 'A node never overwrites a committed entry.',
  harm: 'Nodes apply different commands at the same index.',
  paper: '§5.4.3',
  guide: 'guide/04-commitment.md#the-rule',
  hints: [],
};

/** The main check of each rule. */
const checksByRule: { readonly [rule: string]: CheckName } = {
  'election-safety': 'two leaders',
  'no-second-vote': 'vote',
  'log-matching': 'append only',
  'committed-on-a-majority': 'quorum of copies',
  'leader-completeness': 'other entry',
  'state-machine-safety': 'overwrite',
  'term-never-falls': 'term',
  'take-snapshot': 'snapshot',
};

/** Which rules a run has put to the test. Those that its format rules out are in neither list. */
export interface Coverage {
  readonly tested: readonly string[];
  readonly untested: readonly { readonly rule: string; readonly reason: string }[];
}

export class WireMonitor {
  readonly nodes: ReadonlyMap<string, InferredNode>;
  readonly format: MessageFormat;
  /** When and why the checks ended. Null while they run. */
  end: { readonly atMs: number; readonly reason: string } | null = null;
  readonly #violations = new Map<CheckName, Violation>();
  readonly #journal = new Journal();
  readonly #safetyChecker: SafetyChecker;
  #nowMs = 0;

  constructor(names: readonly string[]) {
    const tree = new LogTree();
    this.nodes = new Map(names.map((name) => [name, new InferredNode(tree)]));
    this.format = new MessageFormat(names, (reason) => this.#endChecks(reason));
    this.#safetyChecker = new SafetyChecker(names.length, this.#journal, (violation, check) =>
      this.#report(check, violation),
    );
  }

  /**
   * Checks a message that one node sends to another. Returns a record to pass to `arrived` on delivery, or null if the
   * message is ignored.
   */
  sent(atMs: number, original: Message): RecordedMessage | null {
    const message = this.format.read(original);
    return message && this.sentAs(atMs, message, original.body);
  }

  /** Like `sent`, for a message that the caller has translated to the course's format. */
  sentAs(
    atMs: number,
    message: Message,
    original: Message['body'] = message.body,
  ): RecordedMessage {
    this.#nowMs = atMs;
    this.#journal.trim(journalLength);
    const recorded = this.#journal.recordMessage(atMs, message);
    recorded.original = original;
    const overwrite = this.nodes.get(message.src)?.sent(recorded) ?? null;
    if (this.end === null) this.#safetyChecker.sent(recorded);
    if (overwrite !== null) this.#reportOverwrite(message.src, overwrite);
    return recorded;
  }

  arrived(atMs: number, recorded: RecordedMessage): void {
    recorded.arrivesMs = atMs;
    if (this.format.raftTypes.size > 0) this.format.arrived(recorded.message);
    this.nodes.get(recorded.message.dest)?.arrived(recorded);
    if (this.end === null) this.#safetyChecker.arrived(recorded);
  }

  crashed(atMs: number, node: string): void {
    this.nodes.get(node)?.crashed(atMs);
    this.#safetyChecker.crashed(node);
  }

  /**
   * The first violation of each check, in order. A later message that makes the format ambiguous withdraws the
   * violations that depend on it.
   */
  get violations(): Violation[] {
    const all = [...this.#violations].flatMap(([check, it]) =>
      this.format.allows(check) ? it : [],
    );
    // One message can fail several checks of the same rule. Report the rule only once.
    return all.filter(
      ({ atMs, violation }, position) =>
        all[position - 1]?.atMs !== atMs || all[position - 1]?.violation.rule !== violation.rule,
    );
  }

  get coverage(): Coverage {
    const all = Object.entries(checksByRule)
      .filter(([, check]) => this.format.allows(check))
      .map(([rule, check]) => ({ rule, reason: this.#whyIdle(check) }));
    const hasCommands = this.format.allows('command') && this.#whyIdle('command') === null;
    const nameOf = (rule: string): string =>
      rule === 'log-matching' && !hasCommands ? `${rule} (only terms)` : rule;
    return {
      tested: all.flatMap(({ rule, reason }) => (reason === null ? nameOf(rule) : [])),
      untested: all.flatMap(({ rule, reason }) => (reason === null ? [] : { rule, reason })),
    };
  }

  /** What the checker has not seen may have been in a message that it cannot read. */
  #whyIdle(check: CheckName): string | null {
    const reason = this.#safetyChecker.whyIdle(check);
    const { otherTypes } = this.format;
    if (reason === null || otherTypes.size === 0 || reason === 'no restart') return reason;
    return `${reason}, unless in the unknown messages ${[...otherTypes].join(', ')}`;
  }

  /** The inferred states of each node, without the parts that the messages leave ambiguous. */
  get states(): ReadonlyMap<string, readonly ShownState[]> {
    const shown = (states: readonly ShownState[]): readonly ShownState[] => {
      if (this.format.isAmbiguous('logs')) return states.map(withoutLog);
      if (this.format.isAmbiguous('commits'))
        return states.map((it) => ({ ...it, commitIndex: 0 }));
      return states;
    };
    return new Map([...this.nodes].map(([name, { states }]) => [name, shown(states)]));
  }

  /** The nodes that lacked entries after a restart which they had before it. */
  get nodesWithLostState(): string[] {
    return [...this.nodes].filter(([, node]) => node.restarts.hasLostLog).map(([name]) => name);
  }

  /** A node that may have lost its state, if any. All nodes run one program, so one kept log shows that it has a disk. */
  get #nodeWithoutDisk(): string | undefined {
    const all = [...this.nodes];
    const hasDisk = all.some(([, { restarts }]) => restarts.hasKeptLog);
    const restarted = hasDisk ? undefined : all.find(([, { restarts }]) => restarts.hasRestarted);
    return this.nodesWithLostState[0] ?? restarted?.[0];
  }

  #reportOverwrite(node: string, { index, evidence }: Overwrite): void {
    const expected = `that ${node} keeps its committed entry at index ${index}`;
    const actual = 'it accepted a request that overwrites this entry';
    const violation = new RuleViolation(keepCommitted, expected, actual);
    this.#report('overwrite', { violation, evidence });
  }

  #report(check: CheckName, found: Pick<ViolationWithEvidence, 'violation' | 'evidence'>): void {
    if (this.#violations.has(check) || !this.format.allows(check)) return;
    const node = this.#nodeWithoutDisk;
    if (node !== undefined) this.#endChecks(`${node} may have lost its state in a restart`);
    const { violation, evidence } = found;
    if (this.end === null) this.#violations.set(check, { atMs: this.#nowMs, violation, evidence });
  }

  #endChecks(reason: string): void {
    this.end ??= { atMs: this.#nowMs, reason };
  }
}

function withoutLog({ atMs, role, term, leader }: ShownState): ShownState {
  return { atMs, role, term, leader, lastIndex: 0, commitIndex: 0, log: [], isLogUnknown: true };
}

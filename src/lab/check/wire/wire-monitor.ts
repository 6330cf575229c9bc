/**
 * Applies the course's message checks to a run of any node program, and infers the nodes' states.
 *
 * Unlike the course's grader, this monitor cannot be sure that the program uses the course's wire format, starts empty,
 * and has a disk. It stops checking as soon as one of these proves false, so that it never blames a correct Raft.
 */

import { InferredNode, type Overwrite } from './inferred-node.ts';
import { Journal, type RecordedMessage, type ViolationWithEvidence } from './journal.ts';
import { LogTree } from './log-tree.ts';
import { SafetyChecker } from './safety-checker.ts';
import { type Message, type Rule, RuleViolation, type TraceEvent } from './violation.ts';
import { WireValidator } from './wire-validator.ts';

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

export class WireMonitor {
  readonly nodes: ReadonlyMap<string, InferredNode>;
  /** The first violation of each check, in order. */
  readonly violations: Violation[] = [];
  /**
   * The wire format that the nodes use: `course` after the first valid `AppendEntries`, or `foreign` if an invalid
   * message comes first.
   */
  format: 'undecided' | 'course' | 'foreign' = 'undecided';
  /** When and why the checks ended. Null while they run. */
  end: { readonly atMs: number; readonly reason: string } | null = null;
  readonly #journal = new Journal();
  readonly #validators = new Map<string, WireValidator>();
  readonly #safetyChecker: SafetyChecker;
  #nowMs = 0;

  constructor(names: readonly string[]) {
    const tree = new LogTree();
    this.nodes = new Map(names.map((name) => [name, new InferredNode(tree)]));
    this.#safetyChecker = new SafetyChecker(names.length, this.#journal, (violation) =>
      this.#report(violation),
    );
    for (const name of names) {
      const check = new WireValidator();
      check.recordInput({
        src: 'c0',
        dest: name,
        body: { type: 'init', node_id: name, node_ids: names },
      });
      this.#validators.set(name, check);
    }
  }

  /**
   * Checks a message that one node sends to another. Returns a record to pass to `arrived` on delivery, or null if the
   * message is invalid.
   */
  sent(atMs: number, message: Message): RecordedMessage | null {
    this.#nowMs = atMs;
    if (this.format === 'foreign' || !this.#isValid(message)) return null;
    if (message.body.type === 'AppendEntries') this.format = 'course';
    if (this.format === 'undecided' && Number(message.body['lastLogIndex']) > 0) {
      this.#endChecks(`${message.src} started with entries in its log`);
    }
    this.#journal.trim(journalLength);
    const recorded = this.#journal.recordMessage(atMs, message);
    const overwrite = this.nodes.get(message.src)?.sent(recorded) ?? null;
    if (this.end === null) this.#safetyChecker.sent(recorded);
    if (overwrite !== null) this.#reportOverwrite(message.src, overwrite);
    return recorded;
  }

  arrived(atMs: number, recorded: RecordedMessage): void {
    const { dest } = recorded.message;
    recorded.arrivesMs = atMs;
    this.#validators.get(dest)?.recordInput(recorded.message);
    this.nodes.get(dest)?.arrived(recorded);
    if (this.end === null) this.#safetyChecker.arrived(recorded);
  }

  crashed(atMs: number, node: string): void {
    this.nodes.get(node)?.crashed(atMs);
    this.#safetyChecker.crashed(node);
  }

  /** The nodes that restarted, and have not shown that their state survived. */
  get nodesWithLostState(): string[] {
    return [...this.nodes].filter(([, node]) => node.mayHaveLostState).map(([name]) => name);
  }

  #isValid(message: Message): boolean {
    try {
      this.#validators.get(message.src)?.read(JSON.stringify(message));
      return true;
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      if (this.format === 'undecided') this.format = 'foreign';
      const [got] = error.actual.split(':\n');
      this.#endChecks(
        `${message.src} sent an invalid message (expected ${error.expected}; got ${got})`,
      );
      return false;
    }
  }

  #reportOverwrite(node: string, { index, evidence }: Overwrite): void {
    if (this.violations.some(({ violation }) => violation.rule === keepCommitted)) return;
    const expected = `that ${node} keeps its committed entry at index ${index}`;
    const actual = 'it accepted a request that overwrites this entry';
    this.#report({ violation: new RuleViolation(keepCommitted, expected, actual), evidence });
  }

  #report({ violation, evidence }: Pick<ViolationWithEvidence, 'violation' | 'evidence'>): void {
    const [node] = this.nodesWithLostState;
    if (node !== undefined) this.#endChecks(`${node} may have lost its state in a restart`);
    // One message can fail several checks of the same rule. Report the rule only once.
    const last = this.violations.at(-1);
    if (last?.atMs === this.#nowMs && last.violation.rule === violation.rule) return;
    if (this.end === null) this.violations.push({ atMs: this.#nowMs, violation, evidence });
  }

  #endChecks(reason: string): void {
    this.end ??= { atMs: this.#nowMs, reason };
  }
}

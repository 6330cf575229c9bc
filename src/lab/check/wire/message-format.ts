/** Decides which wire format a program uses, and reads its messages in the course's format. */

import { raftTypeOf } from './dialect-names.ts';
import { DialectReader } from './dialect-reader.ts';
import type { CheckName } from './safety-checker.ts';
import type { Subject } from './skipped-checks.ts';
import { type Message, RuleViolation } from './violation.ts';
import { WireValidator } from './wire-validator.ts';

const courseTypes = /^(RequestVote|PreVote|AppendEntries|InstallSnapshot)(Result)?$/;

/** Client requests and their replies, which nodes forward to each other. */
const clientTypes = /^((read|write|cas)(_ok)?|error)$/;

const maxOtherTypes = 8;

/**
 * A program counts as using the course's format while all its Raft messages are valid in it. That is final once the
 * first entry is sent, because only then is it known how the program numbers its log.
 */
export class MessageFormat {
  /** The first few types of message between nodes that are neither Raft's nor forwarded requests. */
  readonly otherTypes: Set<string> = new Set();
  /** The first few types that were read as Raft's messages. */
  readonly raftTypes: Set<string> = new Set();
  /** Whether an `AppendEntries` request was sent, in any known format. */
  hasLeader = false;
  #format: 'undecided' | 'course' | 'dialect' = 'undecided';
  readonly #validators = new Map<string, WireValidator>();
  readonly #dialect: DialectReader;
  readonly #endChecks: (reason: string) => void;

  /** @param endChecks is called if a program in the course's format violates an assumption of all checks */
  constructor(nodes: readonly string[], endChecks: (reason: string) => void) {
    this.#dialect = new DialectReader(nodes);
    this.#endChecks = endChecks;
    for (const node of nodes) {
      const validator = new WireValidator();
      const body = { type: 'init', node_id: node, node_ids: nodes };
      validator.recordInput({ src: 'c0', dest: node, body });
      this.#validators.set(node, validator);
    }
  }

  get isDialect(): boolean {
    return this.#format === 'dialect';
  }

  /** The amount added to the program's log indexes. */
  get indexShift(): number {
    return this.#dialect.log.shift;
  }

  /** One sentence for each group of checks that is skipped, with the reason. */
  get skippedChecks(): readonly string[] {
    return this.isDialect ? this.#dialect.skipped.sentences : [];
  }

  isAmbiguous(subject: Subject): boolean {
    return this.isDialect && this.#dialect.skipped.has(subject);
  }

  /** Whether a check applies. A dialect's responses may echo the request's term, and its snapshots are not read. */
  allows(check: CheckName): boolean {
    if (!this.isDialect) return true;
    return check !== 'term' && check !== 'snapshot' && !this.#dialect.skipped.covers(check);
  }

  /** Returns a message between two nodes in the course's format, or null if it says nothing about their state. */
  read(message: Message): Message | null {
    const name = String(message.body.type);
    const type = raftTypeOf(name);
    if (type === null && (this.isDialect || !courseTypes.test(name))) {
      if (!clientTypes.test(name)) remember(this.otherTypes, name);
      return null;
    }
    remember(this.raftTypes, name);
    this.hasLeader ||= type === 'AppendEntries';
    const problem = this.isDialect ? null : this.#courseProblem(message);
    if (this.#format === 'course') {
      if (problem !== null) this.#endChecks(`${message.src} sent an invalid message (${problem})`);
      return problem === null ? message : null;
    }
    const body = type && this.#dialect.read(type, message);
    if (this.#format === 'undecided') this.#decide(message, problem === null);
    if (!this.isDialect) return message;
    return body && { ...message, body };
  }

  arrived(message: Message): void {
    if (!this.isDialect) this.#validators.get(message.dest)?.recordInput(message);
  }

  #decide({ src, body }: Message, isValid: boolean): void {
    const { emptyIndex } = this.#dialect.log;
    const isFirstLog = !this.hasLeader && Number(body['lastLogIndex']) > 0;
    const hasDummy = isFirstLog && body['lastLogTerm'] === 0;
    if (!isValid || hasDummy || (emptyIndex ?? 0) !== 0) this.#format = 'dialect';
    else if (isFirstLog || emptyIndex === 0) this.#format = 'course';
    if (isFirstLog && !this.isDialect) this.#endChecks(`${src} started with entries in its log`);
  }

  /** Says why a message is invalid in the course's format. Returns null if it is valid. */
  #courseProblem(message: Message): string | null {
    try {
      this.#validators.get(message.src)?.read(JSON.stringify(message));
      return null;
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      const [got] = error.actual.split(':\n');
      return `expected ${error.expected}; got ${got}`;
    }
  }
}

function remember(types: Set<string>, type: string): void {
  if (types.size < maxOtherTypes) types.add(type);
}

/**
 * Checks the safety properties of Figure 3 on the messages between nodes. A violation appears here long before a client
 * notices it. Each check holds for every correct Raft, regardless of its internal design.
 *
 * `ClusterInvariants` reads the memory and the disks of this project's core. This checker is for other people's programs.
 */

import { type Journal, type RecordedMessage, ViolationWithEvidence } from './journal.ts';
import type { LogPosition } from './message-accessors.ts';
import {
  type AppendEntries,
  formatCommand,
  isOfType,
  requestOf,
  termOf,
} from './message-accessors.ts';
import { rules, snapshotRule } from './rules.ts';
import { type Rule, RuleViolation, type TraceEvent } from './violation.ts';
import { excerpt } from './wire-line.ts';

/** The term of one entry in a leader's log, and the first message that revealed it. */
interface Slot {
  readonly term: number;
  readonly recorded: RecordedMessage;
}

/** One node's leadership of one term, as inferred from its requests. */
interface Leadership {
  readonly node: string;
  readonly term: number;
  readonly first: RecordedMessage;
  readonly log: Map<number, Slot>;
  /** The part of `log` that this leader has not declared committed yet. */
  readonly uncommitted: Map<number, Slot>;
}

interface Entry extends LogPosition {
  readonly command: string;
  readonly recorded: RecordedMessage;
  /** The nodes that have sent or received this entry, each with the first message that shows it. */
  readonly holders: Map<string, RecordedMessage>;
}

interface Commitment {
  readonly slot: Slot;
  readonly by: Leadership;
  readonly recorded: RecordedMessage;
}

/** The individual checks. Several can belong to one rule. `overwrite` is checked on the inferred logs. */
export type CheckName =
  | 'term'
  | 'vote'
  | 'two leaders'
  | 'quorum of votes'
  | 'append only'
  | 'command'
  | 'quorum of copies'
  | 'missing entry'
  | 'other entry'
  | 'snapshot'
  | 'overwrite';

type OnViolation = (violation: ViolationWithEvidence, check: CheckName) => void;

export class SafetyChecker {
  readonly #nodeCount: number;
  readonly #journal: Journal;
  readonly #onViolation: OnViolation;
  readonly #reportedChecks = new Set<CheckName>();
  /** The leaders of each term. A term has more than one only after a violation. */
  readonly #leaderships = new Map<number, Leadership[]>();
  /** Each node's first vote in each term: a granted vote, or its own RequestVote. */
  readonly #votes = new Map<string, RecordedMessage>();
  /** The votes that each candidate has received in each term, keyed by voter. */
  readonly #voters = new Map<string, Map<string, RecordedMessage>>();
  /** Each node's highest-term response that granted a vote or accepted entries. */
  readonly #acknowledgements = new Map<string, RecordedMessage>();
  /** For each node, the highest-term vote or append acknowledgement that it sent before its last crash. */
  readonly #acknowledgementsBeforeCrash = new Map<string, RecordedMessage>();
  /** All entries seen so far, keyed by index and term. */
  readonly #entries = new Map<string, Entry>();
  readonly #committed = new Map<number, Commitment>();
  /** How many comparisons each check has made. */
  readonly #comparisons = new Map<CheckName, number>();

  /** @param onViolation is called for the first violation of each check. It may throw to end the run */
  constructor(nodeCount: number, journal: Journal, onViolation: OnViolation) {
    this.#onViolation = onViolation;
    this.#nodeCount = nodeCount;
    this.#journal = journal;
  }

  /** The leaders so far, in the order of their terms. */
  get leaders(): readonly string[] {
    return [...this.#leaderships.values()]
      .flat()
      .sort((a, b) => a.term - b.term)
      .map(({ node }) => node);
  }

  /** Says why a check has compared nothing so far. Returns null if it has compared something. */
  whyIdle(check: CheckName): string | null {
    // These three checks hold a later leader to the committed entries.
    const laterLeader: readonly CheckName[] = ['missing entry', 'other entry', 'overwrite'];
    const related = laterLeader.includes(check) ? laterLeader : [check];
    if (related.some((it) => this.#comparisons.has(it))) return null;
    const terms = [...this.#leaderships.keys()];
    const firstCommit = this.#committed.values().next().value;
    switch (check) {
      case 'term':
        return this.#acknowledgementsBeforeCrash.size > 0
          ? 'no message after a restart'
          : 'no restart';
      case 'vote':
        return 'no vote was granted';
      case 'quorum of votes':
      case 'two leaders':
        return 'no leader';
      case 'append only':
      case 'command':
        return this.#entries.size > 0 ? 'no entry was sent twice' : 'no entry was sent';
      case 'quorum of copies':
        return 'no commit was announced';
      case 'missing entry':
      case 'other entry':
      case 'overwrite':
        if (!firstCommit) return 'no commit was announced';
        return terms.some((term) => term > firstCommit.by.term)
          ? 'no later leader referred to a committed entry'
          : 'no change of leader';
      case 'snapshot':
        return 'no snapshot was sent';
    }
  }

  #count(check: CheckName): void {
    this.#comparisons.set(check, (this.#comparisons.get(check) ?? 0) + 1);
  }

  /** The first entry with this command that a leader has sent. */
  entryOf(command: unknown): (LogPosition & { readonly recorded: RecordedMessage }) | undefined {
    const text = formatCommand(command);
    return [...this.#entries.values()].find((it) => it.command === text);
  }

  sent(recorded: RecordedMessage): void {
    const { src, dest, body } = recorded.message;
    if (!/^(RequestVote|PreVote|AppendEntries|InstallSnapshot)/.test(body.type)) return;
    this.#checkTerm(recorded);
    if (body.type === 'RequestVote') this.#checkVote(recorded, src);
    if (body.type === 'RequestVoteResult' && body['voteGranted']) this.#checkVote(recorded, dest);
    if (body.type === 'AppendEntries') this.#checkEntries(recorded);
    if (body.type === 'InstallSnapshot') this.#checkSnapshot(recorded);
  }

  arrived(recorded: RecordedMessage): void {
    const { src, dest, body } = recorded.message;
    if (body.type === 'RequestVoteResult' && body['voteGranted']) {
      this.#voters.getOrInsert(`${dest} ${termOf(recorded)}`, new Map()).set(src, recorded);
    }
    if (body.type !== 'AppendEntries') return;
    const { prevLogIndex, entries } = requestOf(recorded);
    for (const [offset, { term }] of entries.entries()) {
      this.#holdersOf(prevLogIndex + 1 + offset, term).getOrInsert(dest, recorded);
    }
  }

  crashed(node: string): void {
    const acknowledgement = this.#acknowledgements.get(node);
    if (acknowledgement !== undefined) this.#acknowledgementsBeforeCrash.set(node, acknowledgement);
    // Figure 2 requires persistence only before responding to an RPC, so a node may forget its own candidacy.
    for (const [key, { message }] of this.#votes) {
      if (message.src === node && message.body.type === 'RequestVote') this.#votes.delete(key);
    }
  }

  /**
   * Reports only the first violation of each check. A buggy node repeats a violation with every heartbeat, and
   * collecting the evidence is expensive.
   */
  #report(check: CheckName, describe: () => ViolationWithEvidence): void {
    if (this.#reportedChecks.has(check)) return;
    this.#reportedChecks.add(check);
    this.#onViolation(describe(), check);
  }

  #checkTerm(recorded: RecordedMessage): void {
    const { src, body } = recorded.message;
    const term = termOf(recorded);
    const before = this.#acknowledgementsBeforeCrash.get(src);
    if (before !== undefined) this.#count('term');
    if (before !== undefined && term < termOf(before)) {
      const expected = `term ${termOf(before)} or higher from ${src}, which had accepted a request of that term`;
      const evidence = [before, recorded, ...this.#journal.lastCrashOf(src)];
      const actual = `after its restart it sent term ${term}`;
      this.#report('term', () => createViolation(rules.term, expected, actual, evidence));
    }
    const latest = this.#acknowledgements.get(src);
    const isVote = body.type === 'RequestVoteResult' && body['voteGranted'] === true;
    const isAcknowledgement =
      isVote || (body.type === 'AppendEntriesResult' && body['success'] === true);
    if (isAcknowledgement && (latest === undefined || term > termOf(latest)))
      this.#acknowledgements.set(src, recorded);
  }

  #checkVote(recorded: RecordedMessage, candidate: string): void {
    const { src } = recorded.message;
    const first = this.#votes.getOrInsert(`${src} ${termOf(recorded)}`, recorded);
    const chosen = first.message.body.type === 'RequestVote' ? src : first.message.dest;
    if (src !== candidate) this.#count('vote');
    if (chosen === candidate) return;
    const expected = `at most one vote from ${src} in term ${termOf(recorded)}`;
    const actual = `it voted for ${chosen}, and then for ${candidate}`;
    this.#report('vote', () => createViolation(rules.vote, expected, actual, [first, recorded]));
  }

  /**
   * Returns the record for the leader and term of a request. On a leader's first request, also checks that it was
   * validly elected.
   */
  #leadershipOf(recorded: RecordedMessage): Leadership {
    const [node, term] = [recorded.message.src, termOf(recorded)];
    const leaders = this.#leaderships.getOrInsert(term, []);
    const known = leaders.find((it) => it.node === node);
    if (known !== undefined) return known;
    const [rival] = leaders;
    this.#count('two leaders');
    if (rival !== undefined) {
      const expected = `at most one leader in term ${term}`;
      const actual = `both ${rival.node} and ${node} acted as its leader`;
      const evidence = [rival.first, recorded, ...this.#votesIn(term)];
      this.#report('two leaders', () => createViolation(rules.leader, expected, actual, evidence));
    }
    const leader = { node, term, first: recorded, log: new Map(), uncommitted: new Map() };
    leaders.push(leader);
    this.#journal.election(recorded.atMs, node, term);
    this.#checkElection(leader);
    return leader;
  }

  /**
   * Checks that an InstallSnapshot request ends at a committed entry. A majority must have received that entry through
   * AppendEntries. Copies in snapshots do not count, because the entry must be committed before a snapshot is taken.
   */
  #checkSnapshot(recorded: RecordedMessage): void {
    const leader = this.#leadershipOf(recorded);
    const index = Number(recorded.message.body['lastIncludedIndex']);
    const slot = { term: Number(recorded.message.body['lastIncludedTerm']), recorded };
    if (index === 0) return;
    this.#count('snapshot');
    const known = this.#committed.get(index)?.slot ?? leader.log.get(index) ?? slot;
    const holders = this.#holdersOf(index, slot.term);
    if (known.term !== slot.term || !this.#isMajority(holders.size)) {
      const expected = `that the snapshot of ${leader.node} ends with the index and term of a committed entry`;
      const reason =
        known.term === slot.term
          ? 'no majority has such an entry'
          : `the entry there has term ${known.term}`;
      const actual = `it ends at index ${index} with term ${slot.term}, but ${reason}`;
      const evidence = [recorded, known.recorded, ...holders.values()];
      return this.#report('snapshot', () =>
        createViolation(snapshotRule, expected, actual, evidence),
      );
    }
    rememberSlot(leader, index, slot);
    this.#checkCommitments(leader, index, recorded);
  }

  #checkEntries(recorded: RecordedMessage): void {
    const { prevLogIndex, prevLogTerm, entries, leaderCommit } = requestOf(recorded);
    const leader = this.#leadershipOf(recorded);
    if (prevLogIndex > 0) this.#checkSlot(leader, prevLogIndex, { term: prevLogTerm, recorded });
    for (const [offset, entry] of entries.entries()) {
      const index = prevLogIndex + 1 + offset;
      this.#checkSlot(leader, index, { term: entry.term, recorded });
      this.#checkCommand(index, entry, recorded);
    }
    this.#checkCommitments(leader, leaderCommit, recorded);
  }

  #checkCommitments(leader: Leadership, lastIndex: number, recorded: RecordedMessage): void {
    for (const [index, slot] of leader.uncommitted) {
      if (index > lastIndex) continue;
      leader.uncommitted.delete(index);
      this.#checkCommitment(index, { slot, by: leader, recorded });
    }
  }

  #checkElection(leader: Leadership): void {
    const { node, term, first: recorded } = leader;
    const votes = this.#voters.get(`${node} ${term}`) ?? new Map<string, RecordedMessage>();
    const voters = new Set([node, ...votes.keys()]);
    const candidacy = this.#votes.get(`${node} ${term}`);
    this.#count('quorum of votes');
    if (!this.#isMajority(voters.size)) {
      const expected = `that ${node} leads term ${term} only with the votes of a majority in this term`;
      const actual = `it sent ${recorded.message.body.type} with only the votes of ${[...voters].join(' and ')}`;
      const results = ['RequestVoteResult', 'PreVoteResult'].flatMap((type) =>
        this.#resultsFor(node, type),
      );
      const evidence = [recorded, candidacy ?? recorded, ...votes.values(), ...results];
      this.#report('quorum of votes', () =>
        createViolation(rules.leader, expected, actual, evidence),
      );
    }
    const lastIndex = Number(candidacy?.message.body['lastLogIndex'] ?? Number.POSITIVE_INFINITY);
    for (const [index, commitment] of this.#committed) {
      if (commitment.by.term > term || lastIndex === Number.POSITIVE_INFINITY) continue;
      this.#count('missing entry');
      if (index <= lastIndex) continue;
      const actual = `its log ended at index ${lastIndex}`;
      const proof = [recorded, candidacy ?? recorded];
      return this.#report('missing entry', () =>
        this.#lostEntryViolation(index, commitment, leader, actual, proof),
      );
    }
  }

  #checkSlot(leader: Leadership, index: number, slot: Slot): void {
    const known = rememberSlot(leader, index, slot);
    if (known !== slot) this.#count('append only');
    if (known.term !== slot.term) {
      const expected = `that ${leader.node} keeps its entries while it leads term ${leader.term}`;
      const actual = `its entry at index ${index} had term ${known.term}, and then term ${slot.term}`;
      this.#report('append only', () =>
        createViolation(rules.matching, expected, actual, [known.recorded, slot.recorded]),
      );
    }
    const commitment = this.#committed.get(index);
    if (commitment !== undefined && commitment.by.term < leader.term) this.#count('other entry');
    if (commitment === undefined || commitment.slot.term === slot.term) return;
    // A stale leader from an earlier term may still send entries that a later leader has replaced.
    if (commitment.by.term > leader.term) return;
    const actual = `it has an entry of term ${slot.term} there`;
    this.#report('other entry', () =>
      this.#lostEntryViolation(index, commitment, leader, actual, [slot.recorded]),
    );
  }

  #checkCommand(
    index: number,
    entry: AppendEntries['entries'][number],
    recorded: RecordedMessage,
  ): void {
    const command = formatCommand(entry.command);
    const fresh = { index, term: entry.term, command, recorded, holders: new Map() };
    const known = this.#entries.getOrInsert(`${index} ${entry.term}`, fresh);
    known.holders.getOrInsert(recorded.message.src, recorded);
    if (known !== fresh && entry.command !== null) this.#count('command');
    if (known.command === command) return;
    const expected = `the same command in every entry with index ${index} and term ${entry.term}`;
    const actual = `one holds ${excerpt(known.command, 160)}, and another ${excerpt(command, 160)}`;
    this.#report('command', () =>
      createViolation(rules.matching, expected, actual, [known.recorded, recorded]),
    );
  }

  #checkCommitment(index: number, commitment: Commitment): void {
    const { slot, by, recorded } = commitment;
    // Every log starts with its dummy entry of term 0, if the program has one.
    if (slot.term === 0) return;
    const known = this.#committed.getOrInsert(index, commitment);
    if (known.slot.term !== slot.term) {
      const actual = `it has committed an entry of term ${slot.term} there`;
      this.#report('other entry', () =>
        this.#lostEntryViolation(index, known, by, actual, [recorded, slot.recorded]),
      );
    }
    const holders = this.#holdersOf(index, slot.term);
    const nodes = new Set([by.node, ...holders.keys()]);
    this.#count('quorum of copies');
    if (this.#isMajority(nodes.size)) return;
    const expected = `that ${by.node} commits index ${index} only when a majority has its entry`;
    const commitSignal = isOfType(recorded, 'AppendEntries')
      ? `leaderCommit ${requestOf(recorded).leaderCommit}`
      : 'a snapshot';
    const actual = `it sent ${commitSignal} when the entry had reached only ${[...nodes].join(' and ')}`;
    this.#report('quorum of copies', () => {
      const results = this.#resultsFor(by.node, 'AppendEntriesResult');
      const evidence = [recorded, slot.recorded, ...holders.values(), ...results];
      return createViolation(rules.majority, expected, actual, evidence);
    });
  }

  #holdersOf(index: number, term: number): Entry['holders'] {
    return this.#entries.get(`${index} ${term}`)?.holders ?? new Map();
  }

  #isMajority(count: number): boolean {
    return 2 * count > this.#nodeCount;
  }

  /** Returns the last n - 1 responses of a given type that a node received, where n is the cluster size. */
  #resultsFor(node: string, type: string): RecordedMessage[] {
    return this.#journal.arrivals(node, (it) => isOfType(it, type)).slice(1 - this.#nodeCount);
  }

  #lostEntryViolation(
    index: number,
    known: Commitment,
    leader: Leadership,
    actual: string,
    proof: readonly RecordedMessage[],
  ): ViolationWithEvidence {
    const expected =
      `that ${leader.node}, the leader of term ${leader.term}, has the entry of term ${known.slot.term} ` +
      `at index ${index}, which ${known.by.node} has committed in term ${known.by.term}`;
    const votes = this.#votesIn(leader.term);
    // For each voter, include the request that delivered the entry, and the last request before its vote, which may
    // have truncated the entry.
    const logs = votes.flatMap(({ message, atMs }) => {
      const got = this.#journal.arrivals(
        message.src,
        (it) => 'leaderId' in it.message.body && Number(it.arrivesMs) <= atMs,
      );
      const first = this.#holdersOf(index, known.slot.term).get(message.src);
      return first === undefined ? [] : [first, ...got.slice(-1)];
    });
    const evidence = [...proof, known.slot.recorded, known.recorded, ...votes, ...logs];
    return createViolation(rules.committed, expected, actual, evidence);
  }

  #votesIn(term: number): RecordedMessage[] {
    return [...this.#votes.values()].filter((recorded) => termOf(recorded) === term);
  }
}

function rememberSlot(leader: Leadership, index: number, slot: Slot): Slot {
  if (!leader.log.has(index)) leader.uncommitted.set(index, slot);
  return leader.log.getOrInsert(index, slot);
}

function createViolation(
  rule: Rule,
  expected: string,
  actual: string,
  evidence: readonly TraceEvent[],
): ViolationWithEvidence {
  return new ViolationWithEvidence(new RuleViolation(rule, expected, actual), evidence);
}

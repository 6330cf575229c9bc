/**
 * Checks the properties of Figure 3 on the messages between nodes. A broken one shows here long
 * before a client sees the harm. Each check holds for every correct Raft, whatever it keeps inside.
 */

import { Mistake, type Rule } from '../stage.ts';
import { Breach, type Journal, type Line } from './journal.ts';
import { rules } from './rules.ts';

/** The fields of a body whose form is checked already. */
interface AppendEntries {
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly { readonly term: number; readonly command: unknown }[];
  readonly leaderCommit: number;
}

/** A place in a leader's log: the term of its entry, and the first line that shows it. */
interface Slot {
  readonly term: number;
  readonly line: Line;
}

/** The time of one leader, as its requests show it. */
interface Leadership {
  readonly node: string;
  readonly term: number;
  readonly first: Line;
  readonly log: Map<number, Slot>;
}

interface Entry {
  readonly command: string;
  readonly line: Line;
  /** The nodes that have sent it or been sent it. No other node can have it. */
  readonly holders: Set<string>;
}

interface Commitment {
  readonly slot: Slot;
  readonly by: Leadership;
  readonly line: Line;
}

export class Watch {
  readonly #nodeCount: number;
  readonly #journal: Journal;
  readonly #leaderships = new Map<number, Leadership>();
  /** By node and term: its granted vote, or its own request for votes. */
  readonly #votes = new Map<string, Line>();
  /** By candidate and term: the nodes whose votes have reached it. */
  readonly #voters = new Map<string, Set<string>>();
  /** By node: its granted vote or accepted request with the highest term. */
  readonly #promises = new Map<string, Line>();
  /** The same, as it was at the node's last crash. */
  readonly #promisesBeforeCrash = new Map<string, Line>();
  /** By index and term. */
  readonly #entries = new Map<string, Entry>();
  readonly #committed = new Map<number, Commitment>();

  constructor(nodeCount: number, journal: Journal) {
    this.#nodeCount = nodeCount;
    this.#journal = journal;
  }

  /** The leaders so far, in the order of their terms. */
  get leaders(): readonly string[] {
    return [...this.#leaderships.values()].sort((a, b) => a.term - b.term).map(({ node }) => node);
  }

  /** @throws Breach */
  sent(line: Line): void {
    const { src, dest, body } = line.message;
    if (!/^(RequestVote|AppendEntries)(Result)?$/.test(body.type)) return;
    this.#checkTerm(line);
    if (body.type === 'RequestVote') this.#checkVote(line, src);
    if (body.type === 'RequestVoteResult' && body['voteGranted']) this.#checkVote(line, dest);
    if (body.type === 'AppendEntries') this.#checkLeader(line);
  }

  arrived(line: Line): void {
    const { src, dest, body } = line.message;
    if (body.type === 'RequestVoteResult' && body['voteGranted']) {
      remember(this.#voters, `${dest} ${termOf(line)}`, new Set<string>()).add(src);
    }
    if (body.type === 'InstallSnapshot') {
      for (const [key, { holders }] of this.#entries) {
        if (Number.parseInt(key, 10) <= Number(body['lastIncludedIndex'])) holders.add(dest);
      }
    }
    if (body.type !== 'AppendEntries') return;
    const { prevLogIndex, entries } = requestOf(line);
    for (const [offset, { term }] of entries.entries()) {
      this.#entries.get(`${prevLogIndex + 1 + offset} ${term}`)?.holders.add(dest);
    }
  }

  crashed(node: string): void {
    const promise = this.#promises.get(node);
    if (promise !== undefined) this.#promisesBeforeCrash.set(node, promise);
    // Figure 2 demands a save only before an answer, so a node may forget that it was a candidate.
    for (const [key, { message }] of this.#votes) {
      if (message.src === node && message.body.type === 'RequestVote') this.#votes.delete(key);
    }
  }

  #checkTerm(line: Line): void {
    const { src, body } = line.message;
    const term = termOf(line);
    const before = this.#promisesBeforeCrash.get(src);
    if (before !== undefined && term < termOf(before)) {
      const expected = `term ${termOf(before)} or higher from ${src}, which had agreed to a request of that term`;
      throw breach(rules.term, expected, `after its restart it sent term ${term}`, [before, line]);
    }
    const latest = this.#promises.get(src);
    const isPromise = body['voteGranted'] === true || body['success'] === true;
    if (isPromise && (latest === undefined || term > termOf(latest))) this.#promises.set(src, line);
  }

  #checkVote(line: Line, candidate: string): void {
    const { src } = line.message;
    const first = remember(this.#votes, `${src} ${termOf(line)}`, line);
    const chosen = first.message.body.type === 'RequestVote' ? src : first.message.dest;
    if (chosen === candidate) return;
    const expected = `at most one vote from ${src} in term ${termOf(line)}`;
    const came = `it voted for ${chosen}, and then for ${candidate}`;
    throw breach(rules.vote, expected, came, [first, line]);
  }

  #checkLeader(line: Line): void {
    const { term, prevLogIndex, prevLogTerm, entries, leaderCommit } = requestOf(line);
    const leader = this.#leaderships.get(term) ?? this.#elect(line);
    if (leader.node !== line.message.src) {
      const came = `both ${leader.node} and ${line.message.src} sent AppendEntries in it`;
      const evidence = [...this.#votesIn(term), leader.first, line];
      throw breach(rules.leader, `at most one leader in term ${term}`, came, evidence);
    }
    if (prevLogIndex > 0) this.#checkSlot(leader, prevLogIndex, { term: prevLogTerm, line });
    for (const [offset, entry] of entries.entries()) {
      const index = prevLogIndex + 1 + offset;
      this.#checkSlot(leader, index, { term: entry.term, line });
      this.#checkCommand(index, entry, line);
    }
    for (const [index, slot] of leader.log) {
      if (index <= leaderCommit) this.#checkCommitment(index, { slot, by: leader, line });
    }
  }

  #elect(line: Line): Leadership {
    const [node, term] = [line.message.src, termOf(line)];
    const leader = { node, term, first: line, log: new Map() };
    this.#leaderships.set(term, leader);
    this.#journal.event({
      kind: 'remark',
      atMs: line.atMs,
      text: `${node} now leads term ${term}`,
    });
    const voters = new Set([node, ...(this.#voters.get(`${node} ${term}`) ?? [])]);
    if (2 * voters.size <= this.#nodeCount) {
      const expected = `that ${node} leads term ${term} only with the votes of a majority in this term`;
      const came = `it sent AppendEntries with only the votes of ${[...voters].join(' and ')}`;
      const results = this.#journal.arrivals(node, (it) => isOfType(it, 'RequestVoteResult'));
      throw breach(rules.leader, expected, came, [...results.slice(1 - this.#nodeCount), line]);
    }
    const candidacy = this.#votes.get(`${node} ${term}`);
    const lastIndex = Number(candidacy?.message.body['lastLogIndex'] ?? Number.POSITIVE_INFINITY);
    for (const [index, commitment] of this.#committed) {
      if (index <= lastIndex || commitment.by.term > term) continue;
      throw this.#lost(index, commitment, leader, `its log ended at index ${lastIndex}`, line);
    }
    return leader;
  }

  #checkSlot(leader: Leadership, index: number, slot: Slot): void {
    const known = remember(leader.log, index, slot);
    if (known.term !== slot.term) {
      const expected = `that ${leader.node} keeps its entries while it leads term ${leader.term}`;
      const came = `its entry at index ${index} had term ${known.term}, and then term ${slot.term}`;
      throw breach(rules.matching, expected, came, [known.line, slot.line]);
    }
    const commitment = this.#committed.get(index);
    if (commitment === undefined || commitment.slot.term === slot.term) return;
    // The leader of an earlier term may still send entries that are replaced already.
    if (commitment.by.term > leader.term) return;
    throw this.#lost(index, commitment, leader, `it has one of term ${slot.term} there`, slot.line);
  }

  #checkCommand(index: number, entry: AppendEntries['entries'][number], line: Line): void {
    const command = showCommand(entry.command);
    const key = `${index} ${entry.term}`;
    const known = remember(this.#entries, key, { command, line, holders: new Set<string>() });
    known.holders.add(line.message.src);
    if (known.command === command) return;
    const expected = `the same command in every entry with index ${index} and term ${entry.term}`;
    const came = `one holds ${known.command}, and another ${command}`;
    throw breach(rules.matching, expected, came, [known.line, line]);
  }

  #checkCommitment(index: number, commitment: Commitment): void {
    const { slot, by, line } = commitment;
    const known = remember(this.#committed, index, commitment);
    if (known.slot.term !== slot.term) {
      const came = `it has committed one of term ${slot.term} there`;
      throw this.#lost(index, known, by, came, line);
    }
    const holders = this.#entries.get(`${index} ${slot.term}`)?.holders ?? new Set([by.node]);
    if (2 * holders.size > this.#nodeCount) return;
    const expected = `that ${by.node} commits index ${index} only when a majority has its entry`;
    const came = `it sent leaderCommit ${requestOf(line).leaderCommit} when the entry had reached only ${[...holders].join(' and ')}`;
    const results = this.#journal.arrivals(by.node, (it) => isOfType(it, 'AppendEntriesResult'));
    throw breach(rules.majority, expected, came, [
      slot.line,
      ...results.slice(1 - this.#nodeCount),
      line,
    ]);
  }

  #lost(index: number, known: Commitment, leader: Leadership, came: string, line: Line): Breach {
    const expected =
      `that ${leader.node}, the leader of term ${leader.term}, has the entry of term ${known.slot.term} ` +
      `at index ${index}, which ${known.by.node} has committed in term ${known.by.term}`;
    const votes = this.#votesIn(leader.term);
    // For each voter: how it got the entry, and the last request before its vote, which may have taken it away.
    const logs = votes.flatMap(({ message, atMs }) => {
      const got = this.#journal.arrivals(
        message.src,
        (it) => isOfType(it, 'AppendEntries') && Number(it.arrivesMs) <= atMs,
      );
      const first = got.find((it) => {
        const { prevLogIndex, entries } = requestOf(it);
        return entries[index - prevLogIndex - 1]?.term === known.slot.term;
      });
      return first === undefined ? [] : [first, ...got.slice(-1)];
    });
    const evidence = [...logs, known.slot.line, known.line, ...votes, line];
    return breach(rules.committed, expected, came, evidence);
  }

  #votesIn(term: number): Line[] {
    return [...this.#votes.values()].filter((line) => termOf(line) === term);
  }
}

/** The fields of a command that count, as text. A program may add others. */
export function showCommand(command: unknown): string {
  if (command === null || command === undefined) return 'no command';
  return JSON.stringify(command, ['type', 'key', 'value', 'from', 'to']).slice(0, 100);
}

function isOfType(line: Line, type: string): boolean {
  return line.message.body.type === type;
}

function requestOf(line: Line): AppendEntries {
  return line.message.body as unknown as AppendEntries;
}

function termOf(line: Line): number {
  return Number(line.message.body['term']);
}

/** Returns the first value that the key was given. */
function remember<Key, Value>(map: Map<Key, Value>, key: Key, value: NoInfer<Value>): Value {
  if (!map.has(key)) map.set(key, value);
  return map.get(key) ?? value;
}

function breach(rule: Rule, expected: string, came: string, evidence: readonly Line[]): Breach {
  return new Breach(new Mistake(rule, expected, came), evidence);
}

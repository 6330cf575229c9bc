/**
 * Implements the `expect` command of scenarios. Each expectation formats the actual value as text, and passes if that
 * text equals the expected text in the script.
 */

import { takeNode, takeNodes } from './command.ts';
import type { ScenarioNode } from './node.ts';
import { formatEntries, formatMembership, formatSnapshot } from './notation.ts';
import { matches, parsePattern } from './pattern.ts';
import type { Outcome } from './requests.ts';
import { ensure, lookUp } from './script-error.ts';
import { Words } from './words.ts';
import type { World } from './world.ts';

/** The actual and the expected value, in the notation of scripts. */
interface Comparison {
  readonly expected: string;
  readonly actual: string;
}

export interface ExpectationResult extends Comparison {
  /** The node or thing that was checked. */
  readonly subject: string;
}

interface Expectation {
  readonly usage: string;
  evaluate(world: World, words: Words): Comparison;
}

type NodeProperty = (node: ScenarioNode) => string;

const terms = (entries: readonly { readonly term: number }[]): string =>
  entries.map(({ term }) => `${term}`).join(' ');

/** The most common node properties that a script can check, as in `expect n1 term 2`. */
const commonProperties: { readonly [name: string]: NodeProperty } = {
  term: (node) => `${node.status.currentTerm}`,
  vote: (node) => node.status.votedFor ?? 'nobody',
  follows: (node) => node.status.leader ?? 'nobody',
  last: (node) => `${node.status.lastIndex}`,
  durable: (node) => `${node.status.durableIndex}`,
  commit: (node) => `${node.status.commitIndex}`,
  log: (node) => terms(node.raft.save().log.entries) || 'empty',
  entries: (node) => formatEntries(node.raft.save().log.entries, ' ') || 'empty',
  applied: (node) => node.commands.join(' ') || 'nothing',
  reads: (node) => `${node.status.pendingReads}`,
  ignored: (node) => {
    const last = node.drops.at(-1);
    return last === undefined ? 'nothing' : `${last.message} ${last.reason}`;
  },
};

const otherProperties: { readonly [name: string]: NodeProperty } = {
  membership: (node) => formatMembership(node.status.membership),
  snapshot: (node) => `${node.status.snapshotIndex}`,
  first: (node) => `${node.status.firstIndex}`,
  handsOverTo: (node) => node.status.transferTarget ?? 'nobody',
  electionTicks: (node) => `${node.status.electionTicks}`,
  votes(node) {
    const { role } = node.raft.save();
    return ('granted' in role && role.granted.toSorted().join(' ')) || 'none';
  },
};

const nodeProperties: { readonly [name: string]: NodeProperty } = {
  ...commonProperties,
  ...otherProperties,
};

/** Returns the node's role, `halted` or `down`, for expectations such as `expect n1 leader`. */
function roleOf(node: ScenarioNode): string {
  if (!node.isUp) return 'down';
  return node.status.haltReason === null ? node.status.role : 'halted';
}

const roles = ['follower', 'preCandidate', 'candidate', 'leader', 'halted', 'down'];

function evaluateNodeExpectation(node: ScenarioNode, words: Words): Comparison {
  const name = words.next('FACT');
  if (name === 'peer') return evaluatePeerExpectation(node, words);
  if (name === 'no') {
    ensure(words.skip('peer'), 'expected "no peer"');
    const id = words.next('NODE');
    const isPeer = node.status.peers.some(({ peer }) => peer === id);
    return { expected: `no peer ${id}`, actual: `${isPeer ? '' : 'no '}peer ${id}` };
  }
  if (roles.includes(name)) {
    words.end();
    return { expected: name, actual: roleOf(node) };
  }
  const property = lookUp(nodeProperties, name);
  const known = [...roles, ...Object.keys(nodeProperties), 'peer'].join(' ');
  ensure(property !== undefined, `unknown property "${name}"; known: ${known}`);
  const expected = words.rest().join(' ');
  ensure(expected !== '', 'the expected value is missing');
  return { expected, actual: property(node) };
}

/** Compares a leader's progress for one follower, using only the fields that the script names. */
function evaluatePeerExpectation(node: ScenarioNode, words: Words): Comparison {
  const id = words.next('NODE');
  const peer = node.status.peers.find((candidate) => candidate.peer === id);
  ensure(peer !== undefined, `${node.id} is not the leader of ${id}`);
  const { mode, matchIndex, nextIndex, inflightAppends } = peer;
  const all = [mode, `match=${matchIndex}`, `next=${nextIndex}`, `inflight=${inflightAppends}`];
  const { role } = node.raft.save();
  const sending = role.kind === 'leader' && role.progress.find((it) => it.peer === id)?.mode;
  if (sending && sending.kind === 'snapshot') {
    all.push(`snapshot=${formatSnapshot(sending.snapshot)}`, `offset=${sending.offset}`);
  }
  const expected = words.rest();
  ensure(expected.length > 0, `the expected value is missing; for example: ${all.join(' ')}`);
  return {
    expected: expected.join(' '),
    actual: expected.every((word) => all.includes(word)) ? expected.join(' ') : all.join(' '),
  };
}

const diskProperties: { readonly [name: string]: NodeProperty } = {
  term: ({ disk }) => `${disk.hardState.currentTerm}`,
  vote: ({ disk }) => disk.hardState.votedFor ?? 'nobody',
  log: ({ disk }) => terms(disk.entries) || 'empty',
  pending: ({ disk }) => `${disk.pending.length}`,
  snapshot: ({ disk }) => (disk.snapshot === null ? 'none' : formatSnapshot(disk.snapshot.meta)),
};

function formatOutcome(outcome: Outcome): string {
  switch (outcome.kind) {
    case 'undecided':
    case 'transferred':
      return outcome.kind;
    case 'applied':
    case 'ready':
      return `${outcome.kind} ${outcome.index}`;
    case 'refused':
      return `refused ${outcome.refusal.kind}`;
  }
}

function leadersOf(world: World): string {
  const leaders = world.running.filter(({ status }) => status.role === 'leader');
  return leaders.map(({ id }) => id).join(' ') || 'none';
}

/** The expectations that start with a keyword instead of a node name, such as `expect leaders n1`. */
export const expectations: { readonly [name: string]: Expectation } = {
  leaders: {
    usage: 'leaders NODE...|none',
    evaluate: (world, words) => ({ expected: words.rest().join(' '), actual: leadersOf(world) }),
  },
  disk: {
    usage: 'disk NODE term|vote|log|pending|snapshot VALUE...',
    evaluate(world, words) {
      const node = takeNode(world, words);
      const name = words.next('FACT');
      const property = lookUp(diskProperties, name);
      const known = Object.keys(diskProperties).join(' ');
      ensure(property !== undefined, `unknown disk property "${name}"; known: ${known}`);
      return { expected: words.rest().join(' '), actual: property(node) };
    },
  },
  request: {
    usage: 'request NAME undecided|applied INDEX|ready INDEX|transferred|refused REASON',
    evaluate(world, words) {
      const { outcome } = world.requests.byName(words.next('NAME'));
      return { expected: words.rest().join(' '), actual: formatOutcome(outcome) };
    },
  },
  broken: {
    usage: 'broken RULE...',
    evaluate: (world, words) => ({
      expected: words.rest().join(' '),
      actual: world.checker.violation?.rule ?? 'nothing',
    }),
  },
  message: {
    usage: 'message [KIND] [from NODE] [to NODE] [FIELD...]',
    evaluate(world, words) {
      const found = world.network.find(parsePattern(words)).length;
      return { expected: 'in flight', actual: found > 0 ? 'in flight' : 'not in flight' };
    },
  },
  no: {
    usage: 'no message [KIND] [from NODE] [to NODE] [FIELD...]',
    evaluate(world, words) {
      ensure(words.skip('message'), 'expected "no message"');
      const found = world.network.find(parsePattern(words)).length;
      return { expected: '0 in flight', actual: `${found} in flight` };
    },
  },
  count: {
    usage: 'count N [KIND] [from NODE] [to NODE] [FIELD...]',
    evaluate(world, words) {
      const expected = words.count('N');
      const pattern = parsePattern(words);
      const sent = world.network.sent.slice(world.countFrom);
      const actual = sent.filter((message) => matches(pattern, message)).length;
      return { expected: `${expected}`, actual: `${actual}` };
    },
  },
};

/** The syntax of expectations about nodes, for the documentation. */
export const nodeExpectations: readonly string[] = [
  `NODE... ${roles.join('|')}`,
  `NODE... ${Object.keys(commonProperties).join('|')} VALUE...`,
  `NODE... ${Object.keys(otherProperties).join('|')} VALUE...`,
  'NODE peer NODE [probe|replicate] [match=N] [next=N] [inflight=N]',
  'NODE peer NODE snapshot [snapshot=INDEX@TERM] [offset=N]',
  'NODE no peer NODE',
];

/**
 * Evaluates an `expect` command. Returns the expected and actual value for each named node, or for the cluster.
 *
 * @throws ScriptError when the script asks about something unknown
 */
export function evaluateExpectation(
  world: World,
  text: readonly string[],
): readonly ExpectationResult[] {
  const words = new Words(text);
  if (world.isNode(words.peek())) {
    const nodes = takeNodes(world, words);
    const rest = words.rest();
    return nodes.map((node) => ({
      subject: node.id,
      ...evaluateNodeExpectation(node, new Words(rest)),
    }));
  }
  const first = words.next('NODE or WORD');
  const expectation = lookUp(expectations, first);
  const known = [...world.ids, ...Object.keys(expectations)].join(' ');
  ensure(expectation !== undefined, `unknown expectation "${first}"; known: ${known}`);
  const found = expectation.evaluate(world, words);
  words.end();
  return [{ subject: 'it', ...found }];
}

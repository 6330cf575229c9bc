/** Generates a reproducible trace of any length, for pages with very many messages. */

import type {
  StateSummary,
  TraceEvent,
  TraceHeader,
} from '../../../../src/observe/trace/format.ts';
import { createRandom, nextFraction } from '../../../../src/raft/index.ts';

export const generatedHeader: TraceHeader = {
  format: 'raftwright-trace',
  version: 1,
  source: 'simulation',
  level: 'full',
  nodes: ['n1', 'n2', 'n3', 'n4', 'n5'],
  startedAtMs: null,
  about: { seed: '1' },
};

/** The number of message rounds in each term, after which another node becomes the leader. */
const roundsPerTerm = 400;

/**
 * In each 5 ms round, the leader sends an append or a heartbeat to every follower, and gets the responses. One request
 * in a hundred is lost. Each term begins with an election, and with the start or end of a partition.
 */
export function* generatedEvents(messages: number): Generator<TraceEvent, void, undefined> {
  const random = createRandom(7);
  const { nodes } = generatedHeader;
  const pending: TraceEvent[] = [];
  let id = 0;
  let lastIndex = 0;
  let operation = 0;
  for (const node of nodes) yield { timeMs: 0, kind: 'start', node, state: state(), core: null };
  for (let round = 0; id < messages; round++) {
    const timeMs = round * 5;
    const term = Math.floor(round / roundsPerTerm) + 1;
    const leader = nodes[term % nodes.length] ?? 'n1';
    const others = nodes.filter((node) => node !== leader);
    yield* due(pending, timeMs);
    const isElection = round % roundsPerTerm === 0;
    if (isElection) yield* faults(timeMs, term, leader);
    if (isElection) yield* roles(timeMs, term, leader, nodes);
    const isAppend = !isElection && round % 2 === 0;
    if (isAppend) lastIndex++;
    if (isAppend) yield invoke(timeMs, operation, leader);
    const body = isElection
      ? { type: 'voteRequest', term, lastLogIndex: lastIndex, lastLogTerm: term - 1 }
      : isAppend
        ? append(term, lastIndex, round)
        : { type: 'heartbeatRequest', term, commitIndex: lastIndex, round, electionTicks: 20 };
    for (const to of others) {
      yield* transmit(pending, id, timeMs, leader, to, body, nextFraction(random));
      const response = { ...responseTo(body.type), term, round };
      const sentMs = timeMs + 2.5;
      pending.push({
        timeMs: sentMs,
        kind: 'send',
        id: id + 1,
        from: to,
        to: leader,
        body: response,
      });
      pending.push({ timeMs: sentMs + 0.5 + nextFraction(random), kind: 'receive', id: id + 1 });
      id += 2;
    }
    if (isAppend) pending.push(completion(timeMs + 4.5, operation++));
  }
  yield* due(pending, Number.POSITIVE_INFINITY);
}

function* due(pending: TraceEvent[], untilMs: number): Generator<TraceEvent> {
  pending.sort((a, b) => a.timeMs - b.timeMs);
  while (pending[0] !== undefined && pending[0].timeMs < untilMs)
    yield pending.shift() as TraceEvent;
}

function* transmit(
  pending: TraceEvent[],
  id: number,
  timeMs: number,
  from: string,
  to: string,
  body: { readonly type: string },
  fraction: number,
): Generator<TraceEvent> {
  yield { timeMs, kind: 'send', id, from, to, body };
  const arrival = { timeMs: timeMs + 0.5 + fraction, id };
  pending.push(fraction < 0.01 ? { ...arrival, kind: 'lose' } : { ...arrival, kind: 'receive' });
}

function* faults(timeMs: number, term: number, leader: string): Generator<TraceEvent> {
  const phase = term % 2 === 0 ? 'begin' : 'end';
  const text = `${leader} | the others`;
  yield { timeMs, kind: 'fault', fault: 'partition', phase, nodes: [leader], text };
}

function* roles(
  timeMs: number,
  term: number,
  leader: string,
  nodes: readonly string[],
): Generator<TraceEvent> {
  for (const node of nodes) {
    const role = node === leader ? 'leader' : 'follower';
    const reason = node === leader ? 'electionWon' : 'leaderFound';
    yield { timeMs, kind: 'role', node, role, term, leader, reason };
  }
}

function append(term: number, index: number, round: number) {
  const command = { key: index % 10, value: `value ${index}` };
  const entries = [{ kind: 'command', index, term, command, bytes: 30 }];
  const [prevIndex, commitIndex] = [index - 1, index - 1];
  const prevTerm = term;
  return { type: 'appendRequest', term, prevIndex, prevTerm, entries, commitIndex, round };
}

function responseTo(type: string) {
  switch (type) {
    case 'voteRequest':
      return { type: 'voteResponse', granted: true };
    case 'appendRequest':
      return { type: 'appendResponse', result: { kind: 'accepted', matchIndex: 1 } };
    default:
      return { type: 'heartbeatResponse', matchIndex: 1, priority: 0 };
  }
}

function invoke(timeMs: number, operation: number, node: string): TraceEvent {
  const client = `c${operation % 20}`;
  const value = operation;
  return { timeMs, kind: 'invoke', operation, client, node, f: 'write', key: 1, value };
}

/** Creates an operation's completion event. One operation in fifty has an unknown outcome. */
function completion(timeMs: number, operation: number): TraceEvent {
  const isUnknown = operation % 50 === 17;
  const type = isUnknown ? 'info' : 'ok';
  const error = isUnknown ? 'timeout' : null;
  return { timeMs, kind: 'complete', operation, type, value: operation, error };
}

export function state(changes: Partial<StateSummary> = {}): StateSummary {
  return {
    role: 'follower',
    term: 0,
    votedFor: null,
    leader: null,
    lastIndex: 0,
    lastTerm: 0,
    durableIndex: 0,
    commitIndex: 0,
    appliedIndex: 0,
    ...changes,
  };
}

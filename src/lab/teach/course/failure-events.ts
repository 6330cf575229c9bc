/**
 * Converts the trace of a failure to the events of a stepwise space-time diagram. The trace is incomplete, and the grader
 * cannot see a node's state. A role is therefore drawn only at a step that reveals it, and between two steps that reveal
 * the same role.
 */

import {
  type TraceEvent as DiagramEvent,
  traceFormat,
  traceVersion,
} from '../../../observe/trace/format.ts';
import type { Message, TraceEvent } from '../../check/wire/violation.ts';
import { type DiagramData, noTerm } from '../../show/pages/diagram/format.ts';
import { diagramData } from '../../show/pages/diagram-data.ts';
import type { Failure } from './stage.ts';

interface NodeState {
  /** `unknown` is a node that has just restarted, and `unseen` one whose role the trace does not reveal. */
  readonly role:
    | 'leader'
    | 'candidate'
    | 'preCandidate'
    | 'follower'
    | 'down'
    | 'unknown'
    | 'unseen';
  readonly term: number;
}

const unseen: NodeState = { role: 'unseen', term: noTerm };

/** The fractions of a step at which a message leaves and arrives, and between two arrivals at one node. */
const sendOffset = 0.07;
const arrivalOffset = 0.21;
const arrivalGap = 0.04;

export function diagramOf(failure: Failure): DiagramData {
  const { trace, violation } = failure;
  const nodes = lanesOf(failure);
  const rule = `The check fails here: ${violation.rule.name}`;
  const events: DiagramEvent[] = [
    ...nodes.flatMap((node) => roleEvents(trace, node)),
    ...messageEvents(trace),
    ...trace.flatMap(remarkEvents),
    { timeMs: trace.length, kind: 'broken', rule, node: null, detail: '' },
  ];
  events.sort((a, b) => a.timeMs - b.timeMs);
  const format = { format: traceFormat, version: traceVersion, level: 'roles' } as const;
  const header = { ...format, source: 'scenario', nodes, startedAtMs: null, about: {} } as const;
  return { ...diagramData(header, events), stepTimesMs: trace.map(({ atMs }) => Math.round(atMs)) };
}

/** Returns the diagram lane for a node or client. All clients share one lane. */
const laneOf = (name: string): string => (/^c\d+$/.test(name) ? 'clients' : name);

/** Returns the lane names: the clients, each node that the failure mentions, and the disk. */
function lanesOf({ trace, situation, violation }: Failure): string[] {
  const texts = [situation, violation.expected, violation.actual];
  const nodesIn = (text: string): string[] => text.match(/\bn\d+\b/g) ?? [];
  const names = trace.flatMap((it) => {
    if (it.kind === 'remark') return nodesIn(it.text);
    return it.kind === 'message' ? [it.message.src, it.message.dest] : [it.node];
  });
  const lanes = [...new Set([...names, ...texts.flatMap(nodesIn)].map(laneOf))];
  lanes.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return lanes.sort((a, b) => Number(a === 'disk') - Number(b === 'disk'));
}

function remarkEvents(event: TraceEvent, timeMs: number): DiagramEvent[] {
  if (event.kind !== 'remark') return [];
  const fault = event.text.startsWith('partition') ? 'partition' : '';
  return [{ timeMs, kind: 'fault', fault, phase: 'moment', nodes: [], text: event.text }];
}

/**
 * A message arrives in the step that sent it, unless that would show events in the wrong order: it arrives after the
 * faults, the receiver's own messages and the receiver's other arrivals that came before it.
 */
function messageEvents(trace: readonly TraceEvent[]): DiagramEvent[] {
  const sends = trace.flatMap((it, step) => (it.kind === 'message' ? [{ ...it, step }] : []));
  sends.sort((a, b) => (a.arrivesMs ?? 0) - (b.arrivesMs ?? 0) || a.step - b.step);
  const lastArrivals = new Map<string, number>();
  return sends.flatMap(({ step: id, message: { src, dest, body }, arrivesMs }): DiagramEvent[] => {
    const route = { from: laneOf(src), to: laneOf(dest) };
    const send = { timeMs: id + sendOffset, kind: 'send', id, ...route, body } as const;
    if (arrivesMs === null) return [send, { timeMs: id + arrivalOffset, kind: 'lose', id }];
    if (!Number.isFinite(arrivesMs)) return [send];
    const lastEarlier = trace.findLastIndex(
      (it) => it.atMs < arrivesMs && (it.kind !== 'message' || it.message.src === dest),
    );
    const timeMs = Math.max(
      Math.max(id, lastEarlier) + arrivalOffset,
      (lastArrivals.get(dest) ?? 0) + arrivalGap,
    );
    lastArrivals.set(dest, timeMs);
    return [send, { timeMs, kind: 'receive', id }];
  });
}

function roleEvents(trace: readonly TraceEvent[], node: string): DiagramEvent[] {
  return statesOf(trace, node).map(({ role, term }, timeMs) =>
    trace[timeMs]?.kind === 'crash' && trace[timeMs].node === node
      ? { timeMs, kind: 'crash', node }
      : { timeMs, kind: 'role', node, role, term, leader: null, reason: '' },
  );
}

/** The state of a node in each step. */
function statesOf(trace: readonly TraceEvent[], node: string): NodeState[] {
  const states = trace.map(() => unseen);
  let latest = { state: unseen, step: 0 };
  for (const [step, event] of trace.entries()) {
    const state = stateIn(event, node);
    if (state === null) continue;
    const before = latest.state;
    // A pre-candidate has no term here, so its role is never extended: it can revert to follower within a term.
    const isSameTerm = state.term === before.term && state.term !== noTerm;
    if (isSameTerm && state.role === 'unseen') continue;
    if ((isSameTerm && state.role === before.role) || before.role === 'down')
      states.fill(before, latest.step, step);
    states[step] = state;
    latest = { state, step };
  }
  return latest.state.role === 'down' ? states.fill(latest.state, latest.step) : states;
}

/** What an event reveals about a node; null if nothing. */
function stateIn(event: TraceEvent, node: string): NodeState | null {
  switch (event.kind) {
    case 'crash':
      return event.node === node ? { role: 'down', term: noTerm } : null;
    case 'restart':
      return event.node === node ? { role: 'unknown', term: noTerm } : null;
    case 'remark': {
      const [, leader, term] = /\b(n\d+)(?: now|, which)? leads term (\d+)/.exec(event.text) ?? [];
      return leader === node ? { role: 'leader', term: Number(term) } : null;
    }
    case 'message': {
      const { src, body } = event.message;
      if (src !== node || !/^(RequestVote|PreVote|AppendEntries|InstallSnapshot)/.test(body.type))
        return null;
      // A pre-vote request and its grant carry the proposed term, which is not the sender's own.
      if (body.type === 'PreVote') return { role: 'preCandidate', term: noTerm };
      if (body.type === 'PreVoteResult' && body['voteGranted'] === true) return null;
      const term = body['term'];
      return { role: roleOf(body), term: typeof term === 'number' ? term : noTerm };
    }
  }
}

function roleOf(body: Message['body']): NodeState['role'] {
  if (body.type === 'RequestVote') return 'candidate';
  if (body.type === 'AppendEntries' || body.type === 'InstallSnapshot') return 'leader';
  // Only a follower accepts entries or grants a vote, whereas a node in any role can reject a request.
  return body['success'] === true || body['voteGranted'] === true ? 'follower' : 'unseen';
}

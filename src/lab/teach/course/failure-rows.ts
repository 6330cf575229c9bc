/**
 * Computes the rows and lanes (columns) of the sequence diagram that shows a failure. The trace is incomplete, and the
 * grader cannot see a node's state. A role is therefore drawn only at a step that reveals it, and between two steps
 * that reveal the same role.
 */

import { describeEvent } from '../../check/wire/event-text.ts';
import type { Message, TraceEvent } from '../../check/wire/violation.ts';
import type { Failure } from './stage.ts';

export interface NodeState {
  readonly lane: string;
  /** The node's role, or null if the event reveals only its term. */
  readonly role: 'leader' | 'candidate' | 'pre-candidate' | 'follower' | 'down' | 'starts' | null;
  /** The node's term, if known. For a pre-candidate, this is the term that it proposes. */
  readonly term: number | null;
}

export interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly body: Message['body'];
  /**
   * What happens to the message in this row. `sent` means that it stays in flight, and `arrives` marks its delayed
   * delivery in a later row.
   */
  readonly status: 'delivered' | 'lost' | 'sent' | 'arrives';
}

export interface Row {
  /** The step number, starting at 1. Null for a row that shows a delayed arrival. */
  readonly step: number | null;
  readonly columns: ReturnType<typeof describeEvent>;
  readonly arrow: Arrow | null;
  /** The role and term that a node enters in this row. */
  label: NodeState | null;
  /** The nodes' known roles and terms at this row, which are drawn as vertical bars on their lanes. */
  readonly bars: NodeState[];
}

type SendEvent = Extract<TraceEvent, { readonly kind: 'message' }>;

/** Returns the diagram lane for a node or client. All clients share one lane. */
const laneOf = (name: string): string => (/^c\d+$/.test(name) ? 'clients' : name);

/** Returns the lane names: the clients, each node that the failure mentions, and the disk. */
export function lanesOf({ trace, situation, violation }: Failure): string[] {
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

export function rowsOf({ trace, violation }: Failure): Row[] {
  const late = lateArrivals(trace);
  const rows: Row[] = [];
  const observations: Observation[] = [];
  const addArrivals = (untilMs: number, steps: number): void => {
    for (const sendEvent of [...late]) {
      const step = trace.indexOf(sendEvent) + 1;
      if (step > steps || arrivalOf(sendEvent) > untilMs) continue;
      late.delete(sendEvent);
      const [, route] = describeEvent(sendEvent, violation);
      const columns: Row['columns'] = [`${sendEvent.arrivesMs} ms`, route, `step ${step} arrives`];
      rows.push({
        step: null,
        columns,
        arrow: arrowOf(sendEvent, 'arrives'),
        label: null,
        bars: [],
      });
    }
  };
  for (const [at, event] of trace.entries()) {
    addArrivals(event.atMs, at);
    const state = nodeStateIn(event);
    if (state !== null) observations.push({ state, row: rows.length });
    const arrow = event.kind === 'message' ? arrowOf(event, statusOf(event, late)) : null;
    rows.push({
      step: at + 1,
      columns: describeEvent(event, violation),
      arrow,
      label: null,
      bars: [],
    });
  }
  addArrivals(Number.MAX_VALUE, trace.length);
  drawNodeStates(rows, observations);
  return rows;
}

const arrivalOf = ({ arrivesMs }: SendEvent): number => arrivesMs ?? Number.POSITIVE_INFINITY;

/**
 * Returns the delayed messages whose arrival needs a separate diagram row, sorted by arrival time. Drawing their send
 * and arrival in one row would show events in the wrong order.
 */
function lateArrivals(trace: readonly TraceEvent[]): Set<SendEvent> {
  const late: SendEvent[] = [];
  for (const [at, sendEvent] of trace.entries()) {
    if (sendEvent.kind !== 'message' || !Number.isFinite(arrivalOf(sendEvent))) continue;
    const { dest } = sendEvent.message;
    const arrivesFirst = (other: SendEvent): boolean =>
      other.message.dest === dest && arrivalOf(other) < arrivalOf(sendEvent);
    const isOvertaken = trace.slice(at + 1).some((it) => {
      if (it.atMs >= arrivalOf(sendEvent)) return false;
      return it.kind !== 'message' || it.message.src === dest || arrivesFirst(it);
    });
    const waitsForEarlier = late.some((it) => arrivesFirst(it) && arrivalOf(it) > sendEvent.atMs);
    if (isOvertaken || waitsForEarlier) late.push(sendEvent);
  }
  return new Set(late.sort((a, b) => arrivalOf(a) - arrivalOf(b)));
}

function statusOf(sendEvent: SendEvent, late: ReadonlySet<SendEvent>): Arrow['status'] {
  if (sendEvent.arrivesMs === null) return 'lost';
  return late.has(sendEvent) || !Number.isFinite(sendEvent.arrivesMs) ? 'sent' : 'delivered';
}

function arrowOf({ message: { src, dest, body } }: SendEvent, status: Arrow['status']): Arrow {
  return { from: laneOf(src), to: laneOf(dest), body, status };
}

function nodeStateIn(event: TraceEvent): NodeState | null {
  switch (event.kind) {
    case 'crash':
      return { lane: event.node, role: 'down', term: null };
    case 'restart':
      return { lane: event.node, role: 'starts', term: null };
    case 'remark': {
      const [, lane, term] = /\b(n\d+)(?: now|, which)? leads term (\d+)/.exec(event.text) ?? [];
      return lane === undefined ? null : { lane, role: 'leader', term: Number(term) };
    }
    case 'message': {
      const { src, body } = event.message;
      // A granted pre-vote echoes the proposed term, so it does not reveal the sender's own term.
      const isGrant = body.type === 'PreVoteResult' && body['voteGranted'] === true;
      if (isGrant || !/^(RequestVote|PreVote|AppendEntries|InstallSnapshot)/.test(body.type))
        return null;
      return { lane: src, role: roleOf(body), term: Number(body['term']) };
    }
  }
}

function roleOf(body: Message['body']): NodeState['role'] {
  if (body.type === 'PreVote') return 'pre-candidate';
  if (body.type === 'RequestVote') return 'candidate';
  if (body.type === 'AppendEntries' || body.type === 'InstallSnapshot') return 'leader';
  // Only a follower accepts entries or grants a vote, whereas a node in any role can reject a request.
  return body['success'] === true || body['voteGranted'] === true ? 'follower' : null;
}

/** A row that reveals a node's role or term. */
interface Observation {
  readonly state: NodeState;
  readonly row: number;
}

function drawNodeStates(rows: readonly Row[], observations: readonly Observation[]): void {
  const latest = new Map<string, Observation>();
  const extend = ({ state, row }: Observation, end: number): void => {
    for (const { bars } of rows.slice(row + 1, end)) bars.push(state);
  };
  for (const observation of observations) {
    const { lane, role, term } = observation.state;
    const before = latest.get(lane);
    // Never extend a pre-candidate's role to a later row: it can revert to follower without changing its term.
    const isSameTerm = before?.state.term === term && before.state.role !== 'pre-candidate';
    if (isSameTerm && role === null) continue;
    const isUnchanged = isSameTerm && before.state.role === role;
    if (isUnchanged || before?.state.role === 'down') extend(before, observation.row);
    const row = rows[observation.row];
    row?.bars.push(observation.state);
    if (row !== undefined && !isUnchanged) row.label = observation.state;
    latest.set(lane, observation);
  }
  for (const observation of latest.values())
    if (observation.state.role === 'down') extend(observation, rows.length);
}

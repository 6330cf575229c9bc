/** Reads the roles of all nodes over time from a trace. */

import type { RoleSpan } from '../../../../observe/pages/timeline.ts';
import type { TraceEvent } from '../../../../observe/trace/format.ts';
import { addToGroup } from '../../../model/collections.ts';

type OpenSpan = Omit<RoleSpan, 'toMs'>;

export class RoleSpans {
  readonly #spans = new Map<string, RoleSpan[]>();
  readonly #open = new Map<string, OpenSpan>();

  /** Updates the nodes' roles from a trace event. Events must be passed in time order. */
  record(event: TraceEvent): void {
    // Nodes can log events before time 0. Show those events at the start of the run.
    const fromMs = Math.max(0, event.timeMs);
    if (event.kind === 'start' || event.kind === 'step') {
      const { term, leader } = event.state;
      const role = roleName(event.state.role);
      const reason = event.kind === 'start' ? 'start' : reasonOf(event.input);
      this.#begin(event.node, { fromMs, role, term, leader, reason });
    } else if (event.kind === 'role') {
      const { term, leader, reason } = event;
      const role = roleName(event.role);
      this.#begin(event.node, { fromMs, role, term, leader, reason });
    } else if (event.kind === 'crash' || event.kind === 'halt') {
      this.#close(event.node, fromMs);
    } else if (event.kind === 'fault' && event.fault === 'kill' && event.phase === 'begin') {
      // A killed process cannot trace its own crash, so end its role when the kill is injected.
      for (const node of event.nodes) this.#close(node, fromMs);
    }
  }

  /** The roles by node, in order. Nodes without events in the trace are missing. */
  finish(durationMs: number): ReadonlyMap<string, readonly RoleSpan[]> {
    for (const node of [...this.#open.keys()]) this.#close(node, durationMs);
    return this.#spans;
  }

  #begin(node: string, span: OpenSpan): void {
    const before = this.#open.get(node);
    const { role, term, leader } = span;
    if (before?.role === role && before.term === term && before.leader === leader) return;
    this.#close(node, span.fromMs);
    this.#open.set(node, span);
  }

  #close(node: string, toMs: number): void {
    const span = this.#open.get(node);
    this.#open.delete(node);
    if (span === undefined || toMs <= span.fromMs) return;
    addToGroup(this.#spans, node, { ...span, toMs });
  }
}

/** Converts a role to the name of its CSS colour: `preCandidate` becomes `pre-candidate`. */
function roleName(role: string): string {
  return role.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Describes the input to the Raft core that caused a role change, such as a received message. */
function reasonOf(input: Extract<TraceEvent, { kind: 'step' }>['input']): string {
  return input.kind === 'receive'
    ? `received ${input.message.kind} from ${input.message.from}`
    : input.kind;
}

/** The leadership periods of all nodes, sorted by start time. */
export function leadershipPeriods(
  lanes: readonly { readonly node: string; readonly roles: readonly RoleSpan[] }[],
): readonly (RoleSpan & { readonly node: string })[] {
  return lanes
    .flatMap(({ node, roles }) => roles.map((span) => ({ ...span, node })))
    .filter(({ role }) => role === 'leader')
    .sort((a, b) => a.fromMs - b.fromMs);
}

/**
 * Infers the nodes' roles, logs and links from the messages in the test harness's trace, during or after a run. The
 * nodes need no instrumentation.
 */

import type { ClusterEvent } from '../../../observe/pages/cluster/events.ts';
import { noGraphs } from '../../../observe/pages/cluster/graphs.ts';
import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import type { Fault } from '../../../observe/pages/timeline.ts';
import { sampleIntervalMs } from '../../../observe/samples/sample.ts';
import type { FaultTraceEvent, TraceEvent } from '../../../observe/trace/format.ts';
import type { RecordedMessage } from '../../check/wire/journal.ts';
import { readOwnLine, startsOwnFormat } from '../../check/wire/own-format.ts';
import type { Message } from '../../check/wire/violation.ts';
import { type Coverage, WireMonitor } from '../../check/wire/wire-monitor.ts';
import {
  describeElections,
  describeUnknownFormat,
  inferenceNote,
  narrateInferredStates,
  narrateViolation,
  noMessagesNote,
  shiftedIndexesNote,
} from './inferred-narration.ts';
import { LinkTraffic } from './link-traffic.ts';
import { ManualRequests } from './manual-requests.ts';

/** The maximum cluster size for which the cluster view is drawn. The number of links grows quadratically. */
export const maxDrawnNodes = 50;

/** The result of checking Raft's invariants on the messages of a run. */
export interface InvariantResult {
  readonly violations: readonly ClusterEvent[];
  /** Warnings that checks were skipped or stopped early, or that nodes lost their state in a restart. */
  readonly warnings: readonly string[];
  readonly coverage: Coverage;
  /** The messages' wire format. The course's grader can test only programs in its own. */
  readonly format: 'course' | 'dialect' | 'own';
}

export class TracedCluster {
  readonly requests: ManualRequests = new ManualRequests();
  /** Whether a node forwarded a request with the client as `src`. As in Maelstrom, such messages bypass partitions. */
  forwardsAsClient = false;
  readonly #nodesByClient = new Map<string, string>();
  readonly #nodes: readonly string[];
  readonly #monitor: WireMonitor;
  readonly #traffic: LinkTraffic;
  /** Messages between nodes, by ID. */
  readonly #inFlight = new Map<
    number,
    { from: string; to: string; lines: readonly RecordedMessage[] }
  >();
  /** Whether the nodes are raftwright's own. Null before their first message. */
  #isOwnFormat: boolean | null = null;
  /** The messages of the relayed envelopes in that format. */
  readonly #relayed = new Map<string, readonly RecordedMessage[]>();
  readonly #latencyChanges: { readonly atMs: number; readonly text: string }[] = [];
  readonly #killed = new Set<string>();
  readonly #restarts: ClusterEvent[] = [];

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
    this.#monitor = new WireMonitor(nodes);
    this.#traffic = new LinkTraffic(nodes, sampleIntervalMs);
  }

  /** Updates the inferred cluster state from a trace event. Events must be passed in time order. */
  record(event: TraceEvent): void {
    const atMs = Math.max(0, Math.round(event.timeMs));
    const { nodes } = this.#monitor;
    if (event.kind !== 'send') this.requests.record(event);
    this.#detectForwarding(event);
    if (event.kind === 'send' && nodes.has(event.from) && nodes.has(event.to)) {
      const { id, from, to, body } = event;
      const message = { src: from, dest: to, body };
      this.#isOwnFormat ??= startsOwnFormat(body);
      const line = this.#isOwnFormat ? null : this.#monitor.sent(atMs, message);
      const lines = this.#isOwnFormat ? this.#sentOwn(atMs, message) : line ? [line] : [];
      this.#inFlight.set(id, { from, to, lines });
      this.requests.recordEntriesIn(line?.message.body ?? body);
    } else if (event.kind === 'send' && event.body.type === 'init') {
      // Delay reporting a crash until `init` is sent to the restarted node. Messages from the killed process can appear
      // in the trace after the kill, but never after this point.
      if (this.#killed.delete(event.to)) this.#monitor.crashed(atMs, event.to);
    } else if (event.kind === 'receive' || event.kind === 'lose') {
      this.#recordArrival(atMs, event.id, event.kind === 'receive');
    } else if (event.kind === 'fault') this.#recordFault(atMs, event);
    this.advance(atMs);
  }

  /** Checks the messages in a line of raftwright's own node. Returns those that reach their receiver with it. */
  #sentOwn(atMs: number, line: Message): readonly RecordedMessage[] {
    const { relayKey, messages, isLast } = readOwnLine(line);
    let recorded: readonly RecordedMessage[] = messages.map((it) => this.#monitor.sentAs(atMs, it));
    if (relayKey === null) return recorded;
    if (recorded.length > 0) this.#relayed.set(relayKey, recorded);
    else recorded = this.#relayed.get(relayKey) ?? [];
    return isLast ? recorded : [];
  }

  advance(nowMs: number): void {
    this.#traffic.advance(nowMs);
    for (const node of this.#monitor.nodes.values()) node.advance(nowMs);
  }

  /** Whether node states could be inferred. That requires messages in a known wire format. raftwright's own node reports its state itself. */
  get hasStates(): boolean {
    if (this.#isOwnFormat) return false;
    const { format, nodes } = this.#monitor;
    // With only its votes understood, a working cluster would appear to hold elections forever.
    if (!format.hasLeader && format.otherTypes.size > 0) return false;
    return [...nodes.values()].some(({ states }) => states.some(({ role }) => role !== 'unknown'));
  }

  /** Says that the nodes' messages are not understood. Null if they are, or if the nodes have exchanged none. */
  get unknownFormatNote(): string | null {
    const { raftTypes, otherTypes } = this.#monitor.format;
    const types = [...raftTypes, ...otherTypes];
    return this.hasStates || types.length === 0 ? null : describeUnknownFormat(types);
  }

  /** Entries for the page's event list that describe the user's requests and latency changes. */
  get userNarration(): ClusterEvent[] {
    const changes = this.#latencyChanges.map(
      ({ atMs, text }): ClusterEvent => ({
        atMs,
        text: `You set the latency to ${text}.`,
        lesson: 'timeouts',
      }),
    );
    return [...this.requests.narration, ...changes];
  }

  /** The periods with a latency that the user has set. */
  latencyPeriods(durationMs: number): Fault[] {
    return this.#latencyChanges.flatMap(({ atMs: fromMs, text }, at, all) => {
      const toMs = all[at + 1]?.atMs ?? durationMs;
      return Number.parseFloat(text) > 0 ? { kind: 'latency', fromMs, toMs, text } : [];
    });
  }

  /**
   * The cluster history so far, with its events (`story`) unsorted. A link counts as cut while it loses all messages.
   */
  get history(): ClusterHistory {
    const common = { nodes: this.#nodes, links: this.#traffic.states, graphs: noGraphs };
    const story = [...this.userNarration, ...this.#restarts];
    if (!this.hasStates) {
      const note = this.unknownFormatNote ?? noMessagesNote;
      return {
        ...common,
        states: this.#nodes.map(() => []),
        story: [...story, ...this.#violations()],
        note,
      };
    }
    const { states } = this.#monitor;
    return {
      ...common,
      states: [...states.values()],
      story: [...story, ...narrateInferredStates(states), ...this.#violations()],
      note: [inferenceNote, ...this.#numberingNotes].join(' '),
    };
  }

  get #numberingNotes(): string[] {
    const { format } = this.#monitor;
    return format.indexShift > 0 && !format.isAmbiguous('logs') ? [shiftedIndexesNote] : [];
  }

  /** The result of checking Raft's invariants; null if none of the nodes' messages could be read. */
  get invariants(): InvariantResult | null {
    const { end, format, coverage, nodesWithLostState: lost } = this.#monitor;
    if (format.raftTypes.size === 0 && !this.#isOwnFormat) return null;
    const warnings = [...format.skippedChecks];
    if (lost.length > 0) {
      warnings.push(
        `${lost.join(', ')} restarted, apparently without persistent state. After that, even a correct Raft can lose writes.`,
      );
    }
    if (end !== null) {
      warnings.push(
        `Raft’s invariants were not checked after ${(end.atMs / 1000).toFixed(2)} s, because ${end.reason}.`,
      );
    }
    return {
      violations: this.#violations(),
      warnings,
      coverage,
      format: this.#isOwnFormat ? 'own' : format.isDialect ? 'dialect' : 'course',
    };
  }

  /** Sums up the elections in one sentence. Null if the nodes do not use a known wire format. */
  get electionsNote(): string | null {
    return this.hasStates ? describeElections([...this.#monitor.states.values()].flat()) : null;
  }

  #violations(): ClusterEvent[] {
    const inFlight = new Set<unknown>([...this.#inFlight.values()].flatMap(({ lines }) => lines));
    return this.#monitor.violations.map(({ evidence, ...violation }) => {
      const event = narrateViolation({
        ...violation,
        // Give in-flight messages an infinite arrival time, because a message without one is described as lost.
        evidence: [...new Set(evidence)].map((it) =>
          inFlight.has(it) ? { ...it, arrivesMs: Infinity } : it,
        ),
      });
      return { ...event, evidence: [...(event.evidence ?? []), ...this.#numberingNotes] };
    });
  }

  #detectForwarding(event: TraceEvent): void {
    if (event.kind === 'invoke') this.#nodesByClient.set(event.client, event.node);
    if (event.kind !== 'send') return;
    const ownNode = this.#nodesByClient.get(event.from);
    this.forwardsAsClient ||= ownNode !== undefined && ownNode !== event.to;
  }

  #recordArrival(atMs: number, id: number, isDelivered: boolean): void {
    const message = this.#inFlight.get(id);
    if (message === undefined) return;
    this.#inFlight.delete(id);
    this.#traffic.add(atMs, message.from, message.to, isDelivered);
    if (isDelivered) for (const line of message.lines) this.#monitor.arrived(atMs, line);
  }

  #recordFault(atMs: number, { fault, phase, nodes, text }: FaultTraceEvent): void {
    if (fault === 'latency') this.#latencyChanges.push({ atMs, text });
    for (const node of nodes) {
      if (fault === 'pause')
        this.#monitor.nodes.get(node)?.paused(phase === 'begin' ? Infinity : atMs);
      if (fault === 'kill' && phase === 'begin') this.#killed.add(node);
      if (fault === 'restarted')
        this.#restarts.push({ atMs, text: `${node} restarted.`, lesson: 'durability' });
    }
  }
}

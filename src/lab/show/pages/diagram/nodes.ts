/** The roles and log positions of nodes, from their own traces. */

import type { StateSummary } from '../../../../observe/trace/format.ts';
import type { RoleChange } from '../../../../raft/index.ts';
import { encodeBounded } from './columns.ts';
import type { MarkColumns, ProgressColumns, SpanColumns } from './format.ts';
import type { ValueTable } from './values.ts';

interface Span {
  readonly node: number;
  readonly fromUs: number;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly votedFor: string | null;
  reason: string | null;
}

interface Mark {
  readonly atUs: number;
  readonly node: number;
  readonly kind: string;
  readonly text: string;
}

interface Progress {
  atUs: number;
  lastIndex: number;
  durableIndex: number;
  commitIndex: number;
  appliedIndex: number;
}

const maxSpans = 100_000;
const maxMarks = 100_000;
/** The maximum number of recorded log index changes, for all nodes together. */
const maxProgress = 400_000;

export class NodeStates {
  readonly #spans: Span[] = [];
  readonly #current: (Span | undefined)[] = [];
  readonly #marks: Mark[] = [];
  readonly #progress: Progress[][] = [];
  /** Each node's state at startup, held until the trace shows the node's first Raft step. */
  readonly #starts: ({ readonly atUs: number; readonly state: StateSummary } | undefined)[] = [];
  #progressCount = 0;
  /** Log index changes that are closer together than this many microseconds are merged into one. */
  progressUs = 0;
  droppedSpans = 0;
  droppedMarks = 0;

  constructor(nodeCount: number) {
    for (let node = 0; node < nodeCount; node++) this.#progress.push([]);
  }

  /**
   * Records a node's state at startup. Its log indexes are recorded only once a `step` event follows: a node that
   * traces only role changes never updates them, so the diagram would show stale indexes.
   */
  start(atUs: number, node: number, state: StateSummary): void {
    this.#recordRole(atUs, node, state);
    this.#starts[node] = { atUs, state };
  }

  /** Records a node's state after a step. */
  step(atUs: number, node: number, state: StateSummary): void {
    const start = this.#starts[node];
    this.#starts[node] = undefined;
    if (start !== undefined) this.#advance(start.atUs, node, start.state);
    this.#recordRole(atUs, node, state);
    this.#advance(atUs, node, state);
  }

  #recordRole(atUs: number, node: number, state: StateSummary): void {
    const { role, term, votedFor } = state;
    // Traces from older versions have no `leader` field.
    const leader = state.leader ?? null;
    this.#beginSpan({ node, fromUs: atUs, role, term, leader, votedFor, reason: null });
  }

  roleChange(
    atUs: number,
    node: number,
    { role, term, leader, reason }: Pick<RoleChange, 'role' | 'term' | 'leader' | 'reason'>,
  ): void {
    const span = this.#current[node];
    if (span !== undefined && span.role === role && span.term === term) {
      // An earlier `step` event already recorded this role and term, so only the reason needs to be added.
      if (span.leader === leader || leader === null) {
        span.reason ??= reason;
        return;
      }
    }
    this.role(atUs, node, role, term, leader, reason);
  }

  role(
    atUs: number,
    node: number,
    role: string,
    term: number,
    leader: string | null,
    reason: string,
  ): void {
    const span = this.#current[node];
    const votedFor = span !== undefined && span.term === term ? span.votedFor : null;
    this.#beginSpan({ node, fromUs: atUs, role, term, leader, votedFor, reason: reason || null });
  }

  /** Records that the node went down. It is shown as down until its next state is recorded. */
  down(atUs: number, node: number, reason: string): void {
    if (this.#current[node]?.role === 'down') return;
    const term = this.#current[node]?.term ?? 0;
    const gone = { role: 'down', term, leader: null, votedFor: null, reason };
    this.#beginSpan({ node, fromUs: atUs, ...gone });
  }

  /** Records that the node restarted. Its role is shown as unknown until it reports one. */
  restarted(atUs: number, node: number): void {
    const span = this.#current[node];
    if (span?.role !== 'down') return;
    const { term } = span;
    const restarted = { role: 'unknown', term, leader: null, votedFor: null, reason: 'restarted' };
    this.#beginSpan({ node, fromUs: atUs, ...restarted });
  }

  mark(atUs: number, node: number, kind: string, text: string): void {
    if (this.#marks.length >= maxMarks) this.droppedMarks++;
    else this.#marks.push({ atUs, node, kind, text });
  }

  #beginSpan(next: Span): void {
    const span = this.#current[next.node];
    const isSame =
      span !== undefined &&
      span.role === next.role &&
      span.term === next.term &&
      span.leader === next.leader &&
      span.votedFor === next.votedFor;
    if (isSame) {
      if (next.reason !== null) span.reason ??= next.reason;
      return;
    }
    if (this.#spans.length >= maxSpans) {
      this.droppedSpans++;
      return;
    }
    this.#current[next.node] = next;
    this.#spans.push(next);
  }

  #advance(atUs: number, node: number, state: StateSummary): void {
    const rows = this.#progress[node] ?? [];
    const last = rows.at(-1);
    const { lastIndex, durableIndex, commitIndex, appliedIndex } = state;
    const isSame =
      last !== undefined &&
      last.lastIndex === lastIndex &&
      last.durableIndex === durableIndex &&
      last.commitIndex === commitIndex &&
      last.appliedIndex === appliedIndex;
    if (isSame) return;
    const next = { lastIndex, durableIndex, commitIndex, appliedIndex };
    const isClose = rows.length > 1 && last !== undefined && atUs - last.atUs < this.progressUs;
    if (isClose) {
      Object.assign(last, next);
      return;
    }
    rows.push({ atUs, ...next });
    this.#progressCount++;
    if (this.#progressCount > maxProgress) this.#downsample();
  }

  /** Downsamples the log index history: doubles `progressUs`, and merges changes that are closer together than that. */
  #downsample(): void {
    this.progressUs = Math.max(1000, this.progressUs * 2);
    this.#progressCount = 0;
    for (const rows of this.#progress) {
      const kept: Progress[] = [];
      for (const row of rows) {
        const last = kept.at(-1);
        const isClose = last !== undefined && row.atUs - last.atUs < this.progressUs;
        if (isClose) Object.assign(last, { ...row, atUs: last.atUs });
        else kept.push(row);
      }
      rows.length = 0;
      for (const row of kept) rows.push(row);
      this.#progressCount += rows.length;
    }
  }

  encodeSpans(values: ValueTable): SpanColumns {
    const column = (of: (span: Span) => number) => encodeBounded(this.#spans.map(of));
    return {
      node: column(({ node }) => node),
      fromUs: column(({ fromUs }) => fromUs),
      role: column(({ role }) => values.add(role)),
      term: column(({ term }) => term),
      reason: column(({ reason }) => values.add(reason)),
      leader: column(({ leader }) => values.add(leader)),
      votedFor: column(({ votedFor }) => values.add(votedFor)),
    };
  }

  encodeProgress(): readonly ProgressColumns[] {
    return this.#progress.map((rows) => ({
      atUs: encodeBounded(rows.map(({ atUs }) => atUs)),
      lastIndex: encodeBounded(rows.map(({ lastIndex }) => lastIndex)),
      durableIndex: encodeBounded(rows.map(({ durableIndex }) => durableIndex)),
      commitIndex: encodeBounded(rows.map(({ commitIndex }) => commitIndex)),
      appliedIndex: encodeBounded(rows.map(({ appliedIndex }) => appliedIndex)),
    }));
  }

  encodeMarks(values: ValueTable): MarkColumns {
    const column = (of: (mark: Mark) => number) => encodeBounded(this.#marks.map(of));
    return {
      atUs: column(({ atUs }) => atUs),
      node: column(({ node }) => node),
      kind: column(({ kind }) => values.add(kind)),
      text: column(({ text }) => values.add(text)),
    };
  }
}

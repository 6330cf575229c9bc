/** Collects everything that the report needs from a trace, in one pass. */

import type { ConditionSpan, Fault, RoleSpan } from '../../../../observe/pages/timeline.ts';
import type { TraceEvent } from '../../../../observe/trace/format.ts';
import { FaultSpans } from '../fault-spans.ts';
import type { SendTimes } from './input.ts';
import { RoleSpans } from './lanes.ts';
import { ConditionSpans } from './trace-faults.ts';

export interface TraceSummary {
  /** Each node's roles over time. Nodes that have no events in the trace are absent. */
  readonly roles: ReadonlyMap<string, readonly RoleSpan[]>;
  readonly conditions: ReadonlyMap<string, readonly ConditionSpan[]>;
  readonly faults: readonly Fault[];
  /** The send times of the messages between servers; null if the trace has no such messages. */
  readonly sends: SendTimes | null;
  /** Messages between servers that were lost. */
  readonly lost: number;
}

/** Accumulates the report's roles, faults and message counts from trace events, which must arrive in time order. */
export class TraceSummarizer {
  readonly #roles = new RoleSpans();
  readonly #conditions = new ConditionSpans();
  readonly #faults = new FaultSpans();
  readonly #violations: Fault[] = [];
  readonly #messages: MessageCounter;
  #endMs = 0;

  constructor(nodes: readonly string[]) {
    this.#messages = new MessageCounter(nodes);
  }

  /** The time of the last event. */
  get endMs(): number {
    return this.#endMs;
  }

  record(event: TraceEvent): void {
    this.#endMs = Math.max(this.#endMs, event.timeMs);
    this.#roles.record(event);
    this.#conditions.record(event);
    this.#messages.record(event);
    // A `restarted` event only reports that a node is back up, so it is not shown as a fault.
    if (event.kind === 'fault' && event.fault !== 'restarted') {
      this.#faults.record(event.timeMs, event);
    }
    if (event.kind === 'broken') {
      const { timeMs, node, rule } = event;
      const text = `${rule}${node === null ? '' : ` (${node})`}`;
      this.#violations.push({ kind: 'broken rule', fromMs: timeMs, toMs: timeMs, text });
    }
  }

  finish(durationMs: number): TraceSummary {
    return {
      roles: this.#roles.finish(durationMs),
      conditions: this.#conditions.finish(durationMs),
      faults: this.#faultsUntil(durationMs),
      sends: this.#messages.finish(),
      lost: this.#messages.lost,
    };
  }

  /**
   * All faults and invariant violations, sorted by time. A fault with no recorded end extends to the end of the run.
   */
  #faultsUntil(durationMs: number): readonly Fault[] {
    const faults = this.#faults.all.map(({ event, from, to }): Fault => {
      const { fault: kind, text } = event;
      return { kind, fromMs: from, toMs: Math.max(from, to ?? durationMs), text };
    });
    return [...faults, ...this.#violations].sort((a, b) => a.fromMs - b.fromMs || a.toMs - b.toMs);
  }
}

/** Counts messages between servers. */
class MessageCounter {
  readonly #servers: ReadonlySet<string>;
  readonly #timesMs: number[] = [];
  readonly #byType = new Map<string, number>();
  readonly #inFlight = new Set<number>();
  #lost = 0;

  constructor(nodes: readonly string[]) {
    this.#servers = new Set(nodes);
  }

  get lost(): number {
    return this.#lost;
  }

  record(event: TraceEvent): void {
    if (event.kind === 'lose' && this.#inFlight.delete(event.id)) this.#lost++;
    if (event.kind === 'receive') this.#inFlight.delete(event.id);
    if (event.kind !== 'send') return;
    const { id, from, to, body, timeMs } = event;
    if (!this.#servers.has(from) || !this.#servers.has(to)) return;
    this.#inFlight.add(id);
    this.#timesMs.push(timeMs);
    this.#byType.set(body.type, (this.#byType.get(body.type) ?? 0) + 1);
  }

  finish(): SendTimes | null {
    if (this.#timesMs.length === 0) return null;
    return { timesMs: this.#timesMs, byType: [...this.#byType] };
  }
}

/** Computes the statistics of a run from its history and its network traffic. */

import type { Json } from '../../../machine/json.ts';
import { isNegativeReply } from '../workload/observation.ts';
import type { ClientEvent, HistoryEvent } from './history.ts';

export interface Counts {
  readonly invoked: number;
  readonly ok: number;
  readonly fail: number;
  readonly info: number;
}

/** Latencies of operations that ended ok, from invocation to reply. Null when there are none. */
export interface LatencyMs {
  readonly median: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}

export interface OperationStatistics extends Counts {
  readonly latencyMs: LatencyMs | null;
}

/** An operation with its completion, for plots and diagrams. */
export interface CompletedOperation {
  /** The operation's position in invocation order, starting at 0. Traces use this number as the operation's ID. */
  readonly number: number;
  readonly process: number;
  readonly f: ClientEvent['f'];
  readonly type: 'ok' | 'fail' | 'info';
  /** Whether the operation succeeded, or failed with a valid answer: a missing key or a compare-and-set mismatch. */
  readonly isAnswered: boolean;
  readonly key: ClientEvent['key'];
  /** The value that was read, or the value of the request. */
  readonly value: Json;
  /** The operation's error, or null if it succeeded. */
  readonly error: Json;
  readonly startMs: number;
  readonly durationMs: number;
  /** The operation was invoked after the final recovery period. */
  readonly isFinal: boolean;
}

export interface MessageCounts {
  /** Messages between nodes, or between nodes and services. */
  readonly servers: number;
  readonly clients: number;
  /** Messages dropped by a partition, at a node that was down, or at a paused node with a full queue. */
  readonly lost: number;
  /** How many of the `lost` messages were dropped because a paused node's queue was full. */
  readonly overflowed: number;
}

/** The number of faults; an event that hits three nodes counts three times. */
export interface FaultStatistics {
  /** The number of partitions. */
  readonly partitions: number;
  readonly kills: number;
  readonly pauses: number;
  /** Nodes that were restarted and answered `init`. */
  readonly restarts: number;
  /** The time from restarting a node until it replies to `init`. Null if no node was restarted. */
  readonly restartMs: { readonly median: number; readonly max: number } | null;
}

export interface Statistics {
  readonly all: OperationStatistics;
  readonly byFunction: { readonly [f: string]: OperationStatistics };
  /** The share of invoked operations that ended ok. */
  readonly availability: number;
  /** The longest interval of the run in which no operation succeeded. */
  readonly longestWithoutOkMs: number;
  readonly faults: FaultStatistics;
  readonly messages: MessageCounts & { readonly serverMessagesPerOperation: number };
}

/** @param functions the names of all operation types in the workload, including any that were never invoked */
export function computeStatistics(
  events: readonly HistoryEvent[],
  messages: MessageCounts,
  functions: readonly string[],
): Statistics {
  const operations = completedOperations(events);
  const invoked = events.filter((event) => event.type === 'invoke');
  const of = (f: string): OperationStatistics =>
    summarize(
      invoked.filter((event) => event.f === f).length,
      operations.filter((operation) => operation.f === f),
    );
  const all = summarize(invoked.length, operations);
  return {
    all,
    byFunction: Object.fromEntries(functions.map((f) => [f, of(f)])),
    availability: ratio(all.ok, all.invoked),
    longestWithoutOkMs: longestWithoutOk(withoutFinalPhase(events)),
    faults: countFaults(events),
    messages: {
      ...messages,
      serverMessagesPerOperation: ratio(messages.servers, all.invoked),
    },
  };
}

/** Returns the events before the final recovery period, in which clients are deliberately idle. */
function withoutFinalPhase(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const isFinal = (event: HistoryEvent): boolean => 'final' in event;
  if (!events.some(isFinal)) return events;
  const last = events.findLastIndex((event) => event.process !== 'nemesis' && !isFinal(event));
  return events.slice(0, last + 1);
}

function longestWithoutOk(events: readonly HistoryEvent[]): number {
  const times = events.filter(({ type }) => type === 'ok').map(({ time }) => time / 1e6);
  let maxGapMs = 0;
  let before = 0;
  for (const time of [...times, (events.at(-1)?.time ?? 0) / 1e6]) {
    maxGapMs = Math.max(maxGapMs, time - before);
    before = time;
  }
  return round(maxGapMs);
}

function countFaults(events: readonly HistoryEvent[]): FaultStatistics {
  const counts = { partitions: 0, kills: 0, pauses: 0 };
  const restartsMs: number[] = [];
  for (const event of events) {
    if (event.process !== 'nemesis') continue;
    if (event.f === 'start-partition') counts.partitions++;
    if (event.f === 'kill') counts.kills += event.value.nodes.length;
    if (event.f === 'pause') counts.pauses += event.value.nodes.length;
    if (event.f === 'restarted') restartsMs.push(event.value.ms);
  }
  restartsMs.sort((a, b) => a - b);
  const restartMs = { median: quantile(restartsMs, 0.5), max: quantile(restartsMs, 1) };
  return {
    ...counts,
    restarts: restartsMs.length,
    restartMs: restartsMs.length === 0 ? null : restartMs,
  };
}

/** Pairs each invocation with its completion. */
export function completedOperations(events: readonly HistoryEvent[]): CompletedOperation[] {
  const open = new Map<number, { readonly number: number; readonly startNs: number }>();
  const operations: CompletedOperation[] = [];
  let invoked = 0;
  for (const event of events) {
    if (event.process === 'nemesis') continue;
    const { process, type, f, key, value, error = null } = event;
    if (type === 'invoke') {
      open.set(process, { number: invoked++, startNs: event.time });
      continue;
    }
    const { number, startNs } = open.get(process) ?? { number: invoked, startNs: event.time };
    operations.push({
      number,
      process,
      f,
      key,
      value,
      error,
      type,
      isAnswered: type === 'ok' || isNegativeReply(event.error),
      startMs: startNs / 1e6,
      durationMs: (event.time - startNs) / 1e6,
      isFinal: event.final === true,
    });
  }
  return operations;
}

function summarize(
  invoked: number,
  operations: readonly CompletedOperation[],
): OperationStatistics {
  const count = (type: CompletedOperation['type']): number =>
    operations.filter((operation) => operation.type === type).length;
  const durations = operations
    .filter(({ type }) => type === 'ok')
    .map(({ durationMs }) => durationMs)
    .sort((a, b) => a - b);
  return {
    invoked,
    ok: count('ok'),
    fail: count('fail'),
    info: count('info'),
    latencyMs:
      durations.length === 0
        ? null
        : {
            median: quantile(durations, 0.5),
            p95: quantile(durations, 0.95),
            p99: quantile(durations, 0.99),
            max: quantile(durations, 1),
          },
  };
}

/** Returns the `q` quantile of the sorted values, using the nearest-rank method. */
function quantile(sorted: readonly number[], q: number): number {
  const rank = Math.max(1, Math.ceil(q * sorted.length));
  return round(sorted[rank - 1] ?? 0);
}

function ratio(part: number, whole: number): number {
  return whole === 0 ? 0 : round(part / whole);
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000;
}

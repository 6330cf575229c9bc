/** Writes the HTML pages of a store test: the standard report and the minimal counterexample. */

import { describeResult } from '../../../src/lab/check/checker/index.ts';
import { plural } from '../../../src/lab/model/counts.ts';
import type { ClientEvent } from '../../../src/lab/model/history/history.ts';
import {
  completedOperations,
  computeStatistics,
} from '../../../src/lab/model/history/statistics.ts';
import type { RunDirectory } from '../../../src/lab/run/harness/run-directory.ts';
import type { RunRecord } from '../../../src/lab/show/runs/run-record.ts';
import { writeRunPages } from '../../../src/lab/show/runs/write-run-pages.ts';
import type { ConditionSpan, Fault } from '../../../src/observe/pages/timeline.ts';
import { type Call, showWrites } from './checker/checker.ts';
import type { Write } from './checker/timeline.ts';
import type { InjectedFault } from './fault-context.ts';
import { checkRegisters, minimalCounterexample, registerEvents } from './registers.ts';

export interface StoreReport {
  readonly directory: RunDirectory;
  readonly names: readonly string[];
  readonly facts: readonly (readonly [name: string, value: string])[];
  readonly calls: readonly Call[];
  /** The violations that the checkers have found. */
  readonly violations: readonly string[];
  readonly injected: readonly InjectedFault[];
  readonly startMs: number;
  readonly endMs: number;
}

/** The maximum number of violations listed in the report. */
const maxReasons = 10;

/**
 * Writes the pages, and the history in the standard format.
 *
 * @returns the lines of the minimal counterexample; empty if there is none
 */
export function writeReport(report: StoreReport): readonly string[] {
  const { directory, names, violations, facts: settings, endMs, startMs } = report;
  const calls = report.calls.map((call) => ({
    ...call,
    startMs: call.startMs - startMs,
    endMs: call.endMs - startMs,
  }));
  const events = registerEvents(calls);
  directory.writeLines(
    'history.jsonl',
    events.map((event) => JSON.stringify(event)),
  );
  const found = violations.length === 0 || events.length === 0 ? null : checkRegisters(calls);
  const requestEvents = callEvents(calls);
  const { messages: _, ...statistics } = computeStatistics(requestEvents, noMessages, [
    'read',
    'txn',
  ]);
  const counterexample = found && minimalCounterexample(found.checked);
  const more = violations.length - maxReasons;
  const record: RunRecord = {
    title: `store: ${plural(names.length, 'member')}`,
    verdict: violations.length === 0 ? 'valid' : 'invalid',
    validLabel: 'valid',
    reasons: [...violations.slice(0, maxReasons), ...(more > 0 ? [`and ${more} more`] : [])],
    warnings: [],
    settings,
    nodes: names,
    hasRoamingClients: true,
    durationMs: endMs - startMs,
    events: found?.events ?? events,
    operations: completedOperations(requestEvents).map((it) => ({ ...it, node: '' })),
    statistics: { ...statistics, messages: null },
    bound: null,
    checkerStatistics: {},
    answersAlone: false,
    checked: found?.checked ?? null,
    faults: report.injected.map((it): Fault => toFault(it, startMs)),
    roles: new Map(),
    whyNoRoles: "See the members' logs for their roles.",
    conditions: new Map(names.map((name) => [name, conditionsOf(name, report)])),
    sends: null,
    trace: null,
    omitted: [],
  };
  writeRunPages(directory.path, record);
  return counterexample === null ? [] : describeResult(counterexample).split('\n');
}

const noMessages = { servers: 0, clients: 0, lost: 0, overflowed: 0 };

function toFault({ kind, text, fromMs, toMs }: InjectedFault, startMs: number): Fault {
  return { kind, text, fromMs: fromMs - startMs, toMs: toMs - startMs };
}

function conditionsOf(name: string, { injected, startMs }: StoreReport): ConditionSpan[] {
  return injected
    .filter(({ members }) => members.includes(name))
    .map(({ kind, text, fromMs, toMs }) => ({
      fromMs: fromMs - startMs,
      toMs: toMs - startMs,
      text: `${kind}: ${text}`,
      condition: kind === 'pause' ? 'paused' : 'down',
    }));
}

/** Converts each client request into one invocation and one completion event, for the report's statistics. */
function callEvents(calls: readonly Call[]): ClientEvent[] {
  const events = calls.flatMap((call): ClientEvent[] => {
    const { id, writes, reads, startMs, endMs, answer, drawn } = call;
    const type = answer.kind === 'ok' ? 'ok' : answer.kind === 'refused' ? 'fail' : 'info';
    const common = {
      process: id,
      f: writes.length === 0 && drawn === undefined ? 'read' : 'txn',
      key: [...new Set([...reads, ...writes.map(({ key }: Write) => key)])].sort().join(' '),
      value: writes.length === 0 ? null : showWrites(writes),
    };
    return [
      { ...common, type: 'invoke', time: startMs * 1e6 },
      { ...common, type, time: endMs * 1e6 },
    ];
  });
  return events.sort((a, b) => a.time - b.time);
}

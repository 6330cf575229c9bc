/** Computes the verdict of a run, with its reasons and statistics. */

import type {
  CheckContext,
  WorkloadDefinition,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import {
  type AvailabilityBound,
  availabilityBound,
  type ClassifiedOperation,
  classifyOperations,
} from '../../model/history/availability-bound.ts';
import { type ClientEvent, type HistoryEvent, silencedIn } from '../../model/history/history.ts';
import {
  computeStatistics,
  type MessageCounts,
  type Statistics,
} from '../../model/history/statistics.ts';
import {
  type Availability,
  type HarnessOptions,
  timeoutOf,
  type Verdict,
} from './harness-options.ts';

export interface FinishedRun {
  readonly events: readonly HistoryEvent[];
  readonly messages: MessageCounts;
  /** Descriptions of the nodes' Maelstrom protocol violations. */
  readonly protocolViolations: readonly string[];
  /** Descriptions of the nodes that have stopped for good. */
  readonly halts?: readonly string[];
  /** The directory of the run's results. */
  readonly directory?: string;
}

export interface CheckedRun {
  readonly verdict: Verdict;
  readonly reasons: readonly string[];
  readonly claim: string;
  readonly statistics: Statistics;
  readonly operations: readonly ClassifiedOperation[];
  readonly bound: AvailabilityBound;
  readonly judgement: WorkloadResult;
}

/** The maximum number of protocol violations listed in the verdict. */
const maxProtocolViolations = 5;

export function checkRun(options: HarnessOptions, run: FinishedRun): CheckedRun {
  const { workload, nodes, concurrency, latency, consistencyModels } = options;
  const { events, messages, protocolViolations, halts = [], directory } = run;
  const statistics = computeStatistics(events, messages, workload.functions);
  const operations = classifyOperations(events, {
    nodes,
    concurrency,
    clientTimeoutMs: timeoutOf(options),
    latencyMs: latency.meanMs,
    answersAlone: workload.answersAlone?.(consistencyModels) ?? false,
  });
  const context = { nodes, concurrency, consistencyModels, directory };
  const judgement = checkWorkloadHistory(workload, events, context);
  const findings: Finding[] = [
    ...protocolViolations.slice(0, maxProtocolViolations).map(invalid),
    // What the clients saw may be correct, but the run has not tested the cluster that it should.
    ...halts.map((reason): Finding => ({ verdict: 'unknown', reason })),
    ...judgement.reasons.map((reason) => ({ verdict: judgement.verdict, reason })),
    ...checkAvailability(statistics, options.availability),
  ];
  // A missing success matters only if nothing else explains the run. With --play, the user decides what a run contains.
  if (findings.length === 0 && !(options.play && statistics.all.ok > 0))
    findings.push(...checkSuccesses(statistics));
  const verdicts = [judgement.verdict, ...findings.map(({ verdict }) => verdict)];
  return {
    verdict: worstOf(verdicts),
    reasons: findings.map(({ reason }) => reason),
    claim: workload.claim(context),
    statistics,
    operations,
    bound: availabilityBound(operations),
    judgement,
  };
}

/**
 * Applies the checker of a workload to a history that may also contain faults.
 *
 * @param lineNumbers each event's line in the history file; defaults to one event per line
 */
export function checkWorkloadHistory(
  workload: WorkloadDefinition,
  events: readonly HistoryEvent[],
  context: Omit<CheckContext, 'lineOf' | 'silenced'>,
  lineNumbers: readonly number[] = [],
): WorkloadResult {
  const lines = new Map<HistoryEvent, number>();
  const clientEvents: ClientEvent[] = [];
  events.forEach((event, position) => {
    lines.set(event, lineNumbers[position] ?? position + 1);
    if (event.process !== 'nemesis') clientEvents.push(event);
  });
  const fullContext = {
    ...context,
    lineOf: (event: ClientEvent) => lines.get(event) ?? 0,
    silenced: new Set(silencedIn(events).map(({ node }) => node)),
  };
  const checkResult = workload.check(clientEvents, fullContext);
  const { advisoryModels: extraModels = [] } = workload;
  const wantsAdvisory = checkResult.verdict === 'valid' && context.consistencyModels.length === 0;
  if (!wantsAdvisory || extraModels.length === 0 || clientEvents.length === 0) return checkResult;
  const advisory = workload.check(clientEvents, { ...fullContext, consistencyModels: extraModels });
  const [reason = ''] = advisory.reasons[0]?.split('\n') ?? [];
  const advisoryText = advisory.verdict === 'valid' ? 'valid' : `${advisory.verdict}: ${reason}`;
  return {
    ...checkResult,
    figures: { ...checkResult.figures, [`if held to ${extraModels.join(', ')}`]: advisoryText },
  };
}

/** Checks a standalone history. Like `checkWorkloadHistory`, but the verdict is `unknown` if no operation succeeded. */
export function checkRecordedHistory(
  ...args: Parameters<typeof checkWorkloadHistory>
): WorkloadResult {
  const checkResult = checkWorkloadHistory(...args);
  const [, events] = args;
  const count = (type: HistoryEvent['type']): number =>
    events.filter((event) => event.process !== 'nemesis' && event.type === type).length;
  const reason = noSuccessReason(count('invoke'), count('ok'));
  if (reason === null || checkResult.verdict === 'invalid') return checkResult;
  return { ...checkResult, verdict: 'unknown', reasons: [reason] };
}

/** If no operation succeeded, returns a message that the history is inconclusive. Otherwise returns null. */
export function noSuccessReason(invoked: number, ok: number): string | null {
  if (ok > 0) return null;
  return invoked === 0
    ? 'There are no operations, so there is nothing to check.'
    : `No operation succeeded, out of ${invoked}, so the history is inconclusive.`;
}

interface Finding {
  readonly verdict: Verdict;
  readonly reason: string;
}

function invalid(reason: string): Finding {
  return { verdict: 'invalid', reason };
}

function worstOf(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes('invalid')) return 'invalid';
  return verdicts.includes('unknown') ? 'unknown' : 'valid';
}

/** Requires a success for each operation type, because a system that rejects everything is trivially safe. */
function checkSuccesses({ all, byFunction }: Statistics): Finding[] {
  return Object.entries(byFunction)
    .filter(([, { ok }]) => ok === 0)
    .map(([f, { invoked }]) => {
      // A cas succeeds only if it guesses the value, about one time in five.
      const mayBeChance = all.ok > 0 && invoked < 50;
      const advice = mayBeChance ? '. For more attempts, raise --rate or --time-limit' : '';
      const reason = `no ${f} succeeded, out of ${invoked}, so the history is inconclusive${advice}`;
      return { verdict: 'unknown', reason };
    });
}

function checkAvailability({ all }: Statistics, required: Availability | null): Finding[] {
  if (required === null || all.invoked === 0) return [];
  const minFraction = required === 'total' ? 1 : required;
  if (all.ok >= minFraction * all.invoked) return [];
  // Round down, so that an availability just below the requirement is not printed as meeting it.
  const percent = Math.floor((1000 * all.ok) / all.invoked) / 10;
  const requiredText =
    required === 'total' ? 'all of them (--availability total)' : `${100 * required} %`;
  return [
    invalid(
      `${all.ok} of ${all.invoked} operations succeeded, ${percent} %; asked for: ${requiredText}`,
    ),
  ];
}

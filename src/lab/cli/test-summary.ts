/** The text that `raftwright test` prints before and after a run. */

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { print } from '../../cli/print.ts';
import { messageOf } from '../../common/message-of.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import { guideAnchors } from '../../observe/pages/cluster/events.ts';
import type { AnswersAlone } from '../model/history/availability-bound.ts';
import {
  type HarnessOptions,
  type HarnessResult,
  verdictLine,
} from '../run/harness/harness-options.ts';
import { RunFiles } from '../run/recorded/files.ts';
import { readHarnessRun } from '../run/recorded/harness-run.ts';
import { percent, whyAnsweredAnyway } from '../show/pages/report/formatting.ts';
import type { InvariantResult } from '../show/runs/traced-cluster.ts';
import { writeRunPages } from '../show/runs/write-run-pages.ts';
import { cliCommand, pagePath } from '../teach/course/files.ts';
import { formatStatistics } from './workload-flags.ts';

/** A valid run that has served a smaller share of the servable requests gets a warning. */
const minServedShare = 0.5;

export function describeRun(options: HarnessOptions): string {
  const { nodes, concurrency, rate, timeLimitSeconds, faults, latency, messageCostMs, seed } =
    options;
  const kinds = faults.map((kind) => `${kind}s`).join(', ');
  const first = options.isolateLeader === true ? 'leader isolation, then ' : '';
  return [
    `${options.workload.name}: ${nodes.length === 1 ? '1 node' : `${nodes.length} nodes`}, ${concurrency} clients, ${rate} operations a second for ${timeLimitSeconds} s`,
    options.play === true
      ? 'manual faults'
      : first +
        (faults.length > 0 ? `${kinds} every ${options.nemesisIntervalSeconds} s` : 'no faults'),
    ...(latency.meanMs > 0 ? [`latency ${latency.meanMs} ms, ${latency.distribution}`] : []),
    ...(messageCostMs > 0 ? [`${messageCostMs} ms of CPU time per message`] : []),
    `seed ${seed}`,
  ].join('; ');
}

export function printResult(
  result: HarnessResult,
  { workload, consistencyModels, bin }: HarnessOptions,
): void {
  const { all, longestWithoutOkMs, faults, messages } = result.statistics;
  const { latencyMs } = all;
  print('');
  for (const warning of result.warnings) print(`WARNING: ${warning}`);
  for (const reason of result.reasons) print(reason);
  for (const line of describeOutcomes(result)) print(line);
  const answersAlone = workload.answersAlone?.(consistencyModels) ?? false;
  for (const line of describeBound(result, answersAlone)) print(line);
  for (const line of formatStatistics(result.figures)) print(line);
  if (latencyMs !== null) {
    const { median, p99, max } = latencyMs;
    print(`latency of ok operations: median ${median} ms, p99 ${p99} ms, max ${max} ms`);
  }
  print(`longest gap between successes: ${longestWithoutOkMs.toFixed(0)} ms`);
  const { kills, pauses, restarts, restartMs } = faults;
  if (kills + pauses > 0) print(`nodes killed: ${kills}, paused: ${pauses}`);
  if (restartMs !== null) {
    const { median, max } = restartMs;
    print(
      `nodes restarted: ${restarts}; time to init_ok: median ${median.toFixed(0)} ms, max ${max.toFixed(0)} ms`,
    );
  }
  print(
    `messages between servers: ${messages.servers}, ${messages.serverMessagesPerOperation} per operation; ${messages.lost} lost to faults`,
  );
  if (result.failover !== null) print(result.failover);
  const directory = relative(process.cwd(), result.directory);
  for (const line of describeInvariants(result.invariants, directory)) print(line);
  if (result.unknownFormat !== null) print(result.unknownFormat);
  print(`report: ${directory}/report.html`);
  if (existsSync(join(result.directory, 'counterexample.html'))) {
    print(`why it is not linearizable: ${directory}/counterexample.html`);
  }
  print('');
  if (result.verdict === 'valid' && result.invariants?.violations.length) {
    print('WARNING: the nodes violated Raft’s invariants (see above), although no client noticed.');
  } else if (result.verdict === 'valid' && (result.invariants ?? result.unknownFormat) !== null) {
    const format = result.invariants?.format;
    if (format !== 'own') print(describeGrader(bin, format === 'course'));
  }
  if (result.verdict === 'valid') for (const line of describeUnavailability(result)) print(line);
  print(verdictLine(result, 'above'));
}

/** Writes the report of a run up to its failure, and prints what it shows. */
export function reportAbortedRun(path: string): void {
  const directory = relative(process.cwd(), path);
  try {
    const run = readHarnessRun(new RunFiles(path));
    writeRunPages(path, run);
    for (const line of describeInvariants(run.traced?.invariants ?? null, directory)) print(line);
    print(`report up to the failure: ${directory}/report.html`);
  } catch (error) {
    // The node's failure matters more, so it keeps the exit status.
    print(`cannot write the report: ${messageOf(error)}`);
  }
  print(`the nodes’ stderr: ${directory}/node-logs`);
}

/** The verdict covers only safety, which a cluster that serves almost nothing satisfies too. */
export function describeUnavailability({ bound, statistics, elections }: HarnessResult): string[] {
  if (bound.attainable === 0 || bound.attainedShare >= minServedShare) return [];
  const gapSeconds = (statistics.longestWithoutOkMs / 1000).toFixed(1);
  const warning = `WARNING: only ${percent(bound.attainedShare)} of the servable requests were served, and the longest gap was ${gapSeconds} s.`;
  return [elections === null ? warning : `${warning} ${elections}`];
}

/** Warns a learner that a valid run proves little. */
function describeGrader(bin: string, isCourseFormat: boolean): string {
  const grader = isCourseFormat
    ? `The course’s grader provokes them: ${cliCommand()} course check ${shellQuote(relative('.', bin))}`
    : `The course’s grader provokes them, in programs that use its format: ${pagePath('course/README.md')}`;
  return `A valid run proves little, because most Raft bugs need rare timing. ${grader}`;
}

/**
 * Formats the operation counts by outcome. Negative replies (cas mismatch or missing key) count as served, although the
 * history records them as `fail`.
 */
function describeOutcomes({ statistics, bound }: HarnessResult): string[] {
  const { invoked, ok, fail, info } = statistics.all;
  const { attained, unattainable, uncertain } = bound;
  const answered = attained + unattainable.answered + uncertain.answered;
  const negative = answered - ok;
  const share = percent(answered / Math.max(1, invoked));
  if (negative === 0)
    return [`${invoked} operations: ${ok} ok, ${fail} fail, ${info} info`, `${share} ok`];
  return [
    `${invoked} operations: ${ok} ok, ${negative} negative replies, ${fail - negative} fail, ${info} info`,
    `${share} served, including negative replies (cas mismatch or missing key)`,
  ];
}

function describeBound(
  { bound, forwardsAsClient }: HarnessResult,
  answersAlone: AnswersAlone,
): string[] {
  const { attainable, attained, attainedShare, unattainable } = bound;
  if (attainable === 0) return ['no request was servable under these faults'];
  const lines = [
    `${percent(attainedShare)} of the servable requests were served: ${attained} of ${attainable}`,
  ];
  if (unattainable.answered > 0) {
    lines.push(
      `${unattainable.answered} served ${whyAnsweredAnyway(answersAlone, forwardsAsClient)}`,
    );
  }
  return lines;
}

/** Formats the result of checking Raft's invariants, with links to the HTML reports in `directory`. */
export function describeInvariants(
  invariants: InvariantResult | null,
  directory: string,
): string[] {
  if (invariants === null) return [];
  if (invariants.violations.length === 0) return describeCoverage(invariants);
  const blocks = invariants.violations.flatMap(({ atMs, text, evidence = [], lesson }) => [
    '',
    `${(atMs / 1000).toFixed(2)} s: ${text}`,
    ...evidence.map((line) => `  ${line}`),
    `  cluster: ${pathToFileURL(join(directory, 'report.html'))}#ms=${atMs}`,
    `  guide: ${pathToFileURL(join(directory, 'guide.html'))}#${guideAnchors[lesson]}`,
  ]);
  return [...blocks, ''];
}

/** Names the rules that held, apart from those whose checks had nothing to examine. */
function describeCoverage({ coverage: { tested, untested }, warnings }: InvariantResult): string[] {
  const held =
    tested.length > 0 ? `held in all checked messages: ${tested.join(', ')}` : 'none was tested';
  const groups = [...new Set(untested.map(({ reason }) => reason))].map((reason) => {
    const rules = untested.filter((it) => it.reason === reason).map(({ rule }) => rule);
    return `${rules.join(', ')} (${reason})`;
  });
  return [
    `Raft’s invariants: ${held}${warnings.length > 0 ? '; see the warnings above' : ''}`,
    ...(groups.length > 0 ? [`not tested by this run: ${groups.join('; ')}`] : []),
  ];
}

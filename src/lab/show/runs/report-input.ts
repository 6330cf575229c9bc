/** Converts the record of a run to the input of its report. */

import type { Json } from '../../../machine/json.ts';
import type { NodeLane } from '../../../observe/pages/timeline.ts';
import type { Link, ReportInput, ReportOperation } from '../pages/report/input.ts';
import { clusterOfRun } from './cluster-of-run.ts';
import type { RunRecord } from './run-record.ts';

export function reportInput(
  run: RunRecord,
  links: readonly Link[],
  diagram: string | null,
): ReportInput {
  const { roles, conditions, nodes } = run;
  const lanes = nodes.map(
    (node): NodeLane => ({
      node,
      roles: roles.get(node) ?? [],
      conditions: conditions.get(node) ?? [],
    }),
  );
  const hasRoles = lanes.some((lane) => lane.roles.length > 0);
  return {
    title: run.title,
    verdict: run.verdict,
    validLabel: run.validLabel,
    claim: run.claim ?? 'no check found a violation',
    reasons: run.reasons,
    warnings: run.warnings,
    settings: run.settings,
    links,
    diagram,
    nodes,
    durationMs: run.durationMs,
    statistics: run.statistics,
    bound: run.bound,
    checkerStatistics: Object.entries(run.checkerStatistics).map(([name, value]) => [
      name,
      showText(value),
    ]),
    answersAlone: run.answersAlone,
    forwardsAsClient: run.traced?.forwardsAsClient,
    operations: operationsOf(run),
    faults: run.faults,
    lanes,
    whyNoRoles: hasRoles || lanes.length === 0 ? null : run.whyNoRoles,
    sends: run.sends,
    cluster: clusterOfRun(run),
    omitted: [...run.omitted, ...(run.samples?.problems ?? []), ...openOperations(run)],
  };
}

function operationsOf({ operations, nodes }: RunRecord): ReportOperation[] {
  return operations
    .map((it): ReportOperation => {
      const { number, process, f, key, type, isAnswered, isFinal, startMs, durationMs } = it;
      return {
        id: number,
        process: String(process),
        node: it.node ?? nodeOfProcess(process, nodes),
        f: isFinal ? `${f} (final)` : f,
        key: key === null ? '' : showText(key),
        value: describeValue(it),
        type,
        isAnswered,
        attainability: it.attainability ?? null,
        error: type === 'ok' ? null : describeError(it.error),
        startMs,
        durationMs,
      };
    })
    .sort((a, b) => a.startMs - b.startMs);
}

/**
 * The node that a client process sends its requests to. Processes are assigned to nodes round-robin, including the new
 * process that replaces one whose operation had an unknown outcome.
 */
export function nodeOfProcess(process: number, nodes: readonly string[]): string {
  return nodes[process % nodes.length] ?? '';
}

function describeValue({ f, type, value }: RunRecord['operations'][number]): string {
  if (type !== 'ok' && value === null) return '';
  if (f === 'cas' && Array.isArray(value) && value.length === 2) {
    return `${show(value[0] ?? null)} → ${show(value[1] ?? null)}`;
  }
  return show(value);
}

/** Formats a value as JSON, except that a string is shown without quotes. */
function showText(value: Json): string {
  return typeof value === 'string' ? value : show(value);
}

function describeError(error: Json): string {
  if (error === null) return '';
  if (typeof error === 'string') return error;
  if (Array.isArray(error))
    return error.map((it) => (typeof it === 'string' ? it : show(it))).join(' ');
  return show(error);
}

function show(value: Json): string {
  return JSON.stringify(value);
}

function openOperations({ statistics, operations }: RunRecord): string[] {
  const open = statistics.all.invoked - operations.length;
  if (open <= 0) return [];
  const what = open === 1 ? '1 operation has' : `${open} operations have`;
  return [`${what} no recorded completion, and therefore no latency to plot.`];
}

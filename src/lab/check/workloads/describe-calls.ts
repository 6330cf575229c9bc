/** Formats client operations for the messages that explain a verdict. */

import { describeProcess } from '../../model/workload/manual-process.ts';
import type { Call } from '../checker/index.ts';
import type { TracedCall } from './calls-of.ts';
import type { CheckContext } from './workload-definition.ts';

/** The maximum number of anomalies of one kind that are described in full. The rest are only counted. */
export const maxDescribed = 5;

/** Identifies an operation by client, node and history lines, for example `process 3 at n1 (lines 120–125)`. */
export function describeClient(call: Call, context: CheckContext): string {
  const { process, invoked, completed } = call;
  const node = nodeOf(call, context);
  const at = node === null ? '' : ` at ${node}`;
  const lines =
    completed === undefined ? `line ${invoked.line}` : `lines ${invoked.line}–${completed.line}`;
  return `${describeProcess(process)}${at} (${lines})`;
}

/** The node that got the request; null when the nodes are not known. */
export function nodeOf({ process }: Call, { nodes, concurrency }: CheckContext): string | null {
  return nodes[(process % Math.max(1, concurrency)) % Math.max(1, nodes.length)] ?? null;
}

/**
 * Lists the distinct nodes that handled some operations, such as `n1, n3`. Lists the client processes if the nodes are
 * unknown.
 */
export function nodesOf(calls: readonly Call[], context: CheckContext): string {
  const names = calls.map((call) => nodeOf(call, context) ?? `process ${call.process}`);
  return [...new Set(names)].sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).join(', ');
}

/** Nodes that answered none of the final operations. */
export function unresponsiveNodes(calls: readonly TracedCall[], context: CheckContext): string[] {
  const final = calls.filter(({ isFinal }) => isFinal);
  const responded = new Set(
    final.filter(({ outcome }) => outcome === 'ok').map((call) => nodeOf(call, context)),
  );
  const queried = new Set(final.map((call) => nodeOf(call, context)));
  return context.nodes.filter(
    (node) => queried.has(node) && !responded.has(node) && !context.silenced?.has(node),
  );
}

/** Describes the first few anomalies, and summarizes the rest in a line such as `and 7 more elements lost`. */
export function describeFindings<Finding>(
  findings: readonly Finding[],
  describe: (finding: Finding) => string,
  what: string,
): string[] {
  const lines = findings.slice(0, maxDescribed).map(describe);
  const more = findings.length - lines.length;
  return more > 0 ? [...lines, `and ${more} more ${what}`] : lines;
}

/** A duration in a readable unit. */
export function showMs(ms: number): string {
  return ms < 10_000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Truncates a string to 60 characters. */
export function truncate(text: string): string {
  return text.length <= 60 ? text : `${text.slice(0, 59)}…`;
}

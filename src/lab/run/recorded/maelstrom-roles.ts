/** Reads the roles of nodes from `node-logs/` of a Maelstrom run, as `bin/raft-node` logs them. */

import { readTextChunks, TextFileError } from '../../../common/text-file.ts';
import type { TraceEvent } from '../../../observe/trace/format.ts';
import { RoleSpans } from '../../show/pages/report/lanes.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import type { RunFiles } from './files.ts';

/**
 * Matches a log line for a halt or a role change, such as `2026-12-21T02:31:07.123Z n1: leader in term 2, leader n1
 * (electionWon)`.
 */
const changePattern =
  /^(\S+Z) \S+: (?:(follower|preCandidate|candidate|leader) in term (\d+), (?:no leader|leader (\S+)) \((\w+)\)$|stopped for good: )/gm;

/** An upper bound on the length of a role change line. */
const maxLineLength = 1000;

/**
 * Reads each node's roles over time from its log. `zeroMs` is the Unix time, in milliseconds, at which the history
 * starts.
 */
export function loggedRoles(
  files: RunFiles,
  { nodes, events, conditions, durationMs }: RunRecord,
  zeroMs: number,
): RunRecord['roles'] {
  const changes = nodes
    .flatMap((node) => [
      ...changesOf(node, files.path(`node-logs/${node}.log`), zeroMs),
      // A killed process logs nothing, so derive crash events from the injected faults.
      ...(conditions.get(node) ?? [])
        .filter(({ condition }) => condition === 'down')
        .map(({ fromMs }): TraceEvent => ({ kind: 'crash', timeMs: fromMs, node })),
    ])
    // Ignore role changes after the test, because the remaining nodes hold elections while Maelstrom shuts the cluster
    // down.
    .filter(({ timeMs }) => events.length === 0 || timeMs < durationMs)
    .sort((a, b) => a.timeMs - b.timeMs);
  const spans = new RoleSpans();
  for (const change of changes) spans.record(change);
  // A run without a history was aborted, so its nodes may have exited right after the last role change.
  return spans.finish(events.length === 0 ? (changes.at(-1)?.timeMs ?? 0) : durationMs);
}

function* changesOf(node: string, path: string, zeroMs: number): Generator<TraceEvent> {
  for (const lines of wholeLinesOf(path)) {
    for (const [, time = '', role, term, leader = null, reason = ''] of lines.matchAll(
      changePattern,
    )) {
      const timeMs = Date.parse(time) - zeroMs;
      yield role === undefined
        ? { kind: 'crash', timeMs, node }
        : { kind: 'role', timeMs, node, role, term: Number(term), leader, reason };
    }
  }
}

/** Yields chunks of complete lines. A missing or binary log is ignored, because the verdict does not need it. */
function* wholeLinesOf(path: string): Generator<string> {
  let rest = '';
  try {
    for (const piece of readTextChunks(path)) {
      const text = rest + piece;
      const end = text.lastIndexOf('\n') + 1;
      yield text.slice(0, end);
      rest = text.slice(end, end + maxLineLength);
    }
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
  }
  yield rest;
}

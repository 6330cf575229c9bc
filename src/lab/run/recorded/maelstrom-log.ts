/**
 * Rebuilds the history of a Maelstrom run from `jepsen.log`. An interrupted run has no `history.edn`.
 *
 * A Jepsen worker logs an invocation before sending the request, and logs a completion only after reporting it to the
 * scheduler. Each logged interval therefore contains the real one. A consistency violation in the rebuilt history is
 * real, but operations that were sequential may appear concurrent, which can hide a violation.
 */

import { EdnError, readEdn } from '../../check/checker/edn.ts';
import type { RunFiles } from './files.ts';
import { type RecordedHistory, readHistoryEvents } from './history-events.ts';

export interface HistoryText {
  readonly text: string;
  /** Whether the history ends before the workload did. */
  readonly isPartial: boolean;
}

/** Shown with every verdict on a rebuilt history. */
export const rebuiltHistoryNote =
  'The history was rebuilt from jepsen.log. Jepsen may log a completion late, so a violation in this history is real, but a violation can be missed.';

/**
 * Matches Jepsen's own log lines, but not node output: `2026-12-27 00:29:22,719{GMT} INFO [jepsen worker 0]
 * jepsen.util: MESSAGE`.
 */
const linePattern = /^(\S+) ([\d:]+),(\d{3})\S*\s+\w+\s+\[jepsen [^\]]*\] jepsen\.[\w.]+: (.*)$/s;
const eventPattern = /^(\d+|:nemesis)\t(:(?:invoke|ok|fail|info))\t([^\t]+)\t([^\t]+)(?:\t(.*))?$/s;
const startMessage = 'Relative time begins now';

/**
 * How much of the log to scan for a first operation. It must reach past the test options and the nodes' startup output.
 */
const headBytes = 512 * 1024;
/**
 * The maximum amount of the log to read, limited by the maximum string length. A longer log gives a partial history.
 */
const maxLogBytes = 500 * 1024 * 1024;

export function hasLoggedHistory(files: RunFiles): boolean {
  return historyFromLog(files.head('jepsen.log', headBytes)) !== null;
}

/** Rebuilds a history from `jepsen.log`, even if the file was cut off in the middle of a UTF-8 character. */
export function readLoggedHistory(files: RunFiles): HistoryText | null {
  return historyFromLog(files.head('jepsen.log', maxLogBytes));
}

/** Converts a log to an EDN history with the same line numbers. Returns null if it has no start time or no events. */
export function historyFromLog(log: string): HistoryText | null {
  if (!log.includes(startMessage)) return null;
  const invocations = new Map<string, string>();
  let startMs: number | null = null;
  let elapsedMs = 0;
  let isPartial = true;
  // A last line without a newline may be truncated and still parse: a read of 12 would become a read of 1.
  const completeLines = log.split(/\r?\n/).slice(0, -1);
  const events = completeLines.map((line) => {
    const [, day, time, ms, message = ''] = linePattern.exec(line) ?? [];
    const loggedMs = Date.parse(`${day}T${time}.${ms}Z`);
    if (Number.isNaN(loggedMs)) return '';
    if (message === startMessage) startMs ??= loggedMs;
    if (message.startsWith('Run complete')) isPartial = false;
    const fields = eventFields(message, invocations);
    if (fields === null || startMs === null) return '';
    // Timestamps can be slightly out of order, because threads read the clock before they lock the log. Trust the line
    // order, and keep the time monotonic.
    elapsedMs = Math.max(elapsedMs, loggedMs - startMs);
    return `{:time ${elapsedMs * 1e6}, ${fields}}`;
  });
  return events.some((event) => event !== '') ? { text: events.join('\n'), isPartial } : null;
}

/**
 * Converts a log message to the EDN fields of an event, or returns null if it is not an event. Tracks each process's
 * pending operation in `invocations`.
 */
function eventFields(message: string, invocations: Map<string, string>): string | null {
  // If a client throws, Jepsen records an `:info` completion, but logs only this warning.
  const [, crashed = ''] = /^Process (\d+) crashed/.exec(message) ?? [];
  const pending = invocations.get(crashed);
  if (invocations.delete(crashed)) {
    return `:process ${crashed}, :type :info, ${pending}, :error "indeterminate"`;
  }
  const [, process, type, f, value, error] = eventPattern.exec(message) ?? [];
  if (process === undefined) return null;
  const operation = `:f ${f}, :value ${value}`;
  if (type === ':invoke') invocations.set(process, operation);
  else invocations.delete(process);
  const fields = `:process ${process}, :type ${type}, ${operation}`;
  return error === undefined ? fields : `${fields}, :error ${errorAsEdn(error)}`;
}

/**
 * Converts a logged error to valid EDN. Clojure's `str` prints keywords and vectors as EDN, but strings without their
 * quotes.
 */
function errorAsEdn(error: string): string {
  try {
    if (/^(:[\w-]+|\[.*\])$/s.test(error) && readEdn(error).length === 1) return error;
  } catch (cause) {
    if (!(cause instanceof EdnError)) throw cause;
  }
  return JSON.stringify(error);
}

/**
 * Like `readHistoryEvents`, but marks no operation as final if the history is incomplete. An interrupted run never
 * waited for the cluster to converge, so its last reads may be stale.
 */
export function parseHistoryText(
  { text, isPartial }: HistoryText,
  functions: readonly string[],
): RecordedHistory {
  const history = readHistoryEvents(text, functions);
  if (!isPartial) return history;
  const events = history.events.map((event) => {
    if (event.process === 'nemesis') return event;
    const { final: _, ...ordinary } = event;
    return ordinary;
  });
  return { ...history, events };
}

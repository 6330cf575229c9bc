/**
 * Finds warnings about nodes in Maelstrom's log. When a node prints a line that is not a message, Maelstrom logs a
 * warning and ignores the node for the rest of the run. The verdict may still be valid, so the warning must be shown.
 * Other warnings from Jepsen and the JVM are listed separately.
 */

import { abbreviate } from '../../run/recorded/abbreviate.ts';

/** The maximum number of distinct warnings whose text is kept. Further warnings are only counted. */
const maxDistinctWarnings = 20;
/** The maximum number of lines kept per log entry. The error message precedes the stack trace. */
const maxEntryLines = 60;
const maxLineLength = 2000;
const maxSummaryLength = 300;

export interface Warning {
  /** The source and the text of the warning, in one line. */
  readonly text: string;
  readonly times: number;
}

export interface LogFindings {
  /** Warnings that indicate a bug in a node. */
  readonly nodeWarnings: readonly Warning[];
  /** All other warnings, such as failed plots, client timeouts and JVM warnings. */
  readonly otherWarnings: readonly Warning[];
}

interface Entry {
  readonly level: string;
  readonly thread: string;
  readonly logger: string;
  readonly lines: string[];
}

/** Matches a console log line: `WARN [2023-08-31 07:34:14,717] n1 stdout - maelstrom.process Error!` */
const consoleEntry = /^(TRACE|DEBUG|INFO|WARN|ERROR|FATAL) \[[^\]]*\] (.*?) - (\S+) ?(.*)$/;
/**
 * Matches a tab-separated line of jepsen.log:
 * `2023-02-25 21:15:31,337{GMT} WARN [n1 stdout] maelstrom.process: Error!`
 */
const fileEntry =
  /^\d{4}-\d\d-\d\d \S+\t(TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\t\[([^\]]*)\] (\S+): ?(.*)$/;

/** Matches a line of a Java stack trace. */
export const stackFrame: RegExp = /^\tat \S/;

/** Matches the names of Maelstrom's per-node threads, such as `node n1` and `n1 stdout`. */
const nodeThread = /^(?:node )?\S+ (?:stdin|stdout|stderr)$|^node \S+$/;
const nodeLoggers = ['maelstrom.process', 'maelstrom.net', 'maelstrom.db', 'maelstrom.client'];
const nodeErrorPattern =
  /not well-formed JSON|Malformed (?:network message|RPC response)|Invalid (?:dest|source) for message|No (?:source|destination) for message|No such node in network|Node \S+ crashed with exit status|:node-crashed|:init-failed|Expected (?:an init_ok|node \S+ to respond)/;

const missingRecipientPattern = /Invalid dest for message|No such node in network/;

/** Parses Maelstrom's log line by line, in console or file format. */
export class LogReader {
  #entry: Entry | null = null;
  /** Whether the test is shutting down. During shutdown, messages to a stopped client or node are expected. */
  #isShuttingDown = false;
  /** The missing-recipient warnings logged since the last client operation. They are harmless if the run has ended. */
  readonly #unclassified: Entry[] = [];
  /** Nodes that the nemesis has killed. Their last output line may be truncated. */
  readonly #killed = new Set<string>();
  readonly #nodeWarnings = new Map<string, number>();
  readonly #otherWarnings = new Map<string, number>();

  push(line: string): void {
    const [, level, thread, logger, text] = consoleEntry.exec(line) ?? fileEntry.exec(line) ?? [];
    if (level === undefined || thread === undefined || logger === undefined) {
      const lines = this.#entry?.lines ?? [];
      if (lines.length < maxEntryLines) lines.push(line.slice(0, maxLineLength));
      return;
    }
    this.#finishEntry();
    this.#entry = { level, thread, logger, lines: [(text ?? '').slice(0, maxLineLength)] };
    if (logger === 'maelstrom.db') this.#trackLifecycle(text ?? '');
    if (thread.startsWith('jepsen worker')) this.#classifyPending(this.#nodeWarnings);
    if (logger === 'jepsen.core' && text?.startsWith('Run complete')) {
      // Jepsen closes its clients before it logs "Run complete", so the pending missing-recipient warnings are
      // harmless.
      this.#classifyPending(this.#otherWarnings);
      this.#isShuttingDown = true;
    }
  }

  #trackLifecycle(text: string): void {
    const [, what, node = ''] = /^(Setting up|Killing|Tearing down) (\S+)/.exec(text) ?? [];
    if (what === 'Killing') this.#killed.add(node);
    if (what === 'Tearing down') this.#isShuttingDown = true;
    if (what === 'Setting up') {
      this.#killed.delete(node);
      this.#isShuttingDown = false;
    }
  }

  /** Returns the collected warnings. Call this once, after the last line. */
  findings(): LogFindings {
    this.#finishEntry();
    this.#classifyPending(this.#nodeWarnings);
    return {
      nodeWarnings: warningsIn(this.#nodeWarnings),
      otherWarnings: warningsIn(this.#otherWarnings),
    };
  }

  #finishEntry(): void {
    const entry = this.#entry;
    this.#entry = null;
    if (entry === null || !['WARN', 'ERROR', 'FATAL'].includes(entry.level)) return;
    const text = entry.lines.join('\n');
    const node = /^(\S+) stdout$/.exec(entry.thread)?.[1] ?? '';
    const isRecipientMissing = missingRecipientPattern.test(text);
    const isTruncated = /not well-formed JSON/.test(text) && this.#killed.has(node);
    if (!isNodeWarning(entry) || isTruncated || (isRecipientMissing && this.#isShuttingDown))
      count(entry, this.#otherWarnings);
    else if (isRecipientMissing) this.#unclassified.push(entry);
    else count(entry, this.#nodeWarnings);
  }

  #classifyPending(counts: Map<string, number>): void {
    for (const entry of this.#unclassified.splice(0)) count(entry, counts);
  }
}

function count(entry: Entry, counts: Map<string, number>): void {
  const text = summary(entry);
  const isKept = counts.has(text) || counts.size < maxDistinctWarnings;
  const key = isKept ? text : 'further distinct warnings';
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

function isNodeWarning({ thread, logger, lines }: Entry): boolean {
  return (
    nodeThread.test(thread) ||
    nodeLoggers.includes(logger) ||
    nodeErrorPattern.test(lines.join('\n'))
  );
}

/** Summarizes a log entry in one line: its thread, its logger, and all text before the stack trace. */
function summary({ thread, logger, lines }: Entry): string {
  const trace = lines.findIndex((line) => stackFrame.test(line));
  const message = lines.slice(0, trace < 0 ? lines.length : trace).join(' ');
  return `${thread} (${logger}): ${toOneLine(message)}`;
}

function toOneLine(text: string): string {
  return abbreviate(text.replace(/\s+/g, ' ').trim(), maxSummaryLength);
}

function warningsIn(counts: ReadonlyMap<string, number>): Warning[] {
  return [...counts].map(([text, times]) => ({ text, times }));
}

/** Extracts the node error from an exception message. Returns null if there is none. */
export function extractNodeError(text: string): string | null {
  const at = text.search(nodeErrorPattern);
  return at < 0 ? null : toOneLine(text.slice(at));
}

/** Returns the warnings in a complete log. */
export function findingsIn(log: string): LogFindings {
  const reader = new LogReader();
  for (const line of log.split(/\r?\n/)) reader.push(line);
  return reader.findings();
}

/** Merges two sets of warnings without double counting, because console output also appears in the log file. */
export function mergeFindings(a: LogFindings, b: LogFindings): LogFindings {
  const merge = (some: readonly Warning[], more: readonly Warning[]): Warning[] => {
    const counts = new Map(some.map(({ text, times }) => [text, times]));
    for (const { text, times } of more) counts.set(text, Math.max(times, counts.get(text) ?? 0));
    return warningsIn(counts);
  };
  return {
    nodeWarnings: merge(a.nodeWarnings, b.nodeWarnings),
    otherWarnings: merge(a.otherWarnings, b.otherWarnings),
  };
}

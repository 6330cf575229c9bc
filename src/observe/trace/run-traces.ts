/** The trace files of a test harness run. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Trace } from './read-trace.ts';
import { FileSink, TraceWriter } from './writer.ts';

/** The trace of the test harness: messages, clients, faults. */
export const harnessTraceName = 'trace.jsonl';

/** The directory with the nodes' own traces, one file each. */
export const nodeTracesName = 'trace';

/** Lists the trace files in a run's directory or any other directory. For a file, returns that file. */
export function tracesAt(path: string): readonly string[] {
  if (!existsSync(path) || !statSync(path).isDirectory()) return [path];
  const runTrace = join(path, harnessTraceName);
  const nodeTraceDirectory = existsSync(runTrace) ? join(path, nodeTracesName) : path;
  // Skip empty files, which are left by processes that were killed before they wrote anything.
  return [runTrace, ...tracesIn(nodeTraceDirectory)].filter(hasContent);
}

function hasContent(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0;
}

function tracesIn(directory: string): readonly string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => name.endsWith('.jsonl'))
    .sort()
    .map((name) => join(directory, name));
}

/** @throws Error when the file cannot be written */
export function writeTrace({ header, events }: Trace, path: string): void {
  const file = new FileSink(path);
  try {
    const writer = new TraceWriter(file);
    writer.writeHeader(header);
    for (const event of events) writer.write(event);
    writer.flush();
  } finally {
    file.close();
  }
}

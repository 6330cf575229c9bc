/** Opens and merges all traces of a test harness run. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  harnessTraceName,
  mergeTraces,
  nodeTracesName,
  readLocatedTrace,
  tracesAt,
  withoutLocations,
} from '../../../observe/trace/index.ts';
import type { RunTrace } from './run-record.ts';

/**
 * Opens the merged trace of the run in `directory`, or returns null if there is none. The trace files are read lazily,
 * and again on each iteration.
 *
 * @throws TraceError with file and line when a trace is malformed; iterating may throw it, too
 */
export function openRunTrace(directory: string): RunTrace | null {
  const candidates = [
    { file: harnessTraceName, path: directory },
    { file: nodeTracesName, path: join(directory, nodeTracesName) },
  ];
  const existing = candidates.find(({ file }) => existsSync(join(directory, file)));
  const files = existing === undefined ? [] : tracesAt(existing.path);
  if (files.length === 0) return null;
  return withoutLocations(mergeTraces(files.map(readLocatedTrace)));
}

/** Reads the traces that nodes with `--trace` have written into the results of a Maelstrom run. */

import { globSync } from 'node:fs';
import { join } from 'node:path';
import { samplesFolder } from '../../../observe/samples/sample.ts';
import {
  mergeTraces,
  readLocatedTrace,
  TraceError,
  withoutLocations,
} from '../../../observe/trace/index.ts';
import type { RunTrace } from '../../show/runs/run-record.ts';

/**
 * Returns null if there are none.
 *
 * @param zeroMs when the history began, in milliseconds since 1970. The events' times count from then
 */
export function openNodeTraces(directory: string, zeroMs: number): RunTrace | null {
  const traces = globSync('**/*.jsonl', { cwd: directory, exclude: [samplesFolder] })
    .sort()
    .flatMap((file) => {
      try {
        return readLocatedTrace(join(directory, file));
      } catch (error) {
        if (error instanceof TraceError) return []; // another kind of file, or an empty one
        throw error;
      }
    })
    .filter(({ header }) => header.source === 'node');
  if (traces.length === 0) return null;
  const { header, events } = withoutLocations(mergeTraces(traces));
  const shiftMs = (header.startedAtMs ?? zeroMs) - zeroMs;
  return {
    header: { ...header, startedAtMs: zeroMs },
    events: {
      *[Symbol.iterator]() {
        for (const event of events) yield { ...event, timeMs: event.timeMs + shiftMs };
      },
    },
  };
}

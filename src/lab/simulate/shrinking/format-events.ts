/** Formats the events of a simulated run, one per line. */

import type { TraceEvent } from '../raft/trace.ts';
import { linesOf } from './trace-formatter.ts';

/** Repeated groups of this many lines are collapsed. An example is a request followed by its rejection. */
const alternatingLines = 2;

/**
 * Formats the last events of a run, omitting ticks and completed disk writes. If a pair of lines repeats, only its last
 * occurrence is shown.
 */
export function formatEvents(events: readonly TraceEvent[], count: number): string {
  const lines: string[] = [];
  let repeats = 0;
  for (let at = events.length - 1; at >= 0 && lines.length < count; at--) {
    const recorded = events[at];
    if (recorded === undefined) break;
    const time = (recorded.timeMs / 1000).toFixed(4);
    for (const line of linesOf(recorded).toReversed()) {
      lines.push(`${time} ${line}`);
      if (isRepeated(lines)) {
        lines.length -= alternatingLines;
        repeats++;
      } else if (repeats > 0 && !mayRepeat(lines)) {
        lines.splice(-1, 0, `(${repeats} earlier repetitions omitted)`);
        repeats = 0;
      }
    }
  }
  if (repeats > 0) lines.push(`(${repeats} earlier repetitions omitted)`);
  return `${lines.toReversed().join('\n')}\n`;
}

/** Whether `lines` ends with the same group of lines twice. The array is in reverse chronological order. */
function isRepeated(lines: readonly string[]): boolean {
  const [later, earlier] = [
    lines.slice(-2 * alternatingLines, -alternatingLines),
    lines.slice(-alternatingLines),
  ];
  return later.length === alternatingLines && later.every((line, at) => isSame(line, earlier[at]));
}

/** Whether the last line may be the first half of a repeated group. */
function mayRepeat(lines: readonly string[]): boolean {
  return isSame(lines.at(-1 - alternatingLines), lines.at(-1));
}

/** Compares lines without their time and request number. */
function isSame(one = '', other = ''): boolean {
  return contentOf(one) === contentOf(other);
}

function contentOf(line: string): string {
  return line.replace(/^\S+ /, '').replace(/request [0-9]+/g, 'request');
}

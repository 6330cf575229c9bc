/** Parses client operations from ASCII timelines. */

import type {
  Call,
  CounterHistory,
  GivenId,
  SetAdd,
  SetHistory,
  SetRead,
} from '../../../../src/lab/check/checker/index.ts';

interface TimelineCall extends Call {
  readonly f: string;
  readonly text: string;
  /** The error code of a failed operation, or an empty string if it has none. */
  readonly code: string;
}

const outcomesByMarker: { readonly [end: string]: Call['outcome'] } = {
  '|': 'ok',
  '?': 'info',
  x: 'fail',
};

/**
 * Parses a timeline with one process per line. Time runs from left to right, one millisecond per column:
 *
 *     |--add 1--|            |--read 1,2--|
 *          |--add 2--?                         |==read 1,2==|
 *
 * An operation starts at `|`. It ends with `|` (ok), `?` (unknown outcome), `x` and an optional error code (failed), or
 * `>` (never completed). A final read is drawn with `=`.
 */
export function parseTimelineCalls(...processes: readonly string[]): readonly TimelineCall[] {
  const usedColumns = new Set<number>();
  const calls = processes.flatMap((line, process) =>
    [...line.matchAll(/\|([-=])[-=]*(\w+)(.*?)[-=]+([|?x>])(\d*)/g)].map((match): TimelineCall => {
      const [whole, dash, f = '', text = '', end = '>', code = ''] = match;
      const at = (column: number) => {
        if (usedColumns.has(column)) throw new Error(`two events in column ${column}`);
        usedColumns.add(column);
        return { rank: column, line: column, index: undefined, timeNs: column * 1e6 };
      };
      const invoked = at(match.index);
      const completed = end === '>' ? undefined : at(match.index + whole.length - code.length - 1);
      const outcome = outcomesByMarker[end] ?? 'open';
      const call = { process, outcome, isFinal: dash === '=', invoked, completed };
      return { ...call, f, text: text.trim(), code };
    }),
  );
  return calls.sort((a, b) => a.invoked.rank - b.invoked.rank);
}

export function setTimeline(...processes: readonly string[]): SetHistory {
  const calls = parseTimelineCalls(...processes);
  return {
    adds: calls
      .filter(({ f }) => f === 'add')
      .map((call): SetAdd => ({ ...call, element: call.text })),
    reads: successfulCalls(calls, 'read').map(
      (call): SetRead => ({ ...call, elements: call.text === '' ? [] : call.text.split(',') }),
    ),
  };
}

export function counterTimeline(...processes: readonly string[]): CounterHistory {
  const calls = parseTimelineCalls(...processes);
  return {
    adds: calls
      .filter(({ f }) => f === 'add')
      .map((call) => ({ ...call, delta: Number(call.text) })),
    reads: successfulCalls(calls, 'read').map((call) => ({ ...call, value: Number(call.text) })),
  };
}

export function idTimeline(...processes: readonly string[]): readonly GivenId[] {
  return successfulCalls(parseTimelineCalls(...processes), 'id').map((call) => ({
    ...call,
    id: call.text,
  }));
}

function successfulCalls(calls: readonly TimelineCall[], f: string) {
  return calls.flatMap((call) => {
    const { completed, outcome } = call;
    return call.f === f && outcome === 'ok' && completed !== undefined
      ? [{ ...call, completed }]
      : [];
  });
}

/** Parses register histories from ASCII timelines. */

import type { History } from '../../../../src/lab/check/checker/index.ts';
import { readJsonlHistory } from './json-lines.ts';
import { parseTimelineCalls } from './timeline-calls.ts';

/**
 * Parses an ASCII timeline of `read`, `write` and `cas` operations. Values are JSON without spaces:
 *
 *     |--write 1--|            |--cas 1 2--x22
 *          |--read--?   |--read 1--|       |--write 3-->
 */
export function timeline(...processes: readonly string[]): History {
  const events = parseTimelineCalls(...processes).flatMap((call) => {
    const { process, f, text, code, outcome, invoked, completed } = call;
    const values = text === '' ? [] : text.split(/ +/).map((it) => JSON.parse(it));
    const value = f === 'cas' ? values : (values[0] ?? null);
    const event = { process, f, key: 'x', value };
    const invocation = { ...event, type: 'invoke', ...(f === 'read' ? { value: null } : {}) };
    const error = code === '' ? {} : { error: Number(code) };
    const completion = { ...event, type: outcome, ...error };
    return [
      { column: invoked.rank, event: invocation },
      ...(completed === undefined ? [] : [{ column: completed.rank, event: completion }]),
    ];
  });
  events.sort((a, b) => a.column - b.column);
  return readJsonlHistory(events.map(({ event }) => JSON.stringify(event)));
}

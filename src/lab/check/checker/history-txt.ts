/**
 * Parses Jepsen's human-readable event format, used in `history.txt` and, after the logger name, in its log. The
 * columns are process, type, function, value and an optional error.
 *
 *     0	:invoke	:write	7
 *     0	:info	:write	7	:timed-out
 */

import { type Edn, EdnError, readFirstEdn } from './edn.ts';
import type { EdnEvent } from './edn-events.ts';
import { MalformedHistory } from './history.ts';

/** Matches the columns of an event. The `s` flag lets `.` match U+2028, which a value may contain. */
const eventPattern = /^\S+\s+:(?:invoke|ok|fail|info)\s.*$/s;

/** Matches a logger's name in any of Jepsen's layouts, and captures a message that begins like an event. */
const loggedEventPattern = /\bjepsen\.[\w.]+(?::| -)?[ \t]+((?:\d+|:nemesis)[ \t]+:[^\n]*)/;

const runEndPattern = /\bjepsen\.core(?::| -)?\s+Run complete/;

export const eventColumns = '"0 :invoke :read nil"';

/** Whether the input is the output of a Jepsen test, in which a logger has written events. */
export const isJepsenLog = (text: string): boolean => loggedEventPattern.test(text);

/** Whether one of the first lines has the columns of an event. */
export function isHistoryTxt(text: string): boolean {
  return text
    .slice(0, 100_000)
    .split('\n')
    .some((row) => eventPattern.test(row));
}

/**
 * Parses the events that a logger has written. Other lines are skipped, even if they repeat an operation, as a checker's
 * analysis does.
 *
 * @throws MalformedHistory on a malformed event, or on one of a second test
 */
export function* readJepsenLog(text: string): Generator<EdnEvent, void, undefined> {
  let hasEnded = false;
  for (const [at, row] of text.split('\n').entries()) {
    hasEnded ||= runEndPattern.test(row);
    const columns = loggedEventPattern.exec(row)?.[1];
    if (columns === undefined) continue;
    const line = at + 1;
    if (hasEnded)
      throw new MalformedHistory(line, 'a second test begins here; save each test in its own file');
    yield { form: eventOf(columns, line).form, line };
  }
}

/**
 * Parses `history.txt`. Skips the continuation lines of multi-line errors.
 *
 * @throws MalformedHistory on any other line that is not an event
 */
export function* readHistoryTxt(text: string): Generator<EdnEvent, void, undefined> {
  let isInError = false;
  for (const [at, row] of text.split('\n').entries()) {
    if (row.trim() === '' || (isInError && !eventPattern.test(row))) continue;
    const { form, hasError } = eventOf(row, at + 1);
    isInError = hasError;
    yield { form, line: at + 1 };
  }
}

const columnNames = ['process', 'type', 'f', 'value'];

function eventOf(
  columns: string,
  line: number,
): { readonly form: Edn; readonly hasError: boolean } {
  if (!eventPattern.test(columns))
    throw new MalformedHistory(line, `expected an event such as ${eventColumns}`);
  try {
    const { forms, rest } = readFirstEdn(columns, columnNames.length);
    const entries = forms.map(
      (form, column) => [keyword(columnNames[column] ?? ''), form] as const,
    );
    const error = rest.trim();
    if (error !== '') entries.push([keyword('error'), errorOf(error)]);
    return { form: { kind: 'map', entries, at: 0 }, hasError: error !== '' };
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    throw new MalformedHistory(line, error.message);
  }
}

function keyword(name: string): Edn {
  return { kind: 'keyword', name, at: 0 };
}

/** Parses an event's error column. Jepsen prints strings there without quotes, so the column may not be valid EDN. */
function errorOf(text: string): Edn {
  try {
    const [form] = readFirstEdn(text, 1).forms;
    if (form !== undefined) return form;
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
  }
  // Extract the leading keyword from an error such as `[:precondition-failed expected 2, had 1]`.
  const [, name] = /^\[?:([\w-]+)/.exec(text) ?? [];
  return name === undefined ? { kind: 'string', value: text, at: 0 } : keyword(name);
}

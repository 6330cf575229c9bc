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

/**
 * Matches an event line, with an optional logger prefix. The `s` flag lets `.` match U+2028, which a value may contain.
 */
const eventPattern = /^(.*\bjepsen\.[\w.]+(?::| -)\s+)?(\S+\s+:(?:invoke|ok|fail|info)\s.*)$/s;

/**
 * Whether the input is in Jepsen's text format. Scans the first 100,000 characters, because a log starts with unrelated
 * lines.
 */
export function isHistoryTxt(text: string): boolean {
  return text
    .slice(0, 100_000)
    .split('\n')
    .some((row) => eventPattern.test(row));
}

/**
 * Parses the events. Skips the continuation lines of multi-line errors, and unrelated lines in a log.
 *
 * @throws MalformedHistory on any other line that is not an event
 */
export function* readHistoryTxt(text: string): Generator<EdnEvent, void, undefined> {
  let allowsNonEventLine = /^\S.*\bjepsen\./.test(text);
  let line = 0;
  for (const row of text.split('\n')) {
    line += 1;
    const [, logger, columns] = eventPattern.exec(row) ?? [];
    if (columns !== undefined) {
      const { form, hasError } = eventOf(columns, line);
      allowsNonEventLine = hasError || logger !== undefined;
      yield { form, line };
    } else if (!allowsNonEventLine && row.trim() !== '') {
      throw new MalformedHistory(line, 'expected an event such as "0 :invoke :read nil"');
    }
  }
}

const columnNames = ['process', 'type', 'f', 'value'];

function eventOf(
  columns: string,
  line: number,
): { readonly form: Edn; readonly hasError: boolean } {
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

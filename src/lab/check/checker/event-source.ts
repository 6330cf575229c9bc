/**
 * Detects the format of a history from its content, not from the name of the file, and finds the
 * events.
 */

import { type EdnEvent, readEdnEvents } from './edn-events.ts';
import { MalformedHistory } from './history.ts';
import {
  eventColumns,
  isHistoryTxt,
  isJepsenLog,
  readHistoryTxt,
  readJepsenLog,
} from './history-txt.ts';
import { type JsonEvent, readJsonEvents } from './json-events.ts';

/** A history's events and their notation. The events are parsed lazily, on each iteration. */
export type EventSource =
  | { readonly notation: 'edn'; readonly events: Iterable<EdnEvent> }
  | { readonly notation: 'json'; readonly events: Iterable<JsonEvent> };

/** Recognizes files that are commonly mistaken for a history, by their first characters. */
const nonHistoryFiles: readonly (readonly [beginning: RegExp, what: string])[] = [
  [/^\s*\{\s*"format"\s*:\s*"raftwright-trace"/, 'this is a trace; see raftwright trace --help'],
  [/^\s*\{\s*"verdict"/, 'this is a results file; use history.jsonl in the same directory'],
  [/^\s*<(!doctype|html)/i, 'this is an HTML page, not a history'],
  [/^[\s[]*\{\s*'/, 'this is a Python dict, not JSON; write the events with json.dumps'],
];

/**
 * Detects a history's format and returns its events. Supports EDN maps (top-level or in one vector), JSON objects
 * (top-level or in one array), Jepsen's `history.txt`, and its log.
 *
 * @throws MalformedHistory if the input is malformed, either immediately or during iteration
 */
export function eventsIn(text: string): EventSource {
  const [, problem] = nonHistoryFiles.find(([pattern]) => pattern.test(text)) ?? [];
  if (problem !== undefined) throw new MalformedHistory(1, problem);
  const reiterable = <T>(read: (text: string) => Iterator<T>): Iterable<T> => ({
    [Symbol.iterator]: () => read(text),
  });
  // A log may begin with a bracket too, but a history's first event begins with a brace or a tag.
  if (!/^[\s[(]*[{#;]/.test(text) && isJepsenLog(text))
    return { notation: 'edn', events: reiterable(readJepsenLog) };
  if (/^[\s[]*\{\s*"/.test(text)) return { notation: 'json', events: reiterable(readJsonEvents) };
  if (/^\s*($|[[({#;,])/.test(text)) return { notation: 'edn', events: reiterable(readEdnEvents) };
  if (isHistoryTxt(text)) return { notation: 'edn', events: reiterable(readHistoryTxt) };
  const firstLine = text.split('\n').findIndex((row) => row.trim() !== '') + 1;
  throw new MalformedHistory(
    firstLine,
    `unknown format: expected EDN, JSON or Jepsen's history.txt or log, with events such as {:process 0, :type :invoke, :f :read, :value nil} or ${eventColumns}`,
  );
}

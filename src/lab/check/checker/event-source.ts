/**
 * Detects the format of a history from its content, not from the name of the file, and finds the
 * events.
 */

import { type EdnEvent, readEdnEvents } from './edn-events.ts';
import { MalformedHistory } from './history.ts';
import { isHistoryTxt, readHistoryTxt } from './history-txt.ts';
import { type JsonEvent, readJsonEvents } from './json-events.ts';

/** Events are read on demand, and again for each iteration. */
export type EventSource =
  | { readonly notation: 'edn'; readonly events: Iterable<EdnEvent> }
  | { readonly notation: 'json'; readonly events: Iterable<JsonEvent> };

/** Recognizes files that are commonly mistaken for a history, by their first characters. */
const others: readonly (readonly [beginning: RegExp, what: string])[] = [
  [/^\s*\{\s*"format"\s*:\s*"raftwright-trace"/, 'this is a trace; see raftwright trace --help'],
  [/^\s*\{\s*"verdict"/, 'this is a results file; use history.jsonl in the same directory'],
  [/^\s*<(!doctype|html)/i, 'this is an HTML page, not a history'],
  [/^[\s[]*\{\s*'/, 'this is how Python prints a dict; write the events with json.dumps'],
];

/**
 * A history is in EDN, as maps one after the other or in one vector; in JSON, as objects one
 * after the other or in one array; or in the columns of Jepsen's `history.txt`.
 *
 * @throws MalformedHistory when the text is something else, now or when events are read
 */
export function eventsIn(whole: string): EventSource {
  // Text copied from a Markdown page may include the fences of its code block.
  const text = /^\s*```/.test(whole) ? whole.replaceAll(/^[ \t]*```.*$/gm, '') : whole;
  const [, other] = others.find(([beginning]) => beginning.test(text)) ?? [];
  if (other !== undefined) throw new MalformedHistory(1, other);
  const again = <T>(read: (text: string) => Iterator<T>): Iterable<T> => ({
    [Symbol.iterator]: () => read(text),
  });
  if (/^[\s[]*\{\s*"/.test(text)) return { notation: 'json', events: again(readJsonEvents) };
  if (/^\s*($|[[({#;,])/.test(text)) return { notation: 'edn', events: again(readEdnEvents) };
  if (isHistoryTxt(text)) return { notation: 'edn', events: again(readHistoryTxt) };
  const block = firstBlock(text);
  if (block !== null) return eventsIn(block);
  throw new MalformedHistory(1, "neither EDN, JSON, nor the columns of Jepsen's history.txt");
}

/**
 * The first fenced block of a Markdown page, with unchanged line numbers; null when there is
 * none.
 */
function firstBlock(page: string): string | null {
  const found = /^[ \t]*(```|~~~).*\n([\s\S]*?)^[ \t]*\1/m.exec(page);
  if (found === null) return null;
  return `${page.slice(0, found.index).replace(/.+/g, '')}\n${found[2]}`;
}

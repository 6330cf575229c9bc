/**
 * Splits JSON text into events: one object after the other, usually one per line, or all in one
 * array.
 */

import { MalformedHistory } from './history.ts';
import { lineCounter } from './line-counter.ts';

/** The text of an event, and the line where it begins. */
export interface JsonEvent {
  readonly text: string;
  readonly line: number;
}

/**
 * Splits a string into its top-level objects, without parsing them.
 *
 * @throws MalformedHistory on unexpected content between the objects
 */
export function* readJsonEvents(text: string): Generator<JsonEvent, void, undefined> {
  const lineOf = lineCounter(text);
  let isInArray = false;
  let isArrayClosed = false;
  /**
   * Checks that the text between two events contains only whitespace, commas, or the brackets of the enclosing array.
   */
  const checkSeparator = (from: number, to: number): void => {
    for (const { 0: character, index } of text.slice(from, to).matchAll(/[^\s,]/g)) {
      if (character !== (isInArray ? ']' : '[')) {
        throw new MalformedHistory(
          lineOf(from + index),
          `unexpected "${character}" between events`,
        );
      }
      if (isArrayClosed || (character === '[' && from > 0)) throw secondHistoryError(from + index);
      isArrayClosed = isInArray;
      isInArray = !isInArray;
    }
  };
  const secondHistoryError = (at: number): MalformedHistory =>
    new MalformedHistory(
      lineOf(at),
      'a second history begins here; an array of events must be the only content',
    );
  let depth = 0;
  let start = 0;
  let end = 0;
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}]/g)) {
    if (token === '{') {
      if (depth === 0) {
        checkSeparator(end, index);
        if (isArrayClosed) throw secondHistoryError(index);
        start = index;
      }
      depth += 1;
    } else if (token === '}' && depth > 0) {
      depth -= 1;
      if (depth > 0) continue;
      end = index + 1;
      yield { text: text.slice(start, end), line: lineOf(start) };
    }
  }
  if (depth > 0) yield { text: text.slice(start), line: lineOf(start) };
  else checkSeparator(end, text.length);
  if (isInArray) throw new MalformedHistory(lineOf(text.length), 'unterminated array of events');
}

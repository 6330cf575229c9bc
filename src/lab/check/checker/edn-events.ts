/** Splits EDN text into events. The event maps may be at the top level, or inside a single vector or list. */

import { type Edn, EdnError, readEdnItems } from './edn.ts';
import { MalformedHistory } from './history.ts';
import { lineCounter } from './line-counter.ts';

/** An event, and the line where it begins. */
export interface EdnEvent {
  readonly form: Edn;
  readonly line: number;
}

/**
 * Yields the events in EDN text, with their line numbers.
 *
 * @throws MalformedHistory where the text is not valid EDN
 */
export function* readEdnEvents(text: string): Generator<EdnEvent, void, undefined> {
  const lineOf = lineCounter(text);
  try {
    for (const form of readEdnItems(text)) yield { form, line: lineOf(form.at) };
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    throw new MalformedHistory(lineCounter(text)(error.at), error.message);
  }
}

/**
 * What `raftwright ctl` prints: texts, tables and JSON. Anyone who may write to the store chooses some of these texts,
 * so a terminal gets control characters as escapes. A pipe or a file gets the exact bytes.
 */

import { escapeControls, escapeControlsInLines } from '../../common/escape-controls.ts';
import type { Entry } from '../../store/client/index.ts';
import { table } from '../table.ts';

export const print = (...parts: readonly (string | Uint8Array)[]): void => {
  const { stdout } = process;
  // Bytes that are no UTF-8 are replaced, because some terminals take them for control characters.
  for (const part of parts) {
    stdout.write(stdout.isTTY ? escapeControlsInLines(Buffer.from(part).toString()) : part);
  }
};

/** A key or a name for `print`. On a terminal, it cannot look like several lines. */
export const oneLine = (text: string): string =>
  process.stdout.isTTY ? escapeControls(text) : text;

/** Ends a loop when the reader of the output has read enough, as in `ctl get … | head`. */
export function whileRead<Source extends { return(value: undefined): unknown }>(
  source: Source,
): Source {
  process.stdout.once('error', () => void source.return(undefined));
  return source;
}

/** One value a line. Large numbers are texts. */
export function printJson(value: unknown): void {
  const text = JSON.stringify(value, (_, it: unknown) => (typeof it === 'bigint' ? `${it}` : it));
  print(`${text}\n`);
}

export function printTable(header: readonly string[], rows: readonly (readonly string[])[]): void {
  for (const line of table([header, ...rows.map((row) => row.map(oneLine))])) print(`${line}\n`);
}

/** A value as a text, or in base64 if it is none. */
export function jsonValue(value: Uint8Array): { readonly [name: string]: string } {
  const text = Buffer.from(value).toString();
  const isText = Buffer.from(text).equals(value);
  return isText ? { value: text } : { valueBase64: Buffer.from(value).toString('base64') };
}

export function jsonEntry({ value, ...entry }: Entry<Uint8Array>): object {
  return { ...entry, ...jsonValue(value) };
}

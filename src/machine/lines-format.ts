/** A format for snapshots of any size: newline-delimited JSON in UTF-8, one item per line. */

import type { SnapshotFormat } from './encoded-snapshots.ts';
import { type Json, parseJson, stringifyJson } from './json.ts';
import type { Assembler } from './machine.ts';
import { concatBytes } from './snapshot-parts.ts';

const newline = 0x0a;

/** The limits of one chunk, in items and in characters. Encoding a chunk takes a few milliseconds. */
const itemsPerPart = 4096;
const lengthPerPart = 1024 * 1024;

/**
 * Creates a snapshot format that writes one JSON item per line, in parts, so that a large state does not block a node.
 * Unlike `jsonFormat`, it does not check that JSON can represent the items.
 *
 * @param itemsOf lists a snapshot's items; it is iterated lazily, while later commands are being applied
 * @param fromItems rebuilds a snapshot from its items, and throws if they are invalid
 */
export function linesFormat<Snapshot>(
  itemsOf: (snapshot: Snapshot) => Iterable<unknown>,
  fromItems: (items: readonly Json[]) => Snapshot,
): SnapshotFormat<Snapshot> {
  function* encodeParts(snapshot: Snapshot): Iterable<Uint8Array> {
    let [text, items] = ['', 0];
    let end = '';
    for (const item of itemsOf(snapshot)) {
      if (items === itemsPerPart || text.length > lengthPerPart) {
        yield new TextEncoder().encode(text);
        [text, items] = ['', 0];
      }
      text += end + stringifyJson(item);
      items++;
      end = '\n';
    }
    yield new TextEncoder().encode(text);
  }
  function decodeParts(): Assembler<Uint8Array, Snapshot> {
    const items: Json[] = [];
    const lines = new LineReader((line) => items.push(parseJson(line)));
    return {
      add: (part) => lines.add(part),
      finish() {
        lines.finish();
        return fromItems(items);
      },
    };
  }
  return {
    encode: (snapshot) => concatBytes([...encodeParts(snapshot)]),
    encodeParts,
    decode(data) {
      const decoding = decodeParts();
      for (let at = 0; at < data.length; at += lengthPerPart) {
        decoding.add(data.subarray(at, at + lengthPerPart));
      }
      return decoding.finish();
    },
    decodeParts,
  };
}

/** Decodes a byte stream into lines incrementally, because a whole snapshot may exceed V8's maximum string length. */
class LineReader {
  readonly #onLine: (line: string) => void;
  readonly #decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  /** The parts of the current line. */
  #partialLine: Uint8Array[] = [];

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine;
  }

  add(part: Uint8Array): void {
    if (part.length === 0) return;
    const end = part.lastIndexOf(newline);
    if (end !== -1) {
      this.#partialLine.push(part.subarray(0, end));
      this.finish();
    }
    this.#partialLine.push(part.subarray(end + 1));
  }

  finish(): void {
    if (this.#partialLine.length === 0) return;
    const text = this.#decoder.decode(concatBytes(this.#partialLine));
    this.#partialLine = [];
    for (const line of text.split('\n')) this.#onLine(line);
  }
}

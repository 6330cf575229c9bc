/** A format for snapshots of any size: newline-delimited JSON in UTF-8, one item per line. */

import { isPlainContainer } from '../common/plain-data.ts';
import { type SnapshotFormat, withShortcuts } from './encoded-snapshots.ts';
import { type Json, maxJsonDepth, parseJson } from './json.ts';
import { checkJsonValue, checkOwnProperties } from './json-problem.ts';
import type { Assembler } from './machine.ts';
import { applySuffix, isContainer, Outline, snapshotSuffix } from './object-identity.ts';
import { concatBytes } from './snapshot-parts.ts';

const newline = 0x0a;

/** The limits of one chunk, in items and in characters. Encoding a chunk takes a few milliseconds. */
const itemsPerPart = 4096;
const lengthPerPart = 1024 * 1024;

/**
 * Creates a snapshot format that writes one JSON item per line, in parts, so that a large state blocks a node only
 * briefly. It first copies the objects and arrays of the items, because commands are applied between the parts. Like
 * `jsonFormat`, it throws a TypeError for a value that JSON would change, and restores a shared object as one object.
 *
 * @param itemsOf lists a snapshot's items
 * @param fromItems rebuilds a snapshot from its items, and throws if they are invalid
 */
export function linesFormat<Snapshot>(
  itemsOf: (snapshot: Snapshot) => Iterable<unknown>,
  fromItems: (items: readonly Json[]) => Snapshot,
): SnapshotFormat<Snapshot> {
  return formatOf((snapshot) => partsOfCapture(capture(itemsOf(snapshot))), fromItems);
}

/** Like `linesFormat`, but reads the items lazily. They must be JSON values that no command ever modifies. */
export function immutableLinesFormat<Snapshot>(
  itemsOf: (snapshot: Snapshot) => Iterable<unknown>,
  fromItems: (items: readonly Json[]) => Snapshot,
): SnapshotFormat<Snapshot> {
  return formatOf((snapshot) => partsOf(itemsOf(snapshot)), fromItems);
}

interface Capture {
  readonly copies: readonly unknown[];
  /** Lists the originals, not the copies. */
  readonly outline: Outline;
}

/** Copies the plain objects and arrays of the items. */
function capture(items: Iterable<unknown>): Capture {
  const outline = new Outline();
  const copyOf = (value: unknown, item: unknown, depth: number): unknown => {
    if (value === 0) outline.addZero(value);
    if (!isContainer(value)) return value;
    if (depth === maxJsonDepth) checkJsonValue(item); // throws, because the item is too deep or circular
    if (!isPlainContainer(value)) return value;
    outline.containers.push(value);
    if (Array.isArray(value)) return value.map((element) => copyOf(element, item, depth + 1));
    const copy = { ...value };
    for (const key in copy) {
      const member = copy[key];
      if (member === 0 || typeof member === 'object') copy[key] = copyOf(member, item, depth + 1);
    }
    return copy;
  };
  const copyItem = (item: unknown): unknown => copyOf(item, item, 0);
  // `map` takes half the time of `Array.from`, during which the node is blocked.
  const copies = Array.isArray(items) ? items.map(copyItem) : Array.from(items, copyItem);
  return { copies, outline };
}

function* partsOfCapture({ copies, outline }: Capture): Iterable<string> {
  yield* partsOf(checked(copies, checkJsonValue));
  yield* snapshotSuffix(checked(outline.containers, checkOwnProperties), outline.negativeZeros);
}

function* checked<T>(items: readonly T[], check: (item: T) => void): Iterable<T> {
  for (const item of items) {
    check(item);
    yield item;
  }
}

function* partsOf(items: Iterable<unknown>): Iterable<string> {
  let [text, count] = ['', 0];
  let end = '';
  for (const item of items) {
    if (count === itemsPerPart || text.length > lengthPerPart) {
      yield text;
      [text, count] = ['', 0];
    }
    text += end + JSON.stringify(item);
    count++;
    end = '\n';
  }
  yield text;
}

function* encodeEach(texts: Iterable<string>): Iterable<Uint8Array> {
  for (const text of texts) yield new TextEncoder().encode(text);
}

function formatOf<Snapshot>(
  textOf: (snapshot: Snapshot) => Iterable<string>,
  fromItems: (items: readonly Json[]) => Snapshot,
): SnapshotFormat<Snapshot> {
  const encodeParts = (snapshot: Snapshot): Iterable<Uint8Array> => encodeEach(textOf(snapshot));
  function decodeParts(): Assembler<Uint8Array, Snapshot> {
    const items: Json[] = [];
    let lastLine = '';
    const lines = new LineReader((line) => {
      items.push(parseJson(line));
      lastLine = line;
    });
    return {
      add: (part) => lines.add(part),
      finish() {
        lines.finish();
        applySuffix(items, lastLine);
        return fromItems(items);
      },
    };
  }
  const format: SnapshotFormat<Snapshot> = {
    encode: (snapshot) => concatBytes([...encodeParts(snapshot)]),
    decode(data) {
      const decoding = decodeParts();
      for (let at = 0; at < data.length; at += lengthPerPart) {
        decoding.add(data.subarray(at, at + lengthPerPart));
      }
      return decoding.finish();
    },
  };
  return withShortcuts(format, { encodeParts, decodeParts });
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

/**
 * Splits the input into lines, parses them as JSON and validates them as messages.
 *
 * All messages in an input chunk are parsed before the first one is handled. This takes a sixth less CPU time than
 * alternating between parsing and handling, because it makes better use of the CPU caches.
 */

import { type Json, parseJson } from '../machine/json.ts';
import { outlineOf } from '../machine/json-text.ts';
import { lineLimits } from './command-size.ts';
import { type Line, LineReader } from './lines.ts';
import {
  checkMessage,
  type MaelstromMessage,
  type ReturnAddress,
  returnAddress,
} from './message.ts';

/** A valid message, or a parse error with the address to report it to, if known. */
export type ParsedLine =
  | {
      readonly ok: true;
      readonly message: MaelstromMessage;
      /** The length of the line, including the newline. */
      readonly bytes: number;
    }
  | {
      readonly ok: false;
      readonly fault: string;
      readonly text: string;
      readonly replyTo: ReturnAddress | null;
    };

/** An oversized line is still kept if it is at most this many times the limit, so that its sender gets an error. */
const oversizeFactor = 4;

export class MessageReader {
  readonly #onReceived: (received: ParsedLine) => void;
  readonly #lines: LineReader;
  /** Messages that were parsed and not handled yet. */
  #received: ParsedLine[] = [];

  /** @param maxLineBytes a longer line is refused, whatever it contains */
  constructor(maxLineBytes: number, onReceived: (received: ParsedLine) => void) {
    this.#onReceived = onReceived;
    this.#lines = new LineReader(maxLineBytes * oversizeFactor, (line) => {
      this.#received.push(parseLine(line, maxLineBytes));
    });
  }

  push(chunk: Buffer): void {
    this.#lines.push(chunk);
    this.#dispatch();
  }

  /** Ends the stream. The last line need not end in a newline. */
  end(): void {
    this.#lines.end();
    this.#dispatch();
  }

  #dispatch(): void {
    const received = this.#received;
    this.#received = [];
    for (const each of received) this.#onReceived(each);
  }
}

function parseLine(line: Line, maxLineBytes: number): ParsedLine {
  const { text } = line;
  if (line.kind === 'faulty') return rejected(line.fault, text, envelopeOf(text));
  if (line.bytes > maxLineBytes)
    return rejected(`${line.bytes} bytes long`, text, envelopeOf(text));
  let value: Json;
  try {
    value = parseJson(text, line.batch, lineLimits);
  } catch (error) {
    return rejected(`not JSON: ${(error as Error).message}`, text, envelopeOf(text));
  }
  const checked = checkMessage(value);
  if (!checked.ok) return rejected(checked.fault, text, value);
  return { ok: true, message: checked.message, bytes: line.bytes + 1 };
}

function rejected(fault: string, text: string, value: Json): ParsedLine {
  return { ok: false, fault, text, replyTo: returnAddress(value) };
}

/** Parses only as much of a refused line as is needed to find its sender: the message, and the fields of its body. */
function envelopeOf(text: string): Json {
  try {
    return JSON.parse(outlineOf(text, 2) ?? 'null');
  } catch {
    return null;
  }
}

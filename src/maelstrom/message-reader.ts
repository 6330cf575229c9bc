/**
 * Splits the input into lines, parses them as JSON and validates them as messages.
 *
 * All messages in an input chunk are parsed before the first one is handled. This takes a sixth less CPU time than
 * alternating between parsing and handling, because it makes better use of the CPU caches.
 */

import { isJsonObject, type Json, maxJsonDepth, parseJson } from '../machine/json.ts';
import { type JsonLimits, outlineOf } from '../machine/json-text.ts';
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

/** Parsed, this many empty objects take 64 MB. A peer's line has no such limit, because replication needs it. */
const clientLimits: JsonLimits = { depth: maxJsonDepth, containers: 1_000_000 };

export interface ReaderOptions {
  /** A longer line is refused, whatever it contains. */
  readonly maxLineBytes: number;
  readonly isPeer: (src: string) => boolean;
}

export class MessageReader {
  readonly #onReceived: (received: ParsedLine) => void;
  readonly #lines: LineReader;
  /** Messages that were parsed and not handled yet. */
  #received: ParsedLine[] = [];

  constructor(options: ReaderOptions, onReceived: (received: ParsedLine) => void) {
    this.#onReceived = onReceived;
    this.#lines = new LineReader(options.maxLineBytes * oversizeFactor, (line) => {
      this.#received.push(parseLine(line, options));
    });
  }

  push(chunk: Buffer, length: number = chunk.length): void {
    this.#lines.push(chunk, length);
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

function parseLine(line: Line, { maxLineBytes, isPeer }: ReaderOptions): ParsedLine {
  const { text } = line;
  if (line.kind === 'faulty') return rejected(line.fault, text, envelopeOf(text));
  if (line.bytes > maxLineBytes)
    return rejected(`${line.bytes} bytes long`, text, envelopeOf(text));
  // A shorter line cannot have too many arrays and objects.
  const isLimited = text.length > 2 * clientLimits.containers && !isPeer(senderOf(text));
  let value: Json;
  try {
    value = parseJson(text, isLimited ? clientLimits : undefined);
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

function senderOf(text: string): string {
  const envelope = envelopeOf(text);
  return isJsonObject(envelope) && typeof envelope['src'] === 'string' ? envelope['src'] : '';
}

/** Parses only as much of a line as is needed to find its sender: the message, and the fields of its body. */
function envelopeOf(text: string): Json {
  try {
    return JSON.parse(outlineOf(text, 2) ?? 'null');
  } catch {
    return null;
  }
}

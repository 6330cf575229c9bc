/** Reads a trace, from a file of any size. */

import { readTextPieces, TextFileFault } from '../../common/text-file.ts';
import { decodeEvent, decodeHeader, TraceFault } from './decode.ts';
import type { TraceEvent, TraceHeader } from './format.ts';

export interface Trace {
  readonly header: TraceHeader;
  /**
   * The events in chronological order. Each iteration reads the file again. A malformed line
   * throws a TraceFault with file and line.
   */
  readonly events: Iterable<TraceEvent>;
}

/** A trace event, with the file and line that it was read from. */
export interface PlacedEvent {
  readonly event: TraceEvent;
  /** The event's location, as `FILE:LINE`. */
  readonly place: string;
}

/** A trace in which each event carries its file name and line number. */
export interface PlacedTrace {
  readonly header: TraceHeader;
  readonly events: Iterable<PlacedEvent>;
}

/** @throws TraceFault with file and line when this is not a trace of a known version */
export function readTrace(path: string): Trace {
  return withoutPlaces(readPlacedTrace(path));
}

/** Like `readTrace`, but each event includes its file and line. */
export function readPlacedTrace(path: string): PlacedTrace {
  const header = readHeader(path);
  return { header, events: { [Symbol.iterator]: () => readEvents(path) } };
}

export function withoutPlaces({ header, events }: PlacedTrace): Trace {
  return { header, events: { [Symbol.iterator]: () => eventsOf(events) } };
}

function* eventsOf(events: Iterable<PlacedEvent>): Generator<TraceEvent, void, undefined> {
  for (const { event } of events) yield event;
}

function readHeader(path: string): TraceHeader {
  for (const line of readLines(path)) return at(path, line, () => decodeHeader(line.text));
  throw new TraceFault(`${path}: not a trace: the file is empty`);
}

function* readEvents(path: string): Generator<PlacedEvent, void, undefined> {
  for (const line of readLines(path)) {
    if (line.number === 1) continue;
    const event = readEvent(path, line);
    if (event !== null) yield { event, place: `${path}:${line.number}` };
  }
}

/** Parses an event line. Returns null for an unknown event kind, or for a last line truncated by a process kill. */
function readEvent(path: string, line: FileLine): TraceEvent | null {
  try {
    return at(path, line, () => decodeEvent(line.text));
  } catch (error) {
    if (line.isWhole) throw error;
    return null;
  }
}

function at<T>(path: string, { number }: FileLine, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
    throw new TraceFault(`${path}:${number}: ${error.message}`);
  }
}

/** The maximum line length: enough for an event with a node's whole log, but within Node.js's string size limit. */
const maxLineLength = 256 * 1024 * 1024;

interface FileLine {
  readonly text: string;
  /** The line number, starting at 1. */
  readonly number: number;
  /** Whether a line break follows. If not, the end of the line may be missing. */
  readonly isWhole: boolean;
}

/**
 * Streams the lines of a file, without loading the whole file into memory.
 *
 * @throws TraceFault when the file cannot be read, or a line is too long
 */
function* readLines(path: string): Generator<FileLine, void, undefined> {
  // The beginning of an incomplete line. Some lines are as long as a node's log.
  let parts: string[] = [];
  let length = 0;
  let number = 1;
  for (const piece of piecesOf(path)) {
    const [first = '', ...more] = piece.split('\n');
    parts.push(first);
    length += first.length;
    if (length > maxLineLength) {
      throw new TraceFault(`${path}:${number}: line is longer than ${maxLineLength} characters`);
    }
    for (const next of more) {
      yield { text: parts.join(''), number: number++, isWhole: true };
      parts = [next];
      length = next.length;
    }
  }
  const rest = parts.join('');
  if (rest !== '') yield { text: rest, number, isWhole: false };
}

function* piecesOf(path: string): Generator<string, void, undefined> {
  try {
    yield* readTextPieces(path);
  } catch (error) {
    if (!(error instanceof TextFileFault)) throw error;
    throw new TraceFault(error.message);
  }
}

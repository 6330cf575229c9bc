/** Reads a trace, from a file of any size. */

import { readTextChunks, TextFileError } from '../../common/text-file.ts';
import { decodeEvent, decodeHeader, TraceError } from './decode.ts';
import type { TraceEvent, TraceHeader } from './format.ts';

export interface Trace {
  readonly header: TraceHeader;
  /**
   * The events in chronological order. Each iteration reads the file again. A malformed line
   * throws a TraceError with file and line.
   */
  readonly events: Iterable<TraceEvent>;
}

/** A trace event, with the file and line that it was read from. */
export interface LocatedEvent {
  readonly event: TraceEvent;
  /** The event's location, as `FILE:LINE`. */
  readonly location: string;
}

/** A trace in which each event carries its file name and line number. */
export interface LocatedTrace {
  readonly header: TraceHeader;
  readonly events: Iterable<LocatedEvent>;
}

/**
 * Reads a trace. Each event includes its file and line.
 *
 * @throws TraceError with file and line when this is not a trace of a known version
 */
export function readLocatedTrace(path: string): LocatedTrace {
  const header = readHeader(path);
  return { header, events: { [Symbol.iterator]: () => readEvents(path) } };
}

export function withoutLocations({ header, events }: LocatedTrace): Trace {
  return { header, events: { [Symbol.iterator]: () => eventsOf(events) } };
}

function* eventsOf(events: Iterable<LocatedEvent>): Generator<TraceEvent, void, undefined> {
  for (const { event } of events) yield event;
}

function readHeader(path: string): TraceHeader {
  for (const line of readLines(path))
    return withLocation(path, line, () => decodeHeader(line.text));
  throw new TraceError(`${path}: not a trace: the file is empty`);
}

function* readEvents(path: string): Generator<LocatedEvent, void, undefined> {
  for (const line of readLines(path)) {
    if (line.number === 1) continue;
    const event = readEvent(path, line);
    if (event !== null) yield { event, location: `${path}:${line.number}` };
  }
}

/** Parses an event line. Returns null for an unknown event kind, or for a last line truncated by a process kill. */
function readEvent(path: string, line: FileLine): TraceEvent | null {
  try {
    return withLocation(path, line, () => decodeEvent(line.text));
  } catch (error) {
    if (line.isComplete) throw error;
    return null;
  }
}

function withLocation<T>(path: string, { number }: FileLine, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    throw new TraceError(`${path}:${number}: ${error.message}`);
  }
}

/** The maximum line length: enough for an event with a node's whole log, but within Node.js's string size limit. */
const maxLineLength = 256 * 1024 * 1024;

interface FileLine {
  readonly text: string;
  /** The line number, starting at 1. */
  readonly number: number;
  /** Whether a line break follows. If not, the end of the line may be missing. */
  readonly isComplete: boolean;
}

/**
 * Streams the lines of a file, without loading the whole file into memory.
 *
 * @throws TraceError when the file cannot be read, or a line is too long
 */
function* readLines(path: string): Generator<FileLine, void, undefined> {
  // The beginning of an incomplete line. Some lines are as long as a node's log.
  let parts: string[] = [];
  let length = 0;
  let number = 1;
  for (const chunk of chunksOf(path)) {
    const [first = '', ...more] = chunk.split('\n');
    parts.push(first);
    length += first.length;
    if (length > maxLineLength) {
      throw new TraceError(`${path}:${number}: line is longer than ${maxLineLength} characters`);
    }
    for (const next of more) {
      yield { text: parts.join(''), number: number++, isComplete: true };
      parts = [next];
      length = next.length;
    }
  }
  const rest = parts.join('');
  if (rest !== '') yield { text: rest, number, isComplete: false };
}

function* chunksOf(path: string): Generator<string, void, undefined> {
  try {
    yield* readTextChunks(path);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new TraceError(error.message);
  }
}

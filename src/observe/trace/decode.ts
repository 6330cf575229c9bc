/** Parses the lines of a trace: its header and its events. */

import { type TraceEvent, type TraceHeader, traceFormat, traceVersion } from './format.ts';
import { isKnownKind, validateEvent, validateHeader } from './schema.ts';

/** Thrown if a file is not a trace, cannot be read, or has a malformed line. The message gives the location. */
export class TraceError extends Error {
  override readonly name: string = 'TraceError';
}

type Fields = { [name: string]: unknown };

/** @throws TraceError when the line is not the header of a trace of this version */
export function decodeHeader(line: string): TraceHeader {
  const header = parse(line);
  if (header === null || header['format'] !== traceFormat) {
    throw new TraceError(`not a trace: it does not begin with {"format":"${traceFormat}",…}`);
  }
  const { version } = header;
  if (version !== traceVersion) {
    const isNewer = typeof version === 'number' && version > traceVersion;
    const remedy = isNewer ? '; use a newer raftwright' : '';
    throw new TraceError(
      `unsupported trace version ${JSON.stringify(version)}, expected ${traceVersion}${remedy}`,
    );
  }
  const problem = validateHeader(header);
  if (problem !== null) throw new TraceError(problem);
  return header as unknown as TraceHeader;
}

/**
 * Parses one trace event. Returns null for an unknown event kind, because newer releases may add kinds without changing
 * the trace format's version.
 *
 * @throws TraceError when the line is not an event
 */
export function decodeEvent(line: string): TraceEvent | null {
  const event = parse(line);
  if (event === null) throw new TraceError(`not a JSON object: ${truncate(line)}`);
  const { kind } = event;
  if (typeof kind !== 'string') throw new TraceError(`event has no kind: ${truncate(line)}`);
  if (!isKnownKind(kind)) return null;
  const problem = validateEvent(event);
  if (problem !== null) throw new TraceError(problem);
  restoreBytes(event);
  return event as unknown as TraceEvent;
}

function parse(line: string): Fields | null {
  try {
    const value: unknown = JSON.parse(line);
    return fieldsOf(value);
  } catch {
    return null;
  }
}

function fieldsOf(value: unknown): Fields | null {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? (value as Fields) : null;
}

function truncate(line: string): string {
  return line.length > 60 ? `${line.slice(0, 60)}…` : line;
}

/** Decodes the base64 snapshot chunks in an event back into the byte arrays that the Raft core expects. */
function restoreBytes(event: Fields): void {
  switch (event['kind']) {
    case 'step':
    case 'halt': {
      const input = fieldsOf(event['input']);
      if (input?.['kind'] === 'snapshotRead') restoreData(input['chunk']);
      if (input?.['kind'] === 'receive') restoreData(input['message']);
      return;
    }
    case 'drain':
      for (const effect of event['effects'] as Fields[]) {
        if (effect['kind'] === 'send') restoreData(effect['message']);
        if (effect['kind'] === 'persist') restoreWrite(effect);
      }
      return;
    case 'durable':
      return restoreWrite(event['write'] as Fields);
  }
}

function restoreWrite(write: Fields): void {
  restoreData(write['snapshotChunk']);
}

function restoreData(value: unknown): void {
  const holder = fieldsOf(value);
  if (holder === null || typeof holder['data'] !== 'string') return;
  holder['data'] = new Uint8Array(Buffer.from(holder['data'], 'base64'));
}

/**
 * The binary encoding of session commands and results, for logs and messages:
 *
 * ```
 * command   1, then numbered fields, each as a byte and a varint, then 0, then the client's command
 * result    a byte for its kind, then the session's number or the client's result
 * ```
 *
 * Unknown fields are refused, because the command of a newer version may depend on them.
 */

import { readLeb128, writeLeb128 } from '../../common/leb128.ts';
import { SlabAllocator } from '../../common/slab-allocator.ts';
import { TransientMap } from '../../common/transient-map.ts';
import type { SessionCommand, SessionResult } from '../../replica/index.ts';
import type { BinaryFormat } from './packets.ts';

/** The first byte of each binary command. In older logs, commands are JSON, and so begin with `{`. */
const binaryCommandTag = 1;

const fields = { session: 1, sequence: 2, firstOpen: 3, life: 4, node: 5 } as const;

const resultKinds = ['opened', 'applied', 'sessionExpired', 'forgotten', 'answered'] as const;

/** @param format the format of the client's commands and results */
export function sessionFormat<Command, Result>(
  format: BinaryFormat<Command, Result>,
): BinaryFormat<SessionCommand<Command>, SessionResult<Result>> {
  const cache = new EncodingCache<SessionCommand<Command>>();
  return {
    command: {
      encode: (command) => cache.get(command) ?? cache.add(command, encodeCommand(command, format)),
      decode: (bytes) => {
        const command = decodeCommand(bytes, format);
        cache.add(command, bytes);
        return command;
      },
    },
    result: {
      encode: (result) => encodeResult(result, format),
      decode: (bytes) => decodeResult(bytes, format),
    },
  };
}

/** Smaller commands are cheaper to encode for each further peer than to keep. */
const minKeptBytes = 2048;

/** The size limit of the cache. It matches the amount of data that may be in flight to a follower. */
const maxCacheBytes = 8 * 1024 * 1024;

/**
 * Caches the encodings of recent commands, because the log needs the same bytes as the network. A small command is
 * dropped at its first use.
 */
class EncodingCache<Command> {
  readonly #encodings = new TransientMap<Command, Uint8Array>();
  #bytes = 0;

  get(command: Command): Uint8Array | undefined {
    const encoded = this.#encodings.get(command);
    if (encoded === undefined || encoded.length >= minKeptBytes) return encoded;
    this.#encodings.delete(command);
    this.#bytes -= minKeptBytes;
    return encoded;
  }

  add(command: Command, encoded: Uint8Array): Uint8Array {
    if (this.#bytes > maxCacheBytes) {
      this.#encodings.clear();
      this.#bytes = 0;
    }
    this.#encodings.set(command, encoded);
    this.#bytes += Math.max(minKeptBytes, encoded.length);
    return encoded;
  }
}

/** Whether a command uses this binary encoding, rather than the JSON of older logs. */
export const isBinaryCommand = (bytes: Uint8Array): boolean => bytes[0] === binaryCommandTag;

/** A scratch buffer for the tag and fields of the command that is being encoded. */
const header = Buffer.alloc(64, binaryCommandTag);

/** Slab-allocated, because `EncodingCache` may keep thousands of encodings. */
const encodingMemory = new SlabAllocator();

function encodeCommand<Command>(
  command: SessionCommand<Command>,
  format: BinaryFormat<Command, unknown>,
): Uint8Array {
  let at = 1;
  let rest: Uint8Array;
  if (command.kind === 'openSession') {
    const { node, life } = command.owner;
    rest = Buffer.from(node);
    at = addField(at, fields.life, life);
    at = addField(at, fields.node, rest.length);
  } else {
    rest = format.command.encode(command.command);
    at = addField(at, fields.session, command.session);
    at = addField(at, fields.sequence, command.sequence);
    at = addField(at, fields.firstOpen, command.firstOpen);
  }
  header[at++] = 0;
  const bytes = encodingMemory.take(at + rest.length);
  for (let byte = 0; byte < at; byte++) bytes[byte] = header[byte] as number;
  bytes.set(rest, at);
  return bytes;
}

/** Writes a field, and returns the position after it. */
function addField(at: number, field: number, value: number): number {
  header[at] = field;
  return writeLeb128(header, at + 1, value);
}

const invalidCommand = (what: string): TypeError => new TypeError(`invalid command: ${what}`);

function decodeCommand<Command>(
  bytes: Uint8Array,
  format: BinaryFormat<Command, unknown>,
): SessionCommand<Command> {
  if (!isBinaryCommand(bytes)) throw invalidCommand('unknown encoding');
  const values: number[] = [];
  const cursor = { bytes, at: 1 };
  for (let field = bytes[cursor.at++]; field !== 0; field = bytes[cursor.at++]) {
    if (field === undefined) throw invalidCommand('truncated');
    if (field > fields.node)
      throw invalidCommand(`unknown field ${field}: written by a newer version`);
    const value = readLeb128(cursor);
    if (Number.isNaN(value)) throw invalidCommand('truncated');
    if (!Number.isSafeInteger(value)) throw invalidCommand('integer is too large');
    values[field] = value;
  }
  const rest = bytes.subarray(cursor.at);
  const life = values[fields.life];
  if (life !== undefined) {
    const node = Buffer.from(rest.buffer, rest.byteOffset, rest.length).toString();
    if (node === '' || rest.length !== values[fields.node])
      throw invalidCommand('malformed node name');
    return { kind: 'openSession', owner: { node, life } };
  }
  const { 1: session = 0, 2: sequence = 0, 3: firstOpen = 0 } = values;
  if (session < 1 || firstOpen < 1 || firstOpen > sequence)
    throw invalidCommand('session ID or sequence number out of range');
  return { kind: 'command', session, sequence, firstOpen, command: format.command.decode(rest) };
}

function encodeResult<Result>(
  result: SessionResult<Result>,
  format: BinaryFormat<unknown, Result>,
): Uint8Array {
  const kind = resultKinds.indexOf(result.kind);
  if (result.kind === 'opened') return Buffer.from([kind, ...Buffer.from(String(result.session))]);
  if (!('result' in result)) return Uint8Array.of(kind);
  const rest = format.result.encode(result.result);
  const bytes = Buffer.allocUnsafe(1 + rest.length);
  bytes[0] = kind;
  bytes.set(rest, 1);
  return bytes;
}

function decodeResult<Result>(
  bytes: Uint8Array,
  format: BinaryFormat<unknown, Result>,
): SessionResult<Result> {
  const kind = resultKinds[bytes[0] ?? -1];
  const rest = bytes.subarray(1);
  switch (kind) {
    case 'opened': {
      const session = Number(Buffer.from(rest).toString());
      if (!Number.isSafeInteger(session) || session < 1)
        throw new TypeError('invalid session ID in a result');
      return { kind, session };
    }
    case 'applied':
    case 'answered':
      return { kind, result: format.result.decode(rest) };
    case 'sessionExpired':
    case 'forgotten':
      return { kind };
    default:
      throw new TypeError('unknown session result kind');
  }
}

/** The serialization formats of a state machine's commands, results and snapshots. The default is JSON. */

import { messageOf } from '../common/message-of.ts';
import { encodeSnapshot, type SnapshotFormat } from '../machine/encoded-snapshots.ts';
import { jsonFormat } from '../machine/json-format.ts';

/** Converts values to bytes and back. `jsonFormat(parse)` and `bytesFormat` create formats. */
export type Format<T> = SnapshotFormat<T>;

/** The serialization formats of commands, results and snapshots. They must be the same on all nodes. */
export interface Formats<Command, Result, Snapshot> {
  /** The format of commands. Its `decode` may throw to reject an invalid command before it is appended to the log. */
  readonly command: Format<Command>;
  readonly result: Format<Result>;
  readonly snapshot: Format<Snapshot>;
}

export function withDefaults<Command, Result, Snapshot>(
  custom: Partial<Formats<Command, Result, Snapshot>> = {},
): Formats<Command, Result, Snapshot> {
  return {
    command: withErrorContext('command', custom.command, anyJson<Command>()),
    result: withErrorContext('result', custom.result, orUndefined(anyJson<Result>())),
    snapshot: withErrorContext('snapshot', custom.snapshot, anyJson<Snapshot>()),
  };
}

/** JSON without validation. The cast is safe because the bytes were encoded from a value of the same type. */
function anyJson<T>(): Format<T> {
  return jsonFormat((value) => value as T);
}

/** Extends a format to encode undefined as zero bytes, because `apply` may return nothing. */
function orUndefined<T>(format: Format<T>): Format<T> {
  return {
    encode: (value) => (value === undefined ? new Uint8Array(0) : format.encode(value)),
    decode: (data) => (data.length === 0 ? (undefined as T) : format.decode(data)),
  };
}

/** Wraps a format so that its errors name the kind of value, and suggest a custom format if none was given. */
function withErrorContext<T>(
  option: keyof Formats<T, T, T>,
  custom: Format<T> | undefined,
  defaultFormat: Format<T>,
): Format<T> {
  const format = custom ?? defaultFormat;
  const hint = custom === undefined ? `. (Or give a format: formats.${option})` : '';
  if (typeof format.encode !== 'function' || typeof format.decode !== 'function') {
    throw new TypeError(`formats.${option} must have the functions encode and decode: see Format`);
  }
  const explain = <A, B>(verb: string, convert: (value: A) => B) => {
    return (value: A): B => {
      try {
        return convert(value);
      } catch (error) {
        const text = `a ${option} cannot be ${verb}: ${messageOf(error)}${hint}`;
        throw new TypeError(text, { cause: error });
      }
    };
  };
  const { isDivisible } = format;
  return {
    encode: explain('written', (value: T) =>
      option === 'snapshot' ? encodeSnapshot(format, value) : format.encode(value),
    ),
    decode: explain('read', (data: Uint8Array) => format.decode(data)),
    // Some formats can encode a snapshot lazily in parts, while the state machine applies further commands.
    ...(format.encodeParts === undefined
      ? {}
      : { encodeParts: (value: T) => format.encodeParts?.(value) ?? [format.encode(value)] }),
    ...(format.decodeParts === undefined ? {} : { decodeParts: format.decodeParts.bind(format) }),
    ...(isDivisible === undefined ? {} : { isDivisible }),
  };
}

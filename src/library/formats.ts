/** The serialization formats of a state machine's commands, results and snapshots. The default is JSON. */

import { messageOf } from '../common/message-of.ts';
import type { SnapshotFormat } from '../machine/encoded-snapshots.ts';
import { jsonFormat, stringFormatOf } from '../machine/json-format.ts';
import { asText, bytesOf, emptyText, stringAsText, stringOf, type Text } from './machine/text.ts';

/** Converts values to bytes and back. `jsonFormat(parse)` and `bytesFormat` create formats. */
export type Format<T> = SnapshotFormat<T>;

/** The serialization formats of commands, results and snapshots. They must be the same on all nodes. */
export interface Formats<Command, Result, Snapshot> {
  /** The format of commands. Its `decode` may throw to reject an invalid command before it is appended to the log. */
  readonly command: Format<Command>;
  readonly result: Format<Result>;
  readonly snapshot: Format<Snapshot>;
}

/** Converts commands or results to the strings that the log and the sessions hold, and back. */
export interface TextFormat<T> {
  encode(value: T): Text;
  decode(text: Text): T;
}

/** The formats that a node works with. Their errors name the kind of value. */
export interface NodeFormats<Command, Result, Snapshot> {
  readonly command: TextFormat<Command>;
  readonly result: TextFormat<Result>;
  readonly snapshot: Format<Snapshot>;
}

export function withDefaults<Command, Result, Snapshot>(
  custom: Partial<Formats<Command, Result, Snapshot>> = {},
): NodeFormats<Command, Result, Snapshot> {
  const command = textFormatOf('command', custom.command);
  const result = textFormatOf('result', custom.result);
  return {
    command,
    result: custom.result ? result : orUndefined(result),
    snapshot: snapshotFormatOf(custom.snapshot),
  };
}

type Option = keyof Formats<never, never, never>;

/** The default is JSON without validation. The cast is safe because the bytes were encoded from a value of the same type. */
function orDefault<T>(option: Option, custom: Format<T> | undefined): Format<T> {
  const format = custom ?? jsonFormat((value) => value as T);
  if (typeof format.encode !== 'function' || typeof format.decode !== 'function') {
    throw new TypeError(`formats.${option} must have the functions encode and decode: see Format`);
  }
  return format;
}

/** Extends a format to encode undefined as zero bytes, because `apply` may return nothing. */
function orUndefined<T>(format: TextFormat<T>): TextFormat<T> {
  return {
    encode: (value) => (value === undefined ? emptyText : format.encode(value)),
    decode: (text) => (text === emptyText ? (undefined as T) : format.decode(text)),
  };
}

/** An error that names the kind of value, and suggests a custom format if none was given. */
function formatError(option: Option, verb: string, custom: unknown, cause: unknown): TypeError {
  const hint = custom === undefined ? `. (Or give a format: formats.${option})` : '';
  return new TypeError(`a ${option} cannot be ${verb}: ${messageOf(cause)}${hint}`, { cause });
}

/** JSON goes directly to and from strings. A detour through bytes would cost more than the JSON itself. */
function textFormatOf<T>(option: Option, custom: Format<T> | undefined): TextFormat<T> {
  const format = orDefault(option, custom);
  const strings = stringFormatOf(format);
  return {
    encode(value) {
      try {
        return strings ? stringAsText(strings.encode(value)) : asText(format.encode(value));
      } catch (error) {
        throw formatError(option, 'written', custom, error);
      }
    },
    decode(text) {
      try {
        const string = strings && stringOf(text);
        return strings && string !== null ? strings.decode(string) : format.decode(bytesOf(text));
      } catch (error) {
        throw formatError(option, 'read', custom, error);
      }
    },
  };
}

function snapshotFormatOf<T>(custom: Format<T> | undefined): Format<T> {
  const format = orDefault('snapshot', custom);
  const explain = <A, B>(verb: string, convert: (value: A) => B) => {
    return (value: A): B => {
      try {
        return convert(value);
      } catch (error) {
        throw formatError('snapshot', verb, custom, error);
      }
    };
  };
  const { isDivisible } = format;
  return {
    encode: explain('written', (value: T) => format.encode(value)),
    decode: explain('read', (data: Uint8Array) => format.decode(data)),
    // Some formats can encode a snapshot lazily in parts, while the state machine applies further commands.
    ...(format.encodeParts === undefined
      ? {}
      : { encodeParts: (value: T) => format.encodeParts?.(value) ?? [format.encode(value)] }),
    ...(format.decodeParts === undefined ? {} : { decodeParts: format.decodeParts.bind(format) }),
    ...(isDivisible === undefined ? {} : { isDivisible }),
  };
}

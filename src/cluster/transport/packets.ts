/** Encodes peer messages as CBOR. Commands and results use the same encoding as in the log. */

import { isUint8Array } from '../../common/realm.ts';
import { SlabAllocator } from '../../common/slab-allocator.ts';
import type { Entry } from '../../raft/index.ts';
import { FieldFault } from '../../raft/parsing/fields.ts';
import type { Packet, PeerMessage } from '../../replica/index.ts';
import { fieldsOf } from '../../replica/message-fields.ts';
import type { PeerFormat } from '../../replica/parse-peer-message.ts';
import {
  packetFields,
  parsePacket,
  type TypedFields,
  typedFields,
} from '../../replica/relaying/packet-fields.ts';
import { type CborValue, decodeCbor, EncodedCbor, encodeCbor } from './cbor.ts';

/** Converts commands and results to bytes and back. */
export interface BinaryFormat<Command, Result> {
  readonly command: Format<Command>;
  readonly result: Format<Result>;
}

interface Format<Value> {
  encode(value: Value): Uint8Array;
  /** @throws Error when the bytes are not valid */
  decode(bytes: Uint8Array): Value;
}

export function encodePacket(packet: Packet<TypedFields>): Uint8Array {
  return encodeCbor(packetFields(packet) as CborValue);
}

/**
 * Decodes a packet. The message in it is not validated yet, and shares memory with `bytes`.
 *
 * @throws Error saying what is wrong
 */
export function decodePacket(bytes: Uint8Array): Packet<TypedFields> {
  return parsePacket(typedFields(decodeCbor(bytes), 'a packet'));
}

/** Larger batches are not cached, because the extra copy would cost more than encoding them again. */
const maxSharedBytes = 64 * 1024;

/** Encodes the entries of an append. Caches the last batch, because all followers usually get the same one. */
export class EntryEncoder<Command> {
  readonly #format: Format<Command>;
  #last: readonly Entry<Command>[] = [];
  #encoded: CborValue = [];

  constructor(format: Format<Command>) {
    this.#format = format;
  }

  encode(entries: readonly Entry<Command>[]): CborValue {
    const last = this.#last;
    if (entries.length === last.length && entries.every((entry, at) => entry === last[at])) {
      return this.#encoded;
    }
    let allBytes = 0;
    const fields = entries.map((entry) => {
      if (entry.kind !== 'command') return entry;
      const { kind, index, term, bytes } = entry;
      const command = this.#format.encode(entry.command);
      allBytes += command.length;
      return { kind, index, term, command, bytes };
    }) as CborValue;
    if (allBytes > maxSharedBytes) return fields;
    this.#encoded = new EncodedCbor(fields);
    this.#last = entries;
    return this.#encoded;
  }
}

/** A message's fields, with its commands and results as bytes. */
export function messageFields<Command, Result>(
  message: PeerMessage<Command, Result>,
  { command, result }: BinaryFormat<Command, Result>,
  entries: EntryEncoder<Command>,
): TypedFields {
  const fields = fieldsOf(message);
  if (message.kind === 'appendRequest') {
    fields['entries'] = entries.encode(message.entries);
  } else if (message.kind === 'forwardRequest') {
    fields['command'] = command.encode(message.command);
  } else if (message.kind === 'forwardResponse' && message.outcome.kind === 'done') {
    const { kind, index } = message.outcome;
    fields['outcome'] = { kind, result: result.encode(message.outcome.result), index };
  }
  return fields;
}

/** Received commands are copied into slabs, because they stay in the log for a long time. */
const commandMemory = new SlabAllocator();

/** Parses commands, results and snapshot data. It copies all bytes, so that a message does not alias the receive buffer. */
export function binaryPeerFormat<Command, Result>(
  format: BinaryFormat<Command, Result>,
): PeerFormat<Command, Result> {
  return {
    parseCommand: (value) => format.command.decode(commandMemory.copy(bytesOf(value, 'a command'))),
    parseResult: (value) => format.result.decode(Buffer.from(bytesOf(value, 'a result'))),
    parseSnapshotData: (value) => Buffer.from(bytesOf(value, 'snapshot data')),
  };
}

export function bytesOf(value: unknown, what: string): Uint8Array {
  if (!isUint8Array(value)) throw new FieldFault(`${what} must be a byte string`);
  return value;
}

/**
 * The request of the command `puts`: a protobuf message whose field 1 has the `PutRequest` of each client.
 * Only their keys and values count, so none of them can be refused.
 */

import { ProtobufFault, Reader } from '../../../rpc/protobuf/reader.ts';
import { Writer } from '../../../rpc/protobuf/writer.ts';
import type { PlainPut } from '../../mvcc/plain-puts.ts';

/** Every member reads every put, so this does without a field table. */
const tags = { put: 0x0a, key: 0x0a, value: 0x12 } as const;

/**
 * A put counts as at least so many bytes of the log. So a snapshot is due after at most some 100,000, as with
 * an entry for each. A start must apply all since the last one.
 */
export const leastPutBytes = 320;

/** Whether a `PutRequest` is a key, perhaps a value, and nothing else. @throws ProtobufFault */
export function isPlainPut(request: Uint8Array): boolean {
  const reader = new Reader(request);
  if (lengthOfField(reader, tags.key) === 0) return false;
  lengthOfField(reader, tags.value);
  return reader.at === request.length;
}

/** Skips the next field if it has this tag, and returns its length; otherwise 0. */
function lengthOfField(reader: Reader, tag: number): number {
  const end = reader.bytes.length;
  if (reader.at === end || reader.bytes[reader.at] !== tag) return 0;
  reader.at++;
  const length = reader.length(end);
  reader.at += length;
  return length;
}

export function joinPuts(puts: readonly { readonly bytes: Uint8Array }[]): Uint8Array {
  // The writer wants ten bytes of room for each number.
  const room = puts.reduce((sum, { bytes }) => sum + bytes.length + 4, 20);
  const writer = new Writer(Buffer.allocUnsafe(room));
  for (const { bytes } of puts) {
    writer.field(tags.put, bytes.length);
    writer.encoded(bytes);
  }
  return writer.finish();
}

/**
 * @param command the kind, and the request
 * @throws ProtobufFault when it is malformed
 */
export function putsIn(command: Uint8Array): PlainPut[] {
  const puts: PlainPut[] = [];
  const reader = new Reader(command);
  for (reader.at = 1; reader.at < command.length; ) {
    const end = endOfPut(reader);
    let key = '';
    let value = '';
    while (reader.at < end) {
      const tag = reader.uint32(end);
      if (tag === tags.key) key = reader.text(end, 'latin1');
      else if (tag === tags.value) value = reader.text(end, 'latin1');
      else reader.skip(tag, end);
    }
    puts.push({ key, value });
  }
  return puts;
}

/** The same as `putsIn(command).length`, but it copies nothing. @throws ProtobufFault like `putsIn` */
export function countPuts(command: Uint8Array): number {
  const reader = new Reader(command);
  let count = 0;
  for (reader.at = 1; reader.at < command.length; count++) {
    const end = endOfPut(reader);
    while (reader.at < end) reader.skip(reader.uint32(end), end);
  }
  return count;
}

/** Reads the tag and length of the next put, and returns where it ends. */
function endOfPut(reader: Reader): number {
  const { length } = reader.bytes;
  if (reader.uint32(length) !== tags.put) throw new ProtobufFault('this is no put');
  return reader.length(length) + reader.at;
}

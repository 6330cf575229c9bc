/**
 * Reads commands that occur only in stored logs: this version does not write them. Each is translated into current
 * commands.
 */

import { bytes, message, repeated } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { commandKinds, commandOf } from './commands.ts';

interface PlainPut {
  readonly key: string;
  readonly value: string;
}

/** A `PutRequest` without a lease or options. */
const plainPut: MessageType<PlainPut> = new MessageType({ key: bytes(1), value: bytes(2) });

const plainPuts: MessageType<{ readonly puts: readonly PlainPut[] }> = new MessageType({
  puts: repeated(message(1, () => plainPut)),
});

/**
 * Splits a `puts` command, which batched several clients' puts at feature level 2, into single put commands.
 *
 * @throws ProtobufError when it is malformed
 */
export function putsIn(command: Uint8Array): Uint8Array[] {
  const { puts } = plainPuts.decode(command, 1);
  return puts.map((put) => commandOf(commandKinds.put, plainPut.encode(put)));
}

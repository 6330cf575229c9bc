/** Reads which keys and leases a write touches, without applying it or copying its values. */

import { bool, bytes, int, message, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { deleteRangeRequest, rangeRequest } from '../../api/kv.ts';
import { leaseRequest } from '../../api/lease.ts';
import type { Touched, TouchedByCompare, TouchedByPut, TouchedByTxn } from '../../mvcc/needs.ts';
import { commandKinds } from '../machine/commands.ts';
import { leaseExpiry } from '../machine/lease-expiry.ts';
import { decodeUserCommand } from '../machine/user-command.ts';

export interface Outline extends Touched {
  /** The leases whose keys it deletes. */
  readonly endedLeases?: readonly bigint[];
}

// These have the field numbers of `PutRequest`, `Compare`, `RequestOp` and `TxnRequest`.
const put: MessageType<TouchedByPut> = new MessageType({
  key: bytes(1),
  prevKv: bool(4),
  ignoreValue: bool(5),
});

const compare: MessageType<TouchedByCompare> = new MessageType({
  target: int(2),
  key: bytes(3),
  rangeEnd: bytes(64),
});

const operation: MessageType<Required<Touched>> = new MessageType({
  requestRange: message(1, () => rangeRequest),
  requestPut: message(2, () => put),
  requestDeleteRange: message(3, () => deleteRangeRequest),
  requestTxn: message(4, () => txn),
});

const txn: MessageType<TouchedByTxn> = new MessageType({
  compare: repeated(message(1, () => compare)),
  success: repeated(message(2, () => operation)),
  failure: repeated(message(3, () => operation)),
});

/** @param command the command of one write, not a batch */
export function outlineOf(command: Uint8Array): Outline {
  switch (command[0]) {
    case commandKinds.put:
      return { requestPut: put.decode(command, 1) };
    case commandKinds.delete:
      return { requestDeleteRange: deleteRangeRequest.decode(command, 1) };
    case commandKinds.txn:
      return { requestTxn: txn.decode(command, 1) };
    case commandKinds.leaseRevoke:
      return { endedLeases: [leaseRequest.decode(command, 1).ID] };
    case commandKinds.leaseExpire:
      return { endedLeases: leaseExpiry.decode(command, 1).ids };
    case commandKinds.asUser:
      return outlineOf(decodeUserCommand(command.subarray(1)).command);
    default:
      return {};
  }
}

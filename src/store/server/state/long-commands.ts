/**
 * Commands that delete or read many keys are carried out in steps, because a single one would block the
 * member for seconds.
 */

import { message, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import {
  type Compare,
  compare,
  type DeleteRangeRequest,
  deleteRangeRequest,
  type RangeRequest,
  rangeRequest,
} from '../../api/kv.ts';
import { leaseRequest } from '../../api/lease.ts';
import type { KeyValueStore } from '../../mvcc/key-value-store.ts';
import { type Keys, rangeOf } from '../../mvcc/requests.ts';
import { leaseExpiry } from '../machine/lease-expiry.ts';
import { commandKinds } from '../machine/store-machine.ts';
import { decodeUserCommand } from '../machine/user-command.ts';

/** The part of a transaction that has ranges. The rest may be large, and is skipped. */
interface Ranges {
  readonly compare: readonly Compare[];
  readonly success: readonly RangeOp[];
  readonly failure: readonly RangeOp[];
}

interface RangeOp {
  readonly requestRange: RangeRequest | undefined;
  readonly requestDeleteRange: DeleteRangeRequest | undefined;
  readonly requestTxn: Ranges | undefined;
}

const rangeOp: MessageType<RangeOp> = new MessageType({
  requestRange: message(1, () => rangeRequest),
  requestDeleteRange: message(3, () => deleteRangeRequest),
  requestTxn: message(4, () => ranges),
});

const ranges: MessageType<Ranges> = new MessageType({
  compare: repeated(message(1, () => compare)),
  success: repeated(message(2, () => rangeOp)),
  failure: repeated(message(3, () => rangeOp)),
});

/**
 * Whether a command deletes or reads more than `shortKeys` keys. It is a promise if they must be counted
 * on a disk.
 */
export function isLong(
  store: KeyValueStore,
  command: Uint8Array,
  shortKeys: number,
): boolean | Promise<boolean> {
  if (command[0] === commandKinds.put || command[0] === commandKinds.puts) return false;
  let keys = 0;
  for (const id of leasesEndedBy(command)) keys += store.leases.get(id)?.keys.size ?? 0;
  const requests = requestsIn(command);
  // A key may have any number of earlier versions.
  const isEarlier = requests.some(({ revision = 0 }) => revision > 0);
  const ranges = requests.filter(({ rangeEnd }) => rangeEnd !== '').map(rangeOf);
  if (keys > shortKeys || isEarlier || ranges.length === 0) return keys > shortKeys || isEarlier;
  const { live } = store.isOnDisk ? store.view() : store.versions;
  const counts = ranges.map((range) => live.count(range));
  const areMany = (known: readonly number[]): boolean =>
    known.reduce((sum, count) => sum + count, 0) > shortKeys;
  const isKnown = counts.every((count): count is number => typeof count === 'number');
  return isKnown ? areMany(counts as number[]) : Promise.all(counts).then(areMany);
}

/** What may have a range. */
type Request = Keys & { readonly revision?: number };

function requestsIn(command: Uint8Array): readonly Request[] {
  const request = command.subarray(1);
  switch (command[0]) {
    case commandKinds.delete:
      return [deleteRangeRequest.decode(request)];
    case commandKinds.txn:
      return requestsWithin(ranges.decode(request));
    case commandKinds.asUser:
      return requestsIn(decodeUserCommand(request).command);
    default:
      return [];
  }
}

function requestsWithin({ compare, success, failure }: Ranges): readonly Request[] {
  const found: Request[] = [...compare];
  for (const { requestRange, requestDeleteRange, requestTxn } of [...success, ...failure]) {
    const request = requestRange ?? requestDeleteRange;
    if (request !== undefined) found.push(request);
    if (requestTxn !== undefined) found.push(...requestsWithin(requestTxn));
  }
  return found;
}

/** Leases whose keys a command deletes. Keys that get such a lease before are in its needs, too. */
export function leasesEndedBy(command: Uint8Array): readonly bigint[] {
  const request = command.subarray(1);
  switch (command[0]) {
    case commandKinds.leaseRevoke:
      return [leaseRequest.decode(request).ID];
    case commandKinds.leaseExpire:
      return leaseExpiry.decode(request).ids;
    case commandKinds.asUser:
      return leasesEndedBy(decodeUserCommand(request).command);
    default:
      return [];
  }
}

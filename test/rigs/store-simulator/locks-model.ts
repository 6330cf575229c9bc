/** The reference model of locks and elections: a lock belongs to the oldest key under the prefix `<lock name>/`. */

import * as kv from '../../../src/store/api/kv.ts';
import { leaseRequest } from '../../../src/store/api/lease.ts';
import { commandKinds } from '../../../src/store/server/machine/commands.ts';
import type { Pair } from '../store-test/checker/timeline.ts';
import type { Model } from './model.ts';
import { deletion, revocation, transaction, type Write } from './operations.ts';

/**
 * The lock names. They share prefixes with ordinary keys, so that random deletions and watches also cover lock keys.
 */
export const lockNames: readonly string[] = ['a/lock', 'c/lock'];

export const ownerOf = ({ timeline }: Model, name: string, revision: number): Pair | undefined =>
  timeline
    .stateAt(revision)
    .filter(({ key }) => key.startsWith(`${name}/`))
    .sort((one, other) => one.createRevision - other.createRevision)[0];

/** Returns the name that identifies a lock or election write in the model history. */
export const lockWriteName = (verb: 'put' | 'resign' | 'unlock', key: string): string =>
  `${verb} ${key}`;

/** Decodes a write that a member made on behalf of a lock or election request. Returns null for other commands. */
export function lockWriteIn(command: Uint8Array): Write | null {
  const named = (write: Write, ...[verb, key]: Parameters<typeof lockWriteName>): Write | null =>
    lockNames.some((name) => key.startsWith(`${name}/`))
      ? { ...write, name: lockWriteName(verb, key) }
      : null;
  switch (command[0]) {
    case commandKinds.delete: {
      const request = kv.deleteRangeRequest.decode(command, 1);
      return named(deletion(request), 'unlock', request.key);
    }
    case commandKinds.txn: {
      const request = kv.txnRequest.decode(command, 1);
      const verb = request.success[0]?.requestPut ? 'put' : 'resign';
      return named(transaction(request), verb, request.compare[0]?.key ?? '');
    }
    case commandKinds.leaseRevoke:
      // The member is revoking a lease that it granted implicitly, for a lock request that had none.
      return revocation(leaseRequest.decode(command, 1).ID);
    default:
      return null;
  }
}

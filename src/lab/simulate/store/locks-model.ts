/** The model of locks and elections: the owner of a name is the oldest key with that name as its prefix. */

import * as kv from '../../../store/api/kv.ts';
import { leaseRequest } from '../../../store/api/lease.ts';
import { commandKinds } from '../../../store/server/machine/commands.ts';
import type { Pair } from '../../check/store/timeline.ts';
import type { Model } from './model.ts';
import { deletion, revocation, transaction, type Write } from './operations.ts';

/** Lock keys share prefixes with the other keys, so other requests delete and watch them too. */
export const lockNames: readonly string[] = ['a/lock', 'c/lock'];

export const ownerOf = ({ timeline }: Model, name: string, revision: number): Pair | undefined =>
  timeline
    .stateAt(revision)
    .filter(({ key }) => key.startsWith(`${name}/`))
    .sort((one, other) => one.createRevision - other.createRevision)[0];

/** The name of a write in the log. */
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
      // The member has granted this lease for a client that supplied none.
      return revocation(leaseRequest.decode(command, 1).ID);
    default:
      return null;
  }
}

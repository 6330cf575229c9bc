/** What is in commands, for those who do not carry them out. */

import { compactionRequest, deleteRangeRequest, putRequest, txnRequest } from '../../api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../api/lease.ts';
import type { Operation } from '../../mvcc/requests.ts';
import { tokenNote } from '../auth/tokens.ts';
import { accessChangeOf } from './access-changes.ts';
import { leaseExpiry } from './lease-expiry.ts';
import { countPuts, putsIn } from './plain-puts.ts';
import { restoreEnd } from './restored-revision.ts';
import { parseLevelRise, parseMemberChange, parsePublication, parseRenewal } from './roster.ts';
import { clientKinds, commandKinds } from './store-machine.ts';
import { decodeUserCommand } from './user-command.ts';

const knownKinds: ReadonlySet<unknown> = new Set(Object.values(commandKinds));

/**
 * Checks a command that another member has forwarded.
 *
 * @throws Error when it would stop every member that applies it
 */
export function checkCommand(command: Uint8Array): void {
  if (command[0] === commandKinds.asUser) {
    const { command: inner } = decodeUserCommand(command.subarray(1));
    if (!clientKinds.includes(inner[0] ?? 0)) throw new Error('this is no command of a client');
    return checkCommand(inner);
  }
  if (!knownKinds.has(command[0])) throw new Error(`a command has the unknown kind ${command[0]}`);
  // Counting checks them, and copies no keys or values.
  if (command[0] === commandKinds.puts) return void countPuts(command);
  operationOf(command);
  if (command[0] === commandKinds.access)
    accessChangeOf(command.subarray(1)).check(command.subarray(2));
  if (command[0] === commandKinds.finishRestore) restoreEnd.decode(command.subarray(1));
  if (command[0] === commandKinds.token) tokenNote.decode(command.subarray(1));
  if (command[0] === commandKinds.compact || command[0] === commandKinds.ownCompact)
    compactionRequest.decode(command.subarray(1));
  if (command[0] === commandKinds.member) parsePublication(command.subarray(1));
  if (command[0] === commandKinds.memberChange) parseMemberChange(command.subarray(1));
  if (command[0] === commandKinds.renewal) parseRenewal(command.subarray(1));
  if (command[0] === commandKinds.level) parseLevelRise(command.subarray(1));
  if (command[0] === commandKinds.leaseGrant) leaseGrantRequest.decode(command.subarray(1));
  if (command[0] === commandKinds.leaseRevoke) leaseRequest.decode(command.subarray(1));
  if (command[0] === commandKinds.leaseExpire) leaseExpiry.decode(command.subarray(1));
}

/** The operations in a command; none for commands that read nothing. */
export function operationOf(command: Uint8Array): Operation[] {
  const kind = command[0];
  const request = command.subarray(1);
  if (kind === commandKinds.asUser) return operationOf(decodeUserCommand(request).command);
  if (kind === commandKinds.puts) {
    return putsIn(command).map(({ key, value }) => ({
      requestRange: undefined,
      requestPut: { key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false },
      requestDeleteRange: undefined,
      requestTxn: undefined,
    }));
  }
  const requestPut = kind === commandKinds.put ? putRequest.decode(request) : undefined;
  const requestDeleteRange =
    kind === commandKinds.delete ? deleteRangeRequest.decode(request) : undefined;
  const requestTxn = kind === commandKinds.txn ? txnRequest.decode(request) : undefined;
  if (!requestPut && !requestDeleteRange && !requestTxn) return [];
  return [{ requestRange: undefined, requestPut, requestDeleteRange, requestTxn }];
}

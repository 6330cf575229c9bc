/** Checks a command that another member has forwarded, without applying it. */

import { compactionRequest, deleteRangeRequest } from '../../api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../api/lease.ts';
import { accessChangeOf } from './access-changes.ts';
import { commandsIn } from './batch.ts';
import { clientKinds, commandKinds } from './commands.ts';
import { leaseExpiry } from './lease-expiry.ts';
import { finishRestoreRequest } from './restored-revision.ts';
import { parseLevelUpgrade, parseMemberChange, parsePublication, parseRenewal } from './roster.ts';
import { tokenAnnouncement } from './token-announcement.ts';
import { decodeUserCommand } from './user-command.ts';
import { receivedPut, receivedTxn } from './writes.ts';

type Check = (request: Uint8Array) => unknown;

const checks: ReadonlyMap<number | undefined, Check> = new Map<number, Check>([
  [commandKinds.put, (request) => receivedPut.decode(request)],
  [commandKinds.delete, (request) => deleteRangeRequest.decode(request)],
  [commandKinds.txn, (request) => receivedTxn.decode(request)],
  [commandKinds.compact, (request) => compactionRequest.decode(request)],
  [commandKinds.ownCompact, (request) => compactionRequest.decode(request)],
  [commandKinds.leaseGrant, (request) => leaseGrantRequest.decode(request)],
  [commandKinds.leaseRevoke, (request) => leaseRequest.decode(request)],
  [commandKinds.leaseExpire, (request) => leaseExpiry.decode(request)],
  [commandKinds.access, (request) => accessChangeOf(request).check(request.subarray(1))],
  [commandKinds.token, (request) => tokenAnnouncement.decode(request)],
  [commandKinds.finishRestore, (request) => finishRestoreRequest.decode(request)],
  [commandKinds.member, parsePublication],
  [commandKinds.memberChange, parseMemberChange],
  [commandKinds.renewal, parseRenewal],
  [commandKinds.level, parseLevelUpgrade],
  [commandKinds.corrupt, () => {}],
  [commandKinds.asUser, checkUserCommand],
]);

/** @throws Error when the command would stop every member that applies it */
export function checkCommand(command: Uint8Array): void {
  for (const write of commandsIn(command)) checkWrite(write);
}

function checkWrite(command: Uint8Array): void {
  const check = checks.get(command[0]);
  if (check === undefined) throw new Error(`unknown command kind ${command[0]}`);
  check(command.subarray(1));
}

function checkUserCommand(request: Uint8Array): void {
  const { command } = decodeUserCommand(request);
  if (!clientKinds.includes(command[0] ?? 0))
    throw new Error('only client commands may carry a user');
  checkWrite(command);
}

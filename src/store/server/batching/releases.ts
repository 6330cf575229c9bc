/** Recognizes the writes that load shedding must spare. */

import { commandKinds } from '../machine/commands.ts';
import { decodeUserCommand } from '../machine/user-command.ts';
import { hasPut, receivedTxn } from '../machine/writes.ts';

/**
 * Whether a command only releases keys or a lease. Clients unlock and resign with such commands, so a rejected one
 * could leave a key that blocks a lock until its lease expires.
 */
export function isRelease(command: Uint8Array): boolean {
  const request = command.subarray(1);
  switch (command[0]) {
    case commandKinds.delete:
    case commandKinds.leaseRevoke:
      return true;
    case commandKinds.asUser:
      return isRelease(decodeUserCommand(request).command);
    case commandKinds.txn:
      return !hasPut(receivedTxn.decode(request), () => true);
    default:
      return false;
  }
}

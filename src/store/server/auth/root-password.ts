/**
 * Keeps the promise of `startStore`'s option `rootPassword`. The member serves no client until authentication is
 * enabled, and enables it itself. Several members may do so at once.
 */

import type { Clock } from '../../../replica/index.ts';
import { nameRequest, userAddRequest, userGrantRoleRequest } from '../../api/auth.ts';
import { root } from '../../mvcc/access.ts';
import { accessCommandOf } from '../machine/access-changes.ts';
import { commandKinds } from '../machine/commands.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';

export interface RootPasswordOptions {
  readonly member: Member;
  readonly clock: Pick<Clock, 'after'>;
  /** Hashes the password of `root`. */
  readonly hash: () => Promise<string>;
}

/** The delay before a failed step is retried, in milliseconds. */
const retryMs = 100;

/** Creates `root` and enables authentication, unless it is enabled. Resolves once it is, and retries until then. */
export function enableAuthentication({ member, clock, hash }: RootPasswordOptions): Promise<void> {
  member.isAuthPending = true;
  return new Promise((resolve) => {
    const call = {
      timeoutMs: Number.POSITIVE_INFINITY,
      fail: () => void clock.after(retryMs, attempt),
    };
    const proceed = (): void => {
      if (member.machine.access.isEnabled) {
        member.isAuthPending = false;
        return resolve();
      }
      nextChange(member, hash).then(
        (change) => member.command(commandKinds.access, change, call, attempt),
        call.fail,
      );
    };
    const attempt = (): void => queryAfterRestore(member, proceed, call);
    attempt();
  });
}

/** The first change that is still missing. It is refused if another member makes it first. */
async function nextChange(
  { machine: { access } }: Member,
  hash: RootPasswordOptions['hash'],
): Promise<Uint8Array> {
  if (access.find(root) === undefined) {
    const request = userAddRequest.encode({ name: root, hashedPassword: await hash() });
    return accessCommandOf('UserAdd', request);
  }
  if (!access.roles.some(({ name }) => name === root))
    return accessCommandOf('RoleAdd', nameRequest.encode({ name: root }));
  if (!access.isRoot(root)) {
    const request = userGrantRoleRequest.encode({ user: root, role: root });
    return accessCommandOf('UserGrantRole', request);
  }
  return accessCommandOf('AuthEnable', new Uint8Array(0));
}

/** Checks of the restored data, shared by a restore and its dry run. The result of a check is called a finding. */

import { formatSize } from '../../../common/format-size.ts';
import { root } from '../../mvcc/access.ts';
import type { RestoredState } from '../backup/restore-types.ts';
import type { MemberFlags } from '../config/flags.ts';
import { quotaRemedy, quotaWarningFractions } from '../health/conditions.ts';
import { isSupportedHash } from '../passwords/passwords.ts';
import type { EtcdInfo } from '../takeover/etcd-directory.ts';
import type { Plan } from './plan.ts';

export interface Finding {
  readonly topic: 'data' | 'members' | 'directory' | 'quota' | 'users' | 'certificates' | 'flags';
  /** `failure`: the restore, the start or clients would fail. */
  readonly verdict: 'ok' | 'warning' | 'failure';
  /** The message, without a final period. Unless the verdict is `ok`, it ends with advice for the operator. */
  readonly text: string;
}

export const finding = (
  topic: Finding['topic'],
  verdict: Finding['verdict'],
  text: string,
): Finding => ({
  topic,
  verdict,
  text,
});

/** Warns about the parts of etcd's state that the migration drops: learners and v2 keys. */
export function* lossFindings(
  { learners, hasV2Keys }: EtcdInfo,
  { isContinued }: Plan,
): Iterable<Finding> {
  for (const { name, peerURLs } of isContinued ? learners : []) {
    const text = `the learner ${name || peerURLs.join()} is not migrated: add it again afterwards`;
    yield finding('members', 'warning', text);
  }
  if (hasV2Keys) {
    const text = "keys of etcd's v2 API are not migrated: move their clients to the v3 API first";
    yield finding('data', 'warning', text);
  }
}

/** Checks that the restored database fits in the quota. `bytes` may include history that the restore drops. */
export function quotaFinding(
  bytes: number,
  plan: Pick<Plan, 'bumpRevision'>,
  { quotaBytes }: MemberFlags,
): Finding {
  const size = `the keys and their history take ${formatSize(bytes)}`;
  if (bytes < quotaWarningFractions.begin * quotaBytes) return finding('quota', 'ok', size);
  const cause = `${size}, and the quota is ${formatSize(quotaBytes)}`;
  return bytes > quotaBytes && plan.bumpRevision === 0
    ? finding('quota', 'failure', `${cause}, so puts will be refused: ${quotaRemedy}`)
    : finding('quota', 'warning', `${cause}, so puts may be refused: ${quotaRemedy}`);
}

export function* userFindings(
  { access, wasEnabledInStore }: Pick<RestoredState, 'access' | 'wasEnabledInStore'>,
  { hasCertificateUsers }: MemberFlags,
): Iterable<Finding> {
  const { isEnabled, users } = access;
  const summary = `authentication is ${isEnabled ? 'on' : 'off'}, and the number of users is ${users.length}`;
  yield finding('users', 'ok', summary);
  if (wasEnabledInStore && !isEnabled) {
    const text =
      'authentication is off, as in etcd. However, etcd was restored from a backup of a store that had it enabled. ' +
      'To turn it on, run etcdctl auth enable';
    yield finding('users', 'warning', text);
  }
  for (const { name, password } of users) {
    if (password === '' || isSupportedHash(password)) continue;
    const text = `unsupported password hash for user ${name}: set a new password`;
    yield finding('users', isEnabled ? 'failure' : 'warning', text);
  }
  const isAdmin = ({ roles, password }: (typeof users)[number]): boolean =>
    roles.includes(root) && (hasCertificateUsers || isSupportedHash(password));
  if (isEnabled && !users.some(isAdmin)) {
    const text =
      'no user with the root role can log in with a password. Set --client-cert-auth, and log in with a ' +
      'certificate, or give root a new password in etcd';
    yield finding('users', 'failure', text);
  }
}

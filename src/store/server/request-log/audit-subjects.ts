/** Extracts the audit fields of each request and command. Fields are allowlisted, so that no secret is logged. */

import type { MessageType } from '../../../rpc/protobuf/message-type.ts';
import {
  grantPermissionRequest,
  nameRequest,
  revokePermissionRequest,
  userGrantRoleRequest,
} from '../../api/auth.ts';
import { lockRequest, proclaimRequest, unlockRequest } from '../../api/concurrency.ts';
import { compactionRequest } from '../../api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../api/lease.ts';
import {
  alarmRequest,
  memberAddRequest,
  memberUpdateRequest,
  moveLeaderRequest,
} from '../../api/maintenance.ts';
import { type CommandKind, commandKinds } from '../machine/commands.ts';
import { parseMemberChange, parseRenewal } from '../machine/roster.ts';
import {
  type ChangesOf,
  changesOfDeletion,
  changesOfPut,
  changesOfTxn,
  hexOf,
  type KeyChange,
} from './audit-keys.ts';
import { keyFields, maxNameLength } from './key-fields.ts';

export interface Subject {
  readonly changes?: readonly KeyChange[];
  readonly [field: string]: unknown;
}

/**
 * Returns the audit fields of a request, or null if it changes nothing.
 *
 * @throws Error when the request is malformed
 */
type SubjectOf = (request: Uint8Array, answer: Uint8Array | null) => Subject | null;

const of =
  <Request extends object>(
    type: MessageType<Request>,
    subjectOf: (request: Request) => Subject | null,
  ): SubjectOf =>
  (request) =>
    subjectOf(type.decode(request));

const ofKeys =
  (changesOf: ChangesOf): SubjectOf =>
  (request, answer) => {
    const changes = changesOf(request, answer);
    return changes.length === 0 ? null : { changes };
  };

const truncate = (name: string): string => name.slice(0, maxNameLength);
const urlsOf = (urls: readonly string[]): string => truncate(urls.join());
const leaseOf = (id: bigint): string | undefined => (id === 0n ? undefined : hexOf(id));

const ofPut = ofKeys(changesOfPut);
const ofDeletion = ofKeys(changesOfDeletion);
const ofTxn = ofKeys(changesOfTxn);
const ofCompaction = of(compactionRequest, ({ revision }) => ({ compactRevision: revision }));
const ofGrant = of(leaseGrantRequest, ({ ID, TTL }) => ({ lease: leaseOf(ID), ttl: TTL }));
const ofRevocation = of(leaseRequest, ({ ID }) => ({ lease: hexOf(ID) }));
const ofNothing: SubjectOf = () => ({});
const ofMember = of(memberUpdateRequest, ({ ID }) => ({ targetMember: hexOf(ID) }));

// Each of these decodes several request types, whose leading fields are identical.
const ofUser = of(nameRequest, ({ name }) => ({ targetUser: truncate(name) }));
const ofRole = of(nameRequest, ({ name }) => ({ role: truncate(name) }));
const ofUserRole = of(userGrantRoleRequest, ({ user, role }) => ({
  targetUser: truncate(user),
  role: truncate(role),
}));
const ofLock = of(lockRequest, ({ name, lease }) => ({
  changes: [{ action: 'put', key: `${name}/${hexOf(lease)}`, lease }],
}));

const ofLeader = (action: KeyChange['action']): SubjectOf =>
  of(proclaimRequest, ({ leader }) => ({ changes: [{ action, key: leader?.key ?? '' }] }));

/** The field extractor of each mutating method, keyed by method name. */
export const requestSubjects: { readonly [method: string]: SubjectOf } = {
  Put: ofPut,
  DeleteRange: ofDeletion,
  Txn: ofTxn,
  Compact: ofCompaction,
  LeaseGrant: ofGrant,
  LeaseRevoke: ofRevocation,
  Lock: ofLock,
  Unlock: of(unlockRequest, ({ key }) => ({ changes: [{ action: 'delete', key }] })),
  Campaign: ofLock,
  Proclaim: ofLeader('put'),
  Resign: ofLeader('delete'),
  AuthEnable: ofNothing,
  AuthDisable: ofNothing,
  UserAdd: ofUser,
  UserDelete: ofUser,
  UserChangePassword: ofUser,
  UserGrantRole: ofUserRole,
  UserRevokeRole: ofUserRole,
  RoleAdd: ofRole,
  RoleDelete: ofRole,
  RoleGrantPermission: of(grantPermissionRequest, ({ name, perm }) => ({
    role: truncate(name),
    permission: perm && {
      type: ['READ', 'WRITE', 'READWRITE'][perm.permType],
      ...keyFields(perm.key, perm.range_end),
    },
  })),
  RoleRevokePermission: of(revokePermissionRequest, ({ role, key, rangeEnd }) => ({
    role: truncate(role),
    permission: keyFields(key, rangeEnd),
  })),
  MemberAdd: of(memberAddRequest, ({ peerURLs, isLearner }) => ({
    peerURLs: urlsOf(peerURLs),
    isLearner,
  })),
  MemberUpdate: of(memberUpdateRequest, ({ ID, peerURLs }) => ({
    targetMember: hexOf(ID),
    peerURLs: urlsOf(peerURLs),
  })),
  MemberRemove: ofMember,
  MemberPromote: ofMember,
  MoveLeader: of(moveLeaderRequest, ({ targetID }) => ({ targetMember: hexOf(targetID) })),
  Drain: ofNothing,
  Alarm: of(alarmRequest, ({ action, memberID, alarm }) =>
    action === 0
      ? null
      : {
          action: action === 1 ? 'activate' : 'deactivate',
          alarm: ['NONE', 'NOSPACE', 'CORRUPT'][alarm],
          targetMember: hexOf(memberID),
        },
  ),
};

/** The audited RPCs that are logged when the call ends, not through a Raft command. */
export const withoutCommand: readonly string[] = ['MoveLeader', 'Drain', 'Alarm'];

/** The audit operation names of commands that a member proposes without a client request. */
export const ownOperations: ReadonlyMap<CommandKind, string> = new Map([
  [commandKinds.ownCompact, 'AutoCompact'],
  [commandKinds.corrupt, 'AlarmRaise'],
  [commandKinds.renewal, 'MemberRenew'],
]);

/**
 * The audit fields of a command, which may include more than its request did, such as the ID of a new lease.
 *
 * @param asked the subject of the client's request
 * @param answer null unless the command was applied
 * @returns null if it has changed nothing
 */
export function commandSubject(
  { kind, request }: { readonly kind: CommandKind; readonly request: Uint8Array },
  asked: Subject,
  answer: Uint8Array | null,
  idOfMember: (node: string) => bigint,
): Subject | null {
  const target = (node: string): string => hexOf(idOfMember(node));
  switch (kind) {
    case commandKinds.delete:
      return ofDeletion(request, answer);
    case commandKinds.txn:
      return ofTxn(request, answer);
    case commandKinds.leaseGrant:
      return ofGrant(request, answer);
    case commandKinds.ownCompact:
      return ofCompaction(request, answer);
    case commandKinds.memberChange:
      return { targetMember: target(parseMemberChange(request).node), ...asked };
    case commandKinds.corrupt:
      return { alarm: 'CORRUPT', targetMember: target(Buffer.from(request).toString()) };
    case commandKinds.renewal: {
      const { node, peerURLs, isReplaced, disarmed } = parseRenewal(request);
      // Skip a disarm command, because the client's Alarm call is already audited.
      if (disarmed !== undefined) return null;
      return { targetMember: target(node), peerURLs: peerURLs?.join(), isReplaced };
    }
    default:
      return asked;
  }
}

/**
 * Applies the requests in etcd's log as etcd does. The log also has those that etcd refuses only when it applies them:
 * for lack of rights, or during an alarm. (etcd, server/etcdserver/apply)
 */

import { int, text } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import { Reader, wireTypes } from '../../../rpc/protobuf/reader.ts';
import { grantPermissionRequest, passwordRequest, userAddRequest } from '../../api/auth.ts';
import { deleteRangeRequest, putRequest, txnRequest } from '../../api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../api/lease.ts';
import { type AlarmMember, alarmMember, alarmRequest } from '../../api/maintenance.ts';
import { AccessControl, type AccessState } from '../../mvcc/access.ts';
import { RefusedRequest, type TxnRequest } from '../../mvcc/requests.ts';
import { Rights } from '../../mvcc/rights.ts';
import type { Backup } from '../backup/read-backup.ts';
import { unknownPassword } from '../backup/users.ts';
import { DataFault } from '../directory/data-fault.ts';
import { accessChanges, toPermission } from '../machine/access-changes.ts';
import { type CommandKind, commandKinds, commandOf } from '../machine/commands.ts';
import type { StoreMachine } from '../machine/store-machine.ts';
import { hashPassword } from '../passwords/passwords.ts';
import type { EtcdEntry } from './etcd-log.ts';

/** The fields of etcd's `InternalRaftRequest`. */
const fields = {
  v2: 2,
  put: 4,
  delete: 5,
  txn: 6,
  compact: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  header: 100,
} as const;

const accessMethods: { readonly [field: number]: string } = {
  1000: 'AuthEnable',
  1011: 'AuthDisable',
  1100: 'UserAdd',
  1101: 'UserDelete',
  1103: 'UserChangePassword',
  1104: 'UserGrantRole',
  1105: 'UserRevokeRole',
  1200: 'RoleAdd',
  1201: 'RoleDelete',
  1203: 'RoleGrantPermission',
  1204: 'RoleRevokePermission',
};

/** Reads, logins, the ages of leases, and the versions and addresses of members. */
const withoutEffect = [3, 11, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302, 9900];

interface Sender {
  readonly user: string;
  /** The revision of users and roles that the sender has seen. */
  readonly revision: number;
}

const header = new MessageType<Sender>({ user: text(2), revision: int(3) });

const [activate, deactivate] = [1, 2];
const [noSpace, corrupt] = [1, 2];

/** The limits of a lease's time in etcd, with its default election timeout. In seconds. */
const [leastTtl, mostTtl] = [2, 9_000_000_000];

export class EtcdRequests {
  /** It has the keys and leases, and checks no rights. */
  readonly #machine: StoreMachine;
  #access: AccessControl;
  #alarms: readonly AlarmMember[];
  /** etcd has certainly reached this revision of users and roles: its database or a sender says so. */
  #confirmed: number;
  /** A request that was dropped for an old revision, and the revision that all such drops need. */
  #dropped = { index: 0, revision: 0 };

  constructor(machine: StoreMachine, backup: Backup) {
    this.#machine = machine;
    this.#access = new AccessControl(backup.access);
    this.#confirmed = this.#access.revision;
    const keys = [...backup.entries('alarm')].map(([key]) => Buffer.from(key, 'latin1'));
    this.#alarms = keys.map((key) => alarmMember.decode(key));
  }

  /** The same on all members, whether a password was in the database or in the log. */
  get access(): AccessState {
    const { isEnabled, revision, users, roles } = this.#access;
    return { isEnabled, revision, roles, users: users.map((user) => ({ ...user, since: 1 })) };
  }

  /** Whether etcd has found that the keys of its members differ. */
  get isCorrupt(): boolean {
    return this.#hasAlarm(corrupt);
  }

  /**
   * Called after the last entry. A change that only this replay has counted would drop all later writes.
   *
   * @throws DataFault when no sender has seen the revision for which a request was dropped
   */
  checkDropped(): void {
    const { index, revision } = this.#dropped;
    if (revision > this.#confirmed)
      throw uncertain(index, 'a request that may be older than a change of users or roles');
  }

  /** @throws DataFault when it is not certain what etcd does with this entry */
  async apply({ type, index, data }: EtcdEntry): Promise<void> {
    if (type !== 0) return;
    const parts = messagesIn(Buffer.from(data, 'latin1'));
    if (parts.has(fields.v2)) return;
    const sender = header.decode(parts.get(fields.header) ?? Buffer.alloc(0));
    parts.delete(fields.header);
    if (sender.revision > this.#access.revision)
      throw uncertain(index, 'a request that follows an unknown change of users or roles');
    this.#confirmed = Math.max(this.#confirmed, sender.revision);
    for (const [field, request] of parts) {
      const method = accessMethods[field];
      if (method !== undefined) await this.#changeAccess(method, request, sender);
      else if (field === fields.alarm) this.#changeAlarms(request);
      else if (!withoutEffect.includes(field)) {
        const command = this.#commandOf(field, request, sender, index);
        if (command === null || this.isCorrupt) continue;
        await this.#machine.prepare?.([command]);
        await this.#machine.applyInSteps?.(command);
      }
    }
  }

  /** Null if etcd refuses the request before it looks at the keys. */
  #commandOf(field: number, request: Buffer, sender: Sender, index: number): Uint8Array | null {
    const isFull = this.#hasAlarm(noSpace);
    const may = (check: (rights: Rights) => void): boolean => this.#may(sender, index, check);
    const commandIf = (isTaken: boolean, kind: CommandKind, bytes: Uint8Array = request) =>
      isTaken ? commandOf(kind, bytes) : null;
    switch (field) {
      case fields.put:
        return commandIf(
          !isFull && may((it) => it.put(putRequest.decode(request))),
          commandKinds.put,
        );
      case fields.delete:
        return commandIf(
          may((it) => it.delete(deleteRangeRequest.decode(request))),
          commandKinds.delete,
        );
      case fields.txn: {
        const takes = (txn: TxnRequest): boolean =>
          !(isFull && hasPut(txn)) && may((it) => it.transact(txn));
        const txn = txnRequest.decode(request);
        if (takes(txn)) return commandOf(commandKinds.txn, request);
        if (!takes(asEarlierChecked(txn))) return null;
        throw uncertain(index, 'a transaction that only some releases of etcd refuse');
      }
      case fields.compact:
        return commandOf(commandKinds.compact, request);
      case fields.leaseGrant: {
        const { ID, TTL } = leaseGrantRequest.decode(request);
        const granted = leaseGrantRequest.encode({ ID, TTL: Math.max(TTL, leastTtl) });
        return commandIf(!isFull && ID !== 0n && TTL <= mostTtl, commandKinds.leaseGrant, granted);
      }
      case fields.leaseRevoke: {
        const { ID } = leaseRequest.decode(request);
        const isFree =
          this.#isAdmin(sender) || this.#machine.keyspace.leases.get(ID)?.keys.size === 0;
        return commandIf(isFree || may((it) => it.writeLease(ID)), commandKinds.leaseRevoke);
      }
      default:
        throw uncertain(index, `a request of the unknown kind ${field}`);
    }
  }

  #may({ user, revision }: Sender, index: number, check: (rights: Rights) => void): boolean {
    const access = this.#access;
    if (!access.isEnabled) return true;
    const rights = new Rights(access, this.#machine.keyspace.leases, {
      user,
      since: null,
      revision,
    });
    if (!succeeds(() => check(rights))) return false;
    if (revision >= access.revision) return true;
    if (revision >= this.#dropped.revision) this.#dropped = { index, revision: revision + 1 };
    return false;
  }

  #isAdmin({ user }: Sender): boolean {
    return !this.#access.isEnabled || this.#access.isRoot(user);
  }

  #hasAlarm(type: number): boolean {
    return this.#alarms.some(({ alarm }) => alarm === type);
  }

  #changeAlarms(request: Buffer): void {
    const { action, memberID, alarm } = alarmRequest.decode(request);
    const others = this.#alarms.filter((it) => it.memberID !== memberID || it.alarm !== alarm);
    if (action === activate) this.#alarms = [...others, { memberID, alarm }];
    if (action === deactivate) this.#alarms = others;
  }

  async #changeAccess(method: string, request: Buffer, sender: Sender): Promise<void> {
    if (!this.#isAdmin(sender)) return;
    const access = this.#access;
    if (method === 'UserAdd') {
      const user = userAddRequest.decode(request);
      const hash = user.options?.noPassword ? '' : await hashOf(user);
      succeeds(() => access.addUser(user.name, hash));
    } else if (method === 'UserChangePassword') {
      const user = passwordRequest.decode(request);
      const hasPassword = access.find(user.name)?.password !== '';
      // A client can send a hash of its own.
      if (hasPassword && !isBase64(user.hashedPassword)) return;
      const hash = hasPassword ? await hashOf(user) : '';
      succeeds(() => access.changePassword(user.name, hash));
    } else if (method === 'RoleGrantPermission') succeeds(() => this.#grant(request));
    else succeeds(() => accessChanges[method]?.apply(access, request));
    // No login of etcd's is checked here.
    this.#access = new AccessControl({ ...this.#access.save(), loginsFrom: 0 });
  }

  /** etcd replaces only the first permission with the same key. Otherwise it adds one, also for the same range. */
  #grant(request: Buffer): void {
    const { name, perm } = grantPermissionRequest.decode(request);
    const granted = perm && toPermission(perm);
    // Unlike the store, etcd refuses a range from the empty key.
    if (granted?.key === '') return;
    const permissions = [...this.#access.role(name).permissions];
    this.#access.grantPermission(name, granted);
    if (granted === undefined) return;
    const first = permissions.findIndex(({ key }) => key === granted.key);
    if (permissions[first]?.rangeEnd === granted.rangeEnd) permissions[first] = granted;
    else
      permissions.splice(
        permissions.findLastIndex(({ key }) => key <= granted.key) + 1,
        0,
        granted,
      );
    const state = this.#access.save();
    const roles = state.roles.map((role) => (role.name === name ? { name, permissions } : role));
    this.#access = new AccessControl({ ...state, roles });
  }
}

const uncertain = (index: number, what: string): DataFault =>
  new DataFault(
    `entry ${index} of etcd's log is ${what}. Let etcd apply it: start etcd, put any key, stop it ` +
      'with SIGTERM, and try again',
  );

/** The fields of a message that are messages or texts, by their numbers. */
function messagesIn(encoded: Buffer): Map<number, Buffer> {
  const [reader, end, parts] = [new Reader(encoded), encoded.length, new Map<number, Buffer>()];
  while (reader.at < end) {
    const tag = reader.uint32(end);
    if ((tag & 7) === wireTypes.bytes) {
      const length = reader.length(end);
      parts.set(tag >>> 3, encoded.subarray(reader.at, reader.at + length));
      reader.at += length;
    } else reader.skip(tag, end);
  }
  return parts;
}

function succeeds(action: () => void): boolean {
  try {
    action();
    return true;
  } catch (error) {
    if (error instanceof RefusedRequest) return false;
    throw error;
  }
}

const hasPut = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].some(
    ({ requestPut, requestTxn }) => requestPut !== undefined || (requestTxn && hasPut(requestTxn)),
  );

/** The part of a transaction that all releases check: no nested one, and of a put only the key. */
function asEarlierChecked(txn: TxnRequest): TxnRequest {
  const success = [...txn.success, ...txn.failure].map(({ requestPut, ...operation }) => ({
    ...operation,
    requestPut: requestPut && { ...requestPut, prevKv: false, lease: 0n },
    requestTxn: undefined,
  }));
  return { ...txn, success, failure: [] };
}

/** As Go's `base64.StdEncoding` reads it. */
function isBase64(text: string): boolean {
  const digits = text.replace(/[\r\n]/g, '');
  return digits.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(digits);
}

/** Up to 3.4, etcd's log has the password itself. */
async function hashOf(user: { password: string; hashedPassword: string }): Promise<string> {
  if (user.hashedPassword !== '')
    return Buffer.from(user.hashedPassword, 'base64').toString('latin1');
  return user.password === '' ? unknownPassword : hashPassword(user.password);
}

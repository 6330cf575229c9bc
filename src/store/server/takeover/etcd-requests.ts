/**
 * Validates the requests in etcd's log as etcd does during replay. The log includes requests that etcd rejects at apply
 * time, for missing permissions or because of an alarm. (etcd, server/etcdserver/apply)
 */

import { grantPermissionRequest, passwordRequest, userAddRequest } from '../../api/auth.ts';
import { type ApiErrorName, apiError } from '../../api/errors.ts';
import {
  deleteRangeRequest,
  putRequest,
  type TxnRequest as TxnMessage,
  txnRequest,
} from '../../api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../api/lease.ts';
import { type AlarmMember, alarmMember, alarmRequest } from '../../api/maintenance.ts';
import { AccessControl, type AccessState } from '../../mvcc/access.ts';
import { Authorizer } from '../../mvcc/authorizer.ts';
import type { Leases } from '../../mvcc/leases.ts';
import { RefusedRequest, type TxnRequest } from '../../mvcc/requests.ts';
import { int, text } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { DataError } from '../directory/data-error.ts';
import { accessChanges, toPermission } from '../machine/access-changes.ts';
import { commandKinds, commandOf } from '../machine/commands.ts';
import { hashPassword, unknownPassword } from '../passwords/passwords.ts';
import { fields, minorVersionSetBy, partsOf } from './etcd-entries.ts';
import type { EtcdEntry } from './etcd-log.ts';
import type { EtcdRecords } from './etcd-members.ts';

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

/** The request types that the migration skips: reads, logins, lease checkpoints, member addresses, and downgrades. */
const skippedFields = [3, 11, 1012, 1013, 1102, 1106, 1107, 1202, 1301, 1302, 9900];

interface Sender {
  readonly user: string;
  /** The auth revision that the sender had seen. */
  readonly revision: number;
}

const header = new MessageType<Sender>({ user: text(2), revision: int(3) });

const [activate, deactivate] = [1, 2];
const [noSpace, corrupt] = [1, 2];

/** etcd's minimum and maximum lease TTL with its default election timeout, in seconds. */
const [minTtl, maxTtl] = [2, 9_000_000_000];

/** Why etcd rejects a request. `oldRevision` (a stale auth revision) has no equivalent error in this store. */
type Reason = ApiErrorName | 'oldRevision';

/** An entry whose effect in etcd is not known for certain. */
export class UncertainEntryError extends DataError {
  constructor(index: number, what: string) {
    super(
      `entry ${index} of etcd's log is ${what}. Let etcd apply it: start etcd, put any key, stop it ` +
        'with SIGTERM, and try again',
    );
  }
}

export class EtcdRequests {
  /** The number of rejected writes per etcd error message. */
  readonly refused: Map<string, number> = new Map();
  readonly #leases: Leases;
  #access: AccessControl;
  #alarms: readonly AlarmMember[];
  #minorVersion: number;
  /** The highest auth revision that etcd is known to have reached, from its database or from a request header. */
  #confirmedRevision: number;
  /**
   * The minimum auth revision that etcd must have reached if this replay was right to drop requests as having a stale
   * auth revision, and the log index of the request that sets this minimum.
   */
  #dropped = { index: 0, revision: 0 };

  /**
   * Construct this only after the key history in etcd's database has been read.
   * @param leases the leases of the keyspace that receives the commands
   */
  constructor({ database, log, minorVersion }: EtcdRecords, leases: Leases) {
    this.#leases = leases;
    this.#access = new AccessControl(
      log.isUnused ? database.accessIfUnused : database.accessInEtcd,
    );
    this.#confirmedRevision = this.#access.revision;
    this.#minorVersion = minorVersion;
    const keys = [...database.entries('alarm')].map(([key]) => Buffer.from(key, 'latin1'));
    this.#alarms = keys.map((key) => alarmMember.decode(key));
  }

  /** The auth state, normalized so that it is the same whether a password came from the database or from the log. */
  get access(): AccessState {
    const { isEnabled, revision, users, roles } = this.#access;
    return { isEnabled, revision, roles, users: users.map((user) => ({ ...user, since: 1 })) };
  }

  /** Whether etcd has found that the keys of its members differ. */
  get isCorrupt(): boolean {
    return this.#hasAlarm(corrupt);
  }

  /**
   * Checks that etcd, too, rejected the requests that this replay dropped for having a stale auth revision. Call it
   * after the last entry. If the replay had accepted an auth change that etcd rejected, the replay's auth revision
   * would be too high, and all later writes would wrongly be dropped.
   *
   * @throws UncertainEntryError when no request header confirms that etcd reached the newer auth revision
   */
  checkDropped(): void {
    const { index, revision } = this.#dropped;
    if (revision > this.#confirmedRevision)
      throw new UncertainEntryError(
        index,
        'a request that may be older than a change of users or roles',
      );
  }

  /** Counts a refused write. Ignores null. */
  recordRefusal(reason: Reason | null): void {
    if (reason === null) return;
    const text =
      reason === 'oldRevision'
        ? 'revision of auth store is old'
        : apiError(reason).message.replace(/^.*: /, '');
    this.refused.set(text, (this.refused.get(text) ?? 0) + 1);
  }

  /**
   * Converts an entry to a command. A change of users or alarms is applied here instead.
   *
   * @returns the command for the keyspace, if the entry affects the keyspace and is not refused
   * @throws UncertainEntryError
   */
  async commandOf(entry: EtcdEntry): Promise<Uint8Array | null> {
    const { type, index } = entry;
    if (type !== 0) return null;
    const parts = partsOf(entry);
    if (parts.has(fields.v2)) return null;
    const sender = header.decode(parts.get(fields.header) ?? Buffer.alloc(0));
    parts.delete(fields.header);
    if (sender.revision > this.#access.revision)
      throw new UncertainEntryError(
        index,
        'a request that follows an unknown change of users or roles',
      );
    this.#confirmedRevision = Math.max(this.#confirmedRevision, sender.revision);
    for (const [field, request] of parts) {
      const method = accessMethods[field];
      if (method !== undefined)
        this.recordRefusal(await this.#changeAccess(method, request, sender));
      else if (field === fields.alarm) this.#changeAlarms(request);
      else if (field === fields.clusterVersion) this.#minorVersion = minorVersionSetBy(request);
      else if (!skippedFields.includes(field)) {
        const outcome = this.isCorrupt ? 'corrupt' : this.#validate(field, request, sender, index);
        if (typeof outcome !== 'string') return outcome;
        this.recordRefusal(outcome);
      }
    }
    return null;
  }

  /** Converts an etcd request to a command, or returns the reason why etcd would reject it without executing it. */
  #validate(field: number, request: Buffer, sender: Sender, index: number): Uint8Array | Reason {
    const full = this.#hasAlarm(noSpace) ? 'noSpace' : null;
    const denial = (check: (authorizer: Authorizer) => void) => this.#denial(sender, index, check);
    switch (field) {
      case fields.put:
        return (
          full ??
          denial((it) => it.put(putRequest.decode(request))) ??
          commandOf(commandKinds.put, request)
        );
      case fields.delete:
        return (
          denial((it) => it.delete(deleteRangeRequest.decode(request))) ??
          commandOf(commandKinds.delete, request)
        );
      case fields.txn: {
        const reasonOf = (txn: TxnRequest): Reason | null =>
          (hasPut(txn) ? full : null) ?? denial((it) => it.transact(txn));
        const whole = txnRequest.decode(request);
        const txn = this.#minorVersion < 7 ? withoutReads(whole) : whole;
        if (reasonOf(txn) === null) return commandOf(commandKinds.txn, txnRequest.encode(txn));
        const reason = reasonOf(partCheckedByAllReleases(txn));
        if (reason !== null) return reason;
        throw new UncertainEntryError(
          index,
          'a transaction that only some releases of etcd refuse',
        );
      }
      case fields.compact:
        return commandOf(commandKinds.compact, request);
      case fields.leaseGrant: {
        const { ID, TTL } = leaseGrantRequest.decode(request);
        if (ID === 0n) return 'leaseNotFound';
        if (TTL > maxTtl) return 'ttlTooLarge';
        const granted = leaseGrantRequest.encode({ ID, TTL: Math.max(TTL, minTtl) });
        return full ?? commandOf(commandKinds.leaseGrant, granted);
      }
      case fields.leaseRevoke: {
        const { ID } = leaseRequest.decode(request);
        const isFree = this.#isAdmin(sender) || (this.#leases.get(ID)?.keys.size ?? 0) === 0;
        const reason = isFree ? null : denial((it) => it.writeLease(ID));
        return reason ?? commandOf(commandKinds.leaseRevoke, request);
      }
      default:
        throw new UncertainEntryError(index, `a request of unknown kind ${field}`);
    }
  }

  #denial(
    { user, revision }: Sender,
    index: number,
    check: (authorizer: Authorizer) => void,
  ): Reason | null {
    const access = this.#access;
    if (!access.isEnabled) return null;
    const authorizer = new Authorizer(access, this.#leases, { user, since: null, revision });
    if (refusalOf(() => check(authorizer)) !== null) return denialReason(user);
    if (revision >= access.revision) return null;
    if (revision >= this.#dropped.revision) this.#dropped = { index, revision: revision + 1 };
    return 'oldRevision';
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

  async #changeAccess(method: string, request: Buffer, sender: Sender): Promise<Reason | null> {
    if (!this.#isAdmin(sender)) return denialReason(sender.user);
    const access = this.#access;
    let change = (): void => accessChanges[method]?.apply(access, request);
    if (method === 'UserAdd') {
      const user = userAddRequest.decode(request);
      const hash = user.options?.noPassword ? '' : await hashOf(user);
      change = () => access.addUser(user.name, hash);
    } else if (method === 'UserChangePassword') {
      const user = passwordRequest.decode(request);
      const hasPassword = access.find(user.name)?.password !== '';
      // Validate the hash, because a client can supply its own instead of a password.
      if (hasPassword && !isBase64(user.hashedPassword)) return 'invalidAuthManagement';
      const hash = hasPassword ? await hashOf(user) : '';
      change = () => access.changePassword(user.name, hash);
    } else if (method === 'RoleGrantPermission') change = () => this.#grant(request);
    const reason = refusalOf(change);
    // Clear `loginsFrom`, which invalidates older auth tokens, because replaying etcd's log involves no tokens.
    this.#access = new AccessControl({ ...this.#access.save(), loginsFrom: 0 });
    return reason;
  }

  /**
   * Grants a permission as etcd does. etcd compares the new permission only with the first existing one that has the
   * same start key, and so may add a duplicate range.
   */
  #grant(request: Buffer): void {
    const { name, perm } = grantPermissionRequest.decode(request);
    const granted = perm && toPermission(perm);
    // Unlike this store, etcd refuses a permission whose range starts at the empty key.
    if (granted?.key === '') throw new RefusedRequest('invalidAuthManagement');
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

const denialReason = (user: string): Reason => (user === '' ? 'userEmpty' : 'permissionDenied');

function refusalOf(action: () => void): Reason | null {
  try {
    action();
    return null;
  } catch (error) {
    if (error instanceof RefusedRequest) return error.refusal;
    throw error;
  }
}

/**
 * Removes a transaction's reads. Up to 3.6, etcd does the same when no client is waiting for the result, so a failing
 * read cannot fail the transaction.
 */
function withoutReads(txn: TxnMessage): TxnMessage {
  const others = (operations: TxnMessage['success']) =>
    operations.filter(({ requestRange }) => requestRange === undefined);
  return { ...txn, success: others(txn.success), failure: others(txn.failure) };
}

const hasPut = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].some(
    ({ requestPut, requestTxn }) => requestPut !== undefined || (requestTxn && hasPut(requestTxn)),
  );

/** Reduces a transaction to what every etcd release checks: no nested transactions, and only the key of each put. */
function partCheckedByAllReleases(txn: TxnRequest): TxnRequest {
  const success = [...txn.success, ...txn.failure].map(({ requestPut, ...operation }) => ({
    ...operation,
    requestPut: requestPut && { ...requestPut, prevKv: false, lease: 0n },
    requestTxn: undefined,
  }));
  return { ...txn, success, failure: [] };
}

/** Whether Go's `base64.StdEncoding` would accept the string. */
function isBase64(text: string): boolean {
  const digits = text.replace(/[\r\n]/g, '');
  return digits.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(digits);
}

/** Returns a request's password hash. Up to 3.4, etcd logs the plaintext password, which is hashed here. */
async function hashOf(user: { password: string; hashedPassword: string }): Promise<string> {
  if (user.hashedPassword !== '')
    return Buffer.from(user.hashedPassword, 'base64').toString('latin1');
  return user.password === '' ? unknownPassword : hashPassword(user.password);
}

/** The calls that clients make, each with its expected result in the model. */

import * as auth from '../../../src/store/api/auth.ts';
import type { ApiErrorName } from '../../../src/store/api/errors.ts';
import * as kv from '../../../src/store/api/kv.ts';
import {
  leaseGrantRequest,
  leaseGrantResponse,
  leaseRequest,
} from '../../../src/store/api/lease.ts';
import { int } from '../../../src/store/rpc/protobuf/fields.ts';
import { MessageType } from '../../../src/store/rpc/protobuf/message-type.ts';
import type { Exemption } from './exemptions.ts';
import {
  type Model,
  operationsIn,
  RejectedError,
  type State,
  validationErrorsOf,
} from './model.ts';
import { changeUsers, isAllowed, isRoot, type KeyAccess, type UsersChange } from './users-model.ts';
import { show } from './world.ts';

export interface RpcResponse {
  readonly header?: kv.ResponseHeader | undefined;
}

export interface Operation<Response extends RpcResponse = RpcResponse> {
  /** The method's name, without the package `etcdserverpb`. */
  readonly method: string;
  readonly request: Uint8Array;
  /** Describes the RPC, for the run's trace. */
  readonly text: string;
  readonly response: {
    encode(response: Partial<Response>): Uint8Array;
    decode(bytes: Uint8Array): Response;
  };
  /** For a server-streaming RPC, converts the messages into fragments that concatenate to a single response. */
  readonly join?: (messages: readonly Buffer[]) => readonly Uint8Array[];
  /** The RPC's deadline. The default is longer than a member's own request timeout. */
  readonly timeoutMs?: number;
  /** The validation errors of the request, which do not depend on the state. */
  readonly faults?: readonly ApiErrorName[];
  isPermitted(model: Model, state: State, user: string): boolean;
  /** Returns the exemption, if any, that explains UNAVAILABLE from the model's states during the RPC. */
  explainUnavailable?(states: readonly State[]): Exemption | null;
}

export interface Read<Response extends RpcResponse = RpcResponse> extends Operation<Response> {
  readonly isSerializable: boolean;
  /** Returns the expected response in the given model state. @throws RejectedError if an error is expected */
  expectedResponse(model: Model, state: State): Partial<Response>;
}

export interface Write<Response extends RpcResponse = RpcResponse> extends Operation<Response> {
  /** Whether the write is rejected when the database exceeds its quota. */
  readonly takesSpace?: boolean;
  /**
   * The write's key changes, or (`revokes`) the lease that it revokes. Even writes that are exempt from the quota may
   * be rejected when a disk is full.
   */
  readonly changes?: kv.TxnRequest;
  readonly revokes?: bigint;
  /** Identifies the write in the log when `tagField` is missing, because the member has re-encoded the request. */
  readonly name?: string;
  /** Applies the write to the model. Returns the expected response. @throws RejectedError if an error is expected */
  apply(model: Model): Partial<Response>;
}

/**
 * An extra protobuf field that identifies a simulated request. No real request uses this field number. The tag reaches
 * the Raft log because requests are stored there verbatim.
 */
export const tagField: MessageType<{ readonly tag: number }> = new MessageType({ tag: int(999) });

const requiresRoot: Operation['isPermitted'] = (_, state, user) => isRoot(state.users, user);

const keysOfLease = (model: Model, state: State, id: bigint, isWrite: boolean): KeyAccess[] =>
  id === 0n ? [] : model.keysOf(id, state).map((key) => ({ key, rangeEnd: '', isWrite }));

/** Requires permission to read or write all keys of a lease. */
export const requiresLeaseAccess =
  (id: bigint, isWrite: boolean): Operation['isPermitted'] =>
  (model, state, user) =>
    keysOfLease(model, state, id, isWrite).every((need) => isAllowed(state.users, user, need));

const comparisonsIn = ({ compare, success, failure }: kv.TxnRequest): kv.Compare[] => [
  ...compare,
  ...[...success, ...failure].flatMap(({ requestTxn }) =>
    requestTxn ? comparisonsIn(requestTxn) : [],
  ),
];

/** Returns the validation errors and the permission check of a KV request, given as the equivalent transaction. */
function asTransaction(request: kv.TxnRequest): Pick<Operation, 'faults' | 'isPermitted'> {
  const isPermitted: Operation['isPermitted'] = (model, state, user) => {
    const needs = comparisonsIn(request).map((keys): KeyAccess => ({ ...keys, isWrite: false }));
    for (const { requestRange, requestPut, requestDeleteRange } of operationsIn(request)) {
      const written = requestPut ? { ...requestPut, rangeEnd: '' } : requestDeleteRange;
      const read = written?.prevKv ? written : requestRange;
      if (read) needs.push({ ...read, isWrite: false });
      if (written) needs.push({ ...written, isWrite: true });
      needs.push(...keysOfLease(model, state, requestPut?.lease ?? 0n, true));
    }
    return needs.every((need) => isAllowed(state.users, user, need));
  };
  return { faults: validationErrorsOf(request), isPermitted };
}

const singleOpTxn = (operation: Partial<kv.RequestOp>): kv.TxnRequest =>
  kv.txnRequest.create({ success: [kv.requestOp.create(operation)] });

function callOf<Request extends object>(
  method: string,
  type: MessageType<Request>,
  request: Request,
) {
  return { method, request: type.encode(request), text: `${method} ${show(request)}` };
}

export function range(requestRange: kv.RangeRequest): Read<kv.RangeResponse> {
  const request = singleOpTxn({ requestRange });
  return {
    ...callOf('KV/Range', kv.rangeRequest, requestRange),
    ...asTransaction(request),
    response: kv.rangeResponse,
    isSerializable: requestRange.serializable,
    expectedResponse: (model, state) =>
      model.evaluate(request, state).response.responses[0]?.responseRange ?? {},
  };
}

export function readInTransaction(request: kv.TxnRequest): Read<kv.TxnResponse> {
  const operations = [...request.success, ...request.failure];
  return {
    ...callOf('KV/Txn', kv.txnRequest, request),
    ...asTransaction(request),
    response: kv.txnResponse,
    isSerializable:
      operations.length > 0 && operations.every(({ requestRange }) => requestRange?.serializable),
    expectedResponse: (model, state) => model.evaluate(request, state).response,
  };
}

export function put(requestPut: kv.PutRequest): Write<kv.PutResponse> {
  const request = singleOpTxn({ requestPut });
  return {
    ...callOf('KV/Put', kv.putRequest, requestPut),
    ...asTransaction(request),
    response: kv.putResponse,
    takesSpace: true,
    changes: request,
    apply(model) {
      // For a plain put, etcd reports a missing lease before a missing key.
      model.checkLease(requestPut);
      return model.transact(request).responses[0]?.responsePut ?? {};
    },
  };
}

export function deletion(requestDeleteRange: kv.DeleteRangeRequest): Write<kv.DeleteRangeResponse> {
  const request = singleOpTxn({ requestDeleteRange });
  return {
    ...callOf('KV/DeleteRange', kv.deleteRangeRequest, requestDeleteRange),
    ...asTransaction(request),
    response: kv.deleteRangeResponse,
    changes: request,
    apply: (model) => model.transact(request).responses[0]?.responseDeleteRange ?? {},
  };
}

/** A Txn RPC that writes: `request` must contain a put or a deletion in at least one branch. */
export const transaction = (request: kv.TxnRequest): Write<kv.TxnResponse> => ({
  ...callOf('KV/Txn', kv.txnRequest, request),
  ...asTransaction(request),
  response: kv.txnResponse,
  takesSpace: operationsIn(request).some(({ requestPut }) => requestPut !== undefined),
  changes: request,
  apply: (model) => model.transact(request),
});

export const compaction = (revision: number, physical: boolean): Write => ({
  ...callOf('KV/Compact', kv.compactionRequest, { revision, physical }),
  response: kv.headerResponse,
  isPermitted: requiresRoot,
  apply(model) {
    model.compact(revision);
    return {};
  },
});

/** A LeaseGrant RPC. If `id` is 0, the member chooses the lease ID. */
export const grant = (
  id: bigint,
  ttl: number,
): Write<RpcResponse & { ID: bigint; TTL: number }> => ({
  ...callOf('Lease/LeaseGrant', leaseGrantRequest, { ID: id, TTL: ttl }),
  response: leaseGrantResponse,
  takesSpace: true,
  // A short TTL cannot identify the write, because the member may raise it to a minimum that depends on the network.
  name: ttl > 60 ? `a lease of ${ttl} s` : 'a short lease',
  isPermitted: () => true,
  explainUnavailable(states) {
    const exists = states.map(({ leases }) => leases.has(id));
    const grantedAt = exists.findIndex((it, at) => it && exists[at - 1] === false);
    return grantedAt > 0 && exists.includes(false, grantedAt) ? 'endedGrant' : null;
  },
  apply(model) {
    model.grant(id, ttl);
    return { ID: id, TTL: ttl };
  },
});

export const revocation = (id: bigint): Write => ({
  ...callOf('Lease/LeaseRevoke', leaseRequest, { ID: id }),
  response: kv.headerResponse,
  revokes: id,
  isPermitted: requiresLeaseAccess(id, true),
  apply(model) {
    model.revoke(id);
    return {};
  },
});

/** All users have this password. */
export const password = 'secret';

const encoders: { readonly [method: string]: (change: UsersChange) => Uint8Array } = {
  AuthEnable: () => new Uint8Array(0),
  AuthDisable: () => new Uint8Array(0),
  UserAdd: ({ user: name }) => auth.userAddRequest.encode({ name, password }),
  UserDelete: ({ user: name }) => auth.nameRequest.encode({ name }),
  UserChangePassword: ({ user: name }) => auth.passwordRequest.encode({ name, password }),
  UserGrantRole: (change) => auth.userGrantRoleRequest.encode(change),
  UserRevokeRole: ({ user: name, role }) => auth.userRevokeRoleRequest.encode({ name, role }),
  RoleAdd: ({ role: name }) => auth.nameRequest.encode({ name }),
  RoleDelete: (change) => auth.roleRequest.encode(change),
  RoleGrantPermission: ({ role: name, permission: perm }) =>
    auth.grantPermissionRequest.encode({ name, perm }),
  RoleRevokePermission: ({ role, permission: { key, range_end } }) =>
    auth.revokePermissionRequest.encode({ role, key, rangeEnd: range_end }),
};

export const usersMethods: readonly string[] = Object.keys(encoders);

export function usersChange(method: string, fields: Partial<UsersChange>): Write {
  const none = { permType: 0, key: '', range_end: '' };
  const change = { method, user: '', role: '', permission: none, ...fields };
  const hasPassword = method === 'UserAdd' || method === 'UserChangePassword';
  return {
    method: `Auth/${method}`,
    request: encoders[method]?.(change) ?? new Uint8Array(0),
    text: `Auth/${method} ${show(fields)}`,
    response: kv.headerResponse,
    ...(hasPassword && { name: `${method} ${change.user}` }),
    isPermitted: requiresRoot,
    apply(model) {
      const users = changeUsers(model.state.users, change);
      if (typeof users === 'string') throw new RejectedError(users);
      model.state = { ...model.state, users };
      return {};
    },
  };
}

export const authStatus: Read<auth.AuthStatusResponse> = {
  method: 'Auth/AuthStatus',
  request: new Uint8Array(0),
  text: 'Auth/AuthStatus',
  response: auth.authStatusResponse,
  isSerializable: false,
  isPermitted: requiresRoot,
  expectedResponse: (_, { users }) => ({
    enabled: users.isEnabled,
    authRevision: BigInt(users.revision),
  }),
};

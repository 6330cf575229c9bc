/** Checks requests against the permissions of a user. */

import type { AccessControl, Identity } from './access.ts';
import type { LeaseReader } from './leases.ts';
import type { KeyRange } from './ordered-map.ts';
import {
  type DeleteRequest,
  type Keys,
  type PutRequest,
  RefusedRequest,
  type TxnRequest,
} from './requests.ts';

function ensureAllowed(isAllowed: boolean): void {
  if (!isAllowed) throw new RefusedRequest('permissionDenied');
}

const singleKey = (key: string): Keys => ({ key, rangeEnd: '' });

/** Checks requests against one user's permissions. Each check throws `RefusedRequest` if permission is denied. */
export class Authorizer {
  readonly #access: AccessControl;
  readonly #leases: LeaseReader;
  readonly #user: string;

  /** @throws RefusedRequest when the identity is no longer valid */
  constructor(access: AccessControl, leases: LeaseReader, identity: Identity) {
    if (access.isEnabled) access.checkIdentity(identity);
    this.#access = access;
    this.#leases = leases;
    this.#user = identity.user;
  }

  requireRoot(): void {
    ensureAllowed(!this.#access.isEnabled || this.#access.isRoot(this.#user));
  }

  read(keys: Keys): void {
    ensureAllowed(this.#access.mayRead(this.#user, keys));
  }

  /** All keys that the user may read, as sorted ranges that do not overlap. */
  readable(): readonly KeyRange[] {
    return this.#access.readable(this.#user);
  }

  put({ key, prevKv, lease }: PutRequest): void {
    ensureAllowed(this.#access.mayWrite(this.#user, singleKey(key)));
    if (prevKv) this.read(singleKey(key));
    // Attaching a key to a lease requires write permission on all of the lease's keys, which its expiry would delete.
    if (lease !== 0n) this.writeLease(lease);
  }

  delete(request: DeleteRequest): void {
    ensureAllowed(this.#access.mayWrite(this.#user, request));
    if (request.prevKv) this.read(request);
  }

  /** Checks the permissions for both branches of a transaction, so that a denial does not reveal which would run. */
  transact({ compare, success, failure }: TxnRequest): void {
    for (const keys of compare) this.read(keys);
    for (const operation of [...success, ...failure]) {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      if (requestRange !== undefined) this.read(requestRange);
      if (requestPut !== undefined) this.put(requestPut);
      if (requestDeleteRange !== undefined) this.delete(requestDeleteRange);
      if (requestTxn !== undefined) this.transact(requestTxn);
    }
  }

  /** Checks the permission to renew a lease, revoke it, or attach a key to it. */
  writeLease(id: bigint): void {
    this.#accessLease(id, 'write');
  }

  /** Checks the permission to list the keys of a lease. */
  readLease(id: bigint): void {
    this.#accessLease(id, 'read');
  }

  #accessLease(id: bigint, type: 'read' | 'write'): void {
    const keys = this.#leases.get(id)?.keys ?? [];
    ensureAllowed(this.#access.mayAccessAll(this.#user, keys, type));
  }
}

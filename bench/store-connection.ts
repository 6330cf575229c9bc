/** The calls of etcd's API that the store's workloads make, on one connection to one member. */

import type { ConnectionOptions } from 'node:tls';
import type { MessageType } from '../src/rpc/protobuf/message-type.ts';
import * as auth from '../src/store/api/auth.ts';
import * as kv from '../src/store/api/kv.ts';
import * as lease from '../src/store/api/lease.ts';
import { afterPrefix } from '../src/store/api/prefix.ts';
import {
  type Event,
  type WatchCreateRequest,
  watchCreateRequest,
  watchRequest,
  watchResponse,
} from '../src/store/api/watch.ts';
import { Channel } from '../src/store/client/channel.ts';
import { parseEndpoints } from '../src/store/client/endpoints.ts';
import { storeErrorOf } from '../src/store/client/errors.ts';

/** The limit for a call, and for a stream. It only ends a run that hangs. */
const timeoutMs = 120_000;

/** The range of all keys with a prefix. */
export const below = (prefix: string): { readonly key: string; readonly rangeEnd: string } => ({
  key: prefix,
  rangeEnd: afterPrefix(prefix) ?? '\0',
});

export const putOp = (requestPut: Partial<kv.PutRequest>): kv.RequestOp =>
  kv.requestOp.create({ requestPut: kv.putRequest.create(requestPut) });

export const rangeOp = (requestRange: Partial<kv.RangeRequest>): kv.RequestOp =>
  kv.requestOp.create({ requestRange: kv.rangeRequest.create(requestRange) });

export const revisionOf = ({ header }: kv.HeaderResponse): number => header?.revision ?? 0;

/** No call is repeated once it has begun. A call that fails throws a `StoreError`. */
export class StoreConnection {
  readonly #channel: Channel;

  /** @param user logs in, with its name as its password */
  constructor(url: string, tls?: ConnectionOptions, user?: string) {
    const credentials = user === undefined ? undefined : { name: user, password: user };
    this.#channel = new Channel(parseEndpoints([url], tls), timeoutMs, credentials);
  }

  /** Connects and logs in, so that no measured call has to. */
  async open(): Promise<void> {
    await this.#channel.connected();
    await this.#channel.metadata();
  }

  close(): void {
    this.#channel.close();
  }

  async range(request: Partial<kv.RangeRequest>): Promise<kv.RangeResponse> {
    return kv.rangeResponse.decode(await this.#call('KV/Range', kv.rangeRequest, request));
  }

  async put(request: Partial<kv.PutRequest>): Promise<kv.PutResponse> {
    return kv.putResponse.decode(await this.#call('KV/Put', kv.putRequest, request));
  }

  async txn(request: Partial<kv.TxnRequest>): Promise<kv.TxnResponse> {
    return kv.txnResponse.decode(await this.#call('KV/Txn', kv.txnRequest, request));
  }

  async delete(request: Partial<kv.DeleteRangeRequest>): Promise<void> {
    await this.#call('KV/DeleteRange', kv.deleteRangeRequest, request);
  }

  /** Drops all history, and waits until the member has done so. */
  async compact(key: string): Promise<void> {
    // A revision can be compacted only once, so this makes a new one.
    const revision = revisionOf(await this.put({ key }));
    await this.#call('KV/Compact', kv.compactionRequest, { revision, physical: true });
  }

  /** Returns the id of a new lease. */
  async grant(seconds: number): Promise<bigint> {
    const answer = await this.#call('Lease/LeaseGrant', lease.leaseGrantRequest, { TTL: seconds });
    return lease.leaseGrantResponse.decode(answer).ID;
  }

  renew(ID: bigint): Promise<void> {
    return this.#stream('Lease/LeaseKeepAlive', lease.leaseRequest.encode({ ID }), () => true);
  }

  async revoke(ID: bigint): Promise<void> {
    await this.#call('Lease/LeaseRevoke', lease.leaseRequest, { ID });
  }

  /**
   * Watches on a stream of its own, until `isEnough` returns true. Its first call, without events,
   * says that the watch exists.
   */
  watch(
    request: Partial<WatchCreateRequest>,
    isEnough: (events: readonly Event[]) => boolean,
  ): Promise<void> {
    const create = watchRequest.encode({ createRequest: watchCreateRequest.create(request) });
    return this.#stream('Watch/Watch', create, (message) => {
      const { canceled, cancelReason, events } = watchResponse.decode(message);
      if (canceled) throw new Error(`the store has cancelled a watch: ${cancelReason}`);
      return isEnough(events);
    });
  }

  /** Adds root, and a user who may only read and write below a prefix. Then enables users. */
  async enableUsers(user: string, prefix: string): Promise<void> {
    for (const name of ['root', user]) {
      await this.#call('Auth/UserAdd', auth.userAddRequest, { name, password: name });
      await this.#call('Auth/RoleAdd', auth.nameRequest, { name });
      await this.#call('Auth/UserGrantRole', auth.userGrantRoleRequest, { user: name, role: name });
    }
    const readWrite = 2;
    const perm = { permType: readWrite, key: prefix, range_end: below(prefix).rangeEnd };
    await this.#call('Auth/RoleGrantPermission', auth.grantPermissionRequest, { name: user, perm });
    await this.#call('Auth/AuthEnable', auth.nameRequest, {});
  }

  #call<Request extends object>(
    method: string,
    type: MessageType<Request>,
    request: Partial<Request>,
  ): Promise<Buffer> {
    const path = `/etcdserverpb.${method}`;
    return this.#channel.call(path, type.encode(request), { isRepeatable: false });
  }

  /** Sends one request on a new stream, and reads answers until `isEnough` returns true. */
  async #stream(
    method: string,
    request: Buffer,
    isEnough: (message: Buffer) => boolean,
  ): Promise<void> {
    const client = await this.#channel.connected();
    const options = { timeoutMs, metadata: await this.#channel.metadata() };
    return new Promise((resolve, reject) => {
      const stream = client.stream(`/etcdserverpb.${method}`, options, {
        onMessage(message) {
          try {
            if (!isEnough(message)) return;
            resolve();
          } catch (error) {
            reject(error);
          }
          stream.cancel();
        },
        onEnd: (error) => reject(storeErrorOf(error ?? new Error(`${method} has ended`), false)),
      });
      stream.send(request);
    });
  }
}

/** Streams that outlive their token, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  authenticateRequest,
  authenticateResponse,
  userAddRequest,
  userGrantRoleRequest,
} from '../../../../src/store/api/auth.ts';
import { leaseRequest } from '../../../../src/store/api/lease.ts';
import {
  watchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../../src/store/api/watch.ts';
import { Connection } from '../../../rigs/store-simulator/connection.ts';
import { WanCluster } from '../wan-cluster.ts';

const ttlMs = 2000;
const invalidToken = 'etcdserver: invalid auth token';
const create = watchRequest.encode({ createRequest: watchCreateRequest.create({ key: 'key' }) });
const renew = leaseRequest.encode({ ID: 7n });

/** Starts a member with authentication, and opens a stream with a new token of root. */
async function openStream(path: string) {
  const flags = [`--auth-token-ttl=${ttlMs / 1000}`];
  const cluster = await WanCluster.bootstrap({ size: 1, linkOf: () => ({}), flags });
  const [machine] = cluster.machines;
  assert.ok(machine?.process?.frontend);
  const { process } = machine;
  const { frontend } = machine.process;
  const call = (method: string, request: Uint8Array) =>
    cluster.within(1000, cluster.begin(machine, method, request));
  const root = { name: 'root', password: 'secret' };
  await call('Auth/UserAdd', userAddRequest.encode(root));
  await call('Auth/UserGrantRole', userGrantRoleRequest.encode({ user: 'root', role: 'root' }));
  await call('Auth/AuthEnable', new Uint8Array(0));
  const login = await call('Auth/Authenticate', authenticateRequest.encode(root));
  const { token } = authenticateResponse.decode(login);
  const connection = new Connection(process, frontend, Number.POSITIVE_INFINITY);
  const received = { messages: [] as Buffer[], error: '' };
  const sender = connection.call(`/etcdserverpb.${path}`, {
    credentials: { user: 'root', token },
    timeoutMs: Number.POSITIVE_INFINITY,
    onMessage: (message) => received.messages.push(message),
    onEnd: (error) => {
      received.error = error?.message ?? '';
    },
  });
  const sendAndWait = (message: Uint8Array, waitMs: number): Promise<void> => {
    sender.send(message);
    return cluster.advance(waitMs);
  };
  return { received, sendAndWait };
}

test('a watch cannot be created on an open stream after its token has expired', async () => {
  const { received, sendAndWait } = await openStream('Watch/Watch');
  await sendAndWait(create, ttlMs + 1);
  await sendAndWait(create, 10);
  const reasons = received.messages.map((bytes) => watchResponse.decode(bytes).cancelReason);
  assert.deepEqual(reasons, ['', `rpc error: code = Unauthenticated desc = ${invalidToken}`]);
  assert.equal(received.error, '', 'the first watch must continue');
});

test('a lease cannot be renewed on an open stream after its token has expired', async () => {
  const { received, sendAndWait } = await openStream('Lease/LeaseKeepAlive');
  await sendAndWait(renew, ttlMs + 1);
  await sendAndWait(renew, 10);
  assert.equal(received.messages.length, 1);
  assert.equal(received.error, invalidToken);
});

test('requests on a stream keep its token from expiring', async () => {
  const { received, sendAndWait } = await openStream('Lease/LeaseKeepAlive');
  for (let count = 0; count < 4; count++) await sendAndWait(renew, ttlMs / 2);
  assert.equal(received.messages.length, 4);
  assert.equal(received.error, '');
});

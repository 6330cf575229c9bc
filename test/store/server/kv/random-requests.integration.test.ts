/** Random requests to the key-value service. Every response is checked against a reference model. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { realClock } from '../../../../src/replica/index.ts';
import { type ApiErrorName, apiError } from '../../../../src/store/api/errors.ts';
import * as api from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { type AccessControl, permissionTypes } from '../../../../src/store/mvcc/access.ts';
import { isInOrder } from '../../../../src/store/mvcc/ranges.ts';
import {
  type Operation,
  RefusedRequest,
  sortOrders,
  sortTargets,
} from '../../../../src/store/mvcc/requests.ts';
import { stepByStep } from '../../../../src/store/mvcc/steps.ts';
import type { Method, StreamCall } from '../../../../src/store/rpc/grpc/server.ts';
import { unlimitedAccount } from '../../../../src/store/rpc/memory-shares.ts';
import type { MessageType } from '../../../../src/store/rpc/protobuf/message-type.ts';
import { type KvLimits, kvService } from '../../../../src/store/server/kv/kv-service.ts';
import { rangeStream } from '../../../../src/store/server/kv/range-stream.ts';
import { ReadScheduler } from '../../../../src/store/server/kv/read-scheduler.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { encodeUserCommand } from '../../../../src/store/server/machine/user-command.ts';
import { Member } from '../../../../src/store/server/member/member.ts';
import { GarbageCollection } from '../../../../src/store/server/state/garbage-collection.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { compareOf, operationOf, putOf, rangeOf, txnOf } from '../../mvcc/requests.ts';
import { MachineInMemory } from '../machine-in-memory.ts';
import { ModelService } from '../model-service.ts';
import { randomOperation, randomRevision } from '../random-requests.ts';

const types = {
  Range: [api.rangeRequest, api.rangeResponse],
  RangeStream: [api.rangeRequest, api.rangeResponse],
  Put: [api.putRequest, api.putResponse],
  DeleteRange: [api.deleteRangeRequest, api.deleteRangeResponse],
  Txn: [api.txnRequest, api.txnResponse],
  Compact: [api.compactionRequest, api.headerResponse],
} as const;

/** The key-value service of a cluster with one member. */
class Service {
  readonly #machine: StoreMachine;
  readonly #methods: ReadonlyMap<string, Method>;

  constructor(machine: StoreMachine) {
    this.#machine = machine;
    const replica = {
      leader: 'a',
      status: () => ({ currentTerm: 1 }),
      responseTimeoutMs: () => 0,
      machineLoad: { delayMs: 0, ownBytesPerMs: 0 },
      slowUntilMs: 0,
      submit: async ({ command, query }: { command?: Uint8Array; query: never }) => ({
        kind: 'done',
        index: 1,
        result: command ? await this.apply(command) : machine.query(query),
      }),
    } as unknown as Member['replica'];
    const member = new Member({ node: 'a', cluster: 'x', replica, machine });
    const limits: KvLimits = {
      maxRequestBytes: 1e6,
      maxTxnOps: 20,
      admission: { admit: (request, _, __, next) => next(request) },
      checkLeases() {},
    };
    const reads = new ReadScheduler(
      { ...member.thresholds, answersBytes: 2 ** 24 },
      realClock,
      member.loop,
    );
    const garbage = new GarbageCollection({
      machine,
      clock: new VirtualClock(),
      loop: member.loop,
    });
    const methods = kvService(member, reads, limits, garbage);
    this.#methods = new Map(Object.entries({ ...methods, ...rangeStream(member, reads) }));
  }

  async apply(command: Uint8Array): Promise<Uint8Array> {
    await this.#machine.prepare();
    return this.#machine.applyInSteps(command) ?? this.#machine.apply(command);
  }

  /** Grants or revokes a lease as root. */
  async changeLease(ID: bigint, isGrant: boolean): Promise<void> {
    const command = isGrant
      ? commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID }))
      : commandOf(commandKinds.leaseRevoke, leaseRequest.encode({ ID }));
    const identity = { user: 'root', since: null };
    await this.apply(commandOf(commandKinds.asUser, encodeUserCommand({ identity, command })));
  }

  /** Resolves to the response, or to the error message. */
  call(name: keyof typeof types, request: object): Promise<unknown> {
    const [requestType, type] = types[name] as unknown as readonly MessageType<object>[];
    return new Promise((resolve) => {
      const reply = (...parts: readonly Uint8Array[]): void => {
        const answer = type?.decode(Buffer.concat(parts)) as api.HeaderResponse;
        const { revision = 0 } = answer.header ?? {};
        resolve({ ...answer, header: api.responseHeader.create({ revision }) });
      };
      const fail = ({ message }: { readonly message: string }): void => resolve(message);
      const streamed: Uint8Array[] = [];
      const call = {
        timeoutMs: 1e9,
        metadata: () => undefined,
        isOver: false,
        waitingBytes: 0,
        account: unlimitedAccount,
        // Only root may compact.
        identity: { user: name === 'Compact' ? 'root' : 'ann', since: null },
        reply,
        fail,
        end: () => reply(...streamed),
        send(part: Buffer): void {
          const { rangeResponse = {} } = api.rangeStreamResponse.decode(part);
          streamed.push(api.rangeResponse.encode(rangeResponse));
        },
      } as unknown as StreamCall;
      const method = this.#methods.get(`/etcdserverpb.KV/${name}`);
      const bytes = requestType?.encode(request) ?? Buffer.alloc(0);
      if (method?.kind === 'unary') method.handle(bytes, call);
      else method?.handle(call).onMessage(bytes);
    });
  }

  /** Sends an operation as a standalone request, outside a transaction. */
  callOperation(operation: Operation): Promise<unknown> {
    const [name = '', request] = Object.entries(operation).find(([, value]) => value) ?? [];
    return this.call(name.slice('request'.length) as keyof typeof types, request);
  }
}

/** Returns the model's response, or the error message if the model rejects the request. */
function responseOrError(answer: () => unknown): unknown {
  try {
    return answer();
  } catch (error) {
    if (error instanceof RefusedRequest) return apiError(error.refusal).message;
    throw error;
  }
}

/** Whether the user ann has permission for every operation in the request, in both branches of a transaction. */
function isAllowed(access: AccessControl, operation: Operation): boolean {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  const written = requestPut ? { key: requestPut.key, rangeEnd: '' } : requestDeleteRange;
  const isReturned = (requestPut ?? requestDeleteRange)?.prevKv === true;
  const read = [requestRange, isReturned ? written : undefined, ...(requestTxn?.compare ?? [])];
  const nested = [...(requestTxn?.success ?? []), ...(requestTxn?.failure ?? [])];
  return (
    (written === undefined || access.mayWrite('ann', written)) &&
    read.every((keys) => keys === undefined || access.mayRead('ann', keys)) &&
    nested.every((each) => isAllowed(access, each))
  );
}

async function run(seed: number, machine: StoreMachine): Promise<void> {
  const random = createRandom(seed);
  const model = new ModelService();
  const service = new Service(machine);
  for (let step = 0; step < 500; step++) {
    const at = `seed ${seed}, step ${step}`;
    const ID = BigInt(nextInteger(random, 1, 5));
    const kind = nextInteger(random, 0, 30);
    if (kind === 0) {
      const request = { revision: randomRevision(random, model), physical: ID > 2n };
      const expected = responseOrError(() => model.compact(request.revision));
      assert.deepEqual(await service.call('Compact', request), expected, at);
    } else if (kind === 1) {
      await service.changeLease(ID, false);
      model.revoke(ID);
    } else if (kind < 4) {
      await service.changeLease(ID, true);
      model.leases.add(ID);
    } else if (kind === 4) {
      if (machine instanceof MachineInMemory)
        machine.install(machine, nextInteger(random, 1, 1000));
    } else if (kind === 5) await stepByStep(machine.keyspace.collect(7), () => null);
    else {
      const operation = randomOperation(random, model);
      const expected = isAllowed(machine.access, operation)
        ? responseOrError(() => Object.values(model.execute(operation)).find(Boolean))
        : apiError('permissionDenied').message;
      assert.deepEqual(await service.callOperation(operation), expected, at);
      const { requestRange } = operation;
      if (requestRange === undefined || !isInOrder(requestRange)) continue;
      assert.deepEqual(
        await service.call('RangeStream', requestRange),
        requestRange.keysOnly ? withoutLeases(expected) : expected,
        `${at}, streamed`,
      );
    }
  }
}

function withoutLeases(response: unknown): unknown {
  if (typeof response === 'string') return response;
  const { kvs, ...rest } = response as api.RangeResponse;
  return { ...rest, kvs: kvs.map((kv) => ({ ...kv, lease: 0n })) };
}

test('RangeStream refuses what etcd 3.7 refuses, with the same messages', async () => {
  const service = new Service(new MachineInMemory());
  for (const key of ['b', 'a']) await service.call('Put', { key });
  const stream = (fields: object): Promise<unknown> =>
    service.call('RangeStream', { key: 'a', rangeEnd: 'z', ...fields });
  const { mod } = sortTargets;
  const { ascend, descend } = sortOrders;
  const sorted = 'RangeStream does not support custom sort orders';
  assert.equal(await stream({ sortOrder: descend, minModRevision: 1 }), sorted);
  assert.equal(await stream({ sortOrder: ascend, sortTarget: mod }), sorted);
  const filtered = 'RangeStream does not support revision filters';
  assert.equal(await stream({ sortTarget: mod, maxCreateRevision: 1 }), filtered);
  assert.deepEqual(await stream({ sortTarget: mod }), await stream({ sortOrder: ascend }));
});

test('random KV requests get the same responses as from a reference model', async () => {
  for (let seed = 1; seed <= (isDeep ? 100 : 2); seed++) await run(seed, new MachineInMemory());
});

test('with authentication, unauthorized random KV requests are denied, and all others match the model', async () => {
  for (let seed = 1; seed <= (isDeep ? 100 : 2); seed++) {
    const machine = new MachineInMemory();
    const { access } = machine;
    for (const user of ['root', 'ann']) access.addUser(user, '');
    access.grantRole('root', 'root');
    access.addRole('worker');
    access.grantRole('ann', 'worker');
    const { read, write, readWrite } = permissionTypes;
    access.grantPermission('worker', { key: 'a', rangeEnd: '\0', permType: read });
    access.grantPermission('worker', { key: 'a\0', rangeEnd: 'b', permType: readWrite });
    access.grantPermission('worker', { key: '\0', rangeEnd: '', permType: write });
    access.enable();
    await run(seed, machine);
  }
});

test('random KV requests to an on-disk store get the same responses as from a reference model', async () => {
  for (let seed = 1; seed <= (isDeep ? 100 : 2); seed++) {
    const state = new MemberState(new MemoryDisk(), { shortKeys: 2 });
    const { machine } = state;
    await state.open(null);
    await run(seed, machine);
    await state.close();
  }
});

test('an invalid KV request is rejected, even in a txn branch that is not taken', async () => {
  const service = new Service(new StoreMachine(keyspaceInMemory));
  const noKey = { key: '', rangeEnd: '', prevKv: false };
  const invalid: readonly (readonly [Partial<Operation>, ApiErrorName])[] = [
    [{ requestRange: rangeOf('') }, 'keyNotProvided'],
    [{ requestPut: putOf('') }, 'keyNotProvided'],
    [{ requestDeleteRange: noKey }, 'keyNotProvided'],
    [{ requestTxn: txnOf({ compare: [compareOf('', {})] }) }, 'keyNotProvided'],
    [{ requestRange: rangeOf('a', '', { sortOrder: 3 }) }, 'invalidSortOption'],
    [{ requestRange: rangeOf('a', '', { sortOrder: -1 }) }, 'invalidSortOption'],
    [{ requestRange: rangeOf('a', '', { sortTarget: 5 }) }, 'invalidSortOption'],
    [{ requestRange: rangeOf('a', '', { sortTarget: -1 }) }, 'invalidSortOption'],
    [{ requestPut: putOf('a', 'v', { ignoreValue: true }) }, 'valueProvided'],
    [{ requestPut: putOf('a', '', { ignoreLease: true, lease: 1n }) }, 'leaseProvided'],
  ];
  for (const [request, refusal] of invalid) {
    const operation = operationOf(request);
    const { message } = apiError(refusal);
    assert.equal(await service.callOperation(operation), message);
    for (const branch of ['success', 'failure']) {
      const requestTxn = txnOf({ [branch]: [operation] });
      assert.equal(await service.call('Txn', requestTxn), message);
      const nested = { failure: [operationOf({ requestTxn })] };
      assert.equal(await service.call('Txn', nested), message);
    }
  }
});

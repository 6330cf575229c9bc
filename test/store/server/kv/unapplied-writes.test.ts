/** A member's behaviour when it has acknowledged a write, but not yet applied it locally. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/replica/index.ts';
import { userAddRequest, userGrantRoleRequest } from '../../../../src/store/api/auth.ts';
import { putRequest } from '../../../../src/store/api/kv.ts';
import {
  watchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../../src/store/api/watch.ts';
import { type Identity, root } from '../../../../src/store/mvcc/access.ts';
import type { StreamCall, UnaryCall } from '../../../../src/store/rpc/grpc/server.ts';
import { unlimitedAccount } from '../../../../src/store/rpc/memory-shares.ts';
import { withAuthentication } from '../../../../src/store/server/auth/authentication.ts';
import { Tokens } from '../../../../src/store/server/auth/tokens.ts';
import { accessChanges } from '../../../../src/store/server/machine/access-changes.ts';
import { commandKinds } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member/member.ts';
import { watchService } from '../../../../src/store/server/watches/watch-service.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { createHub, notifyHub, turn } from '../watching-client.ts';

const call = { timeoutMs: 1000, fail: (error: object) => assert.fail(String(error)) };

/** A member that applies its leader's entries and serves reads only when `catchUp` is called. */
class LaggingMember {
  readonly machine: StoreMachine = new StoreMachine(keyspaceInMemory, null, (event) =>
    notifyHub(this.hub, this.machine, event),
  );
  readonly hub = createHub(this.machine);
  readonly #leader = new StoreMachine(keyspaceInMemory);
  readonly #commands: Uint8Array[] = [];
  readonly #queries: (() => void)[] = [];
  #index = 0;
  #appliedIndex = 0;
  readonly member: Member;
  /** Makes the most recent read time out. */
  timeOut = (): void => {};

  constructor() {
    const replica = {
      leader: 'b',
      status: () => ({ currentTerm: 1, appliedIndex: this.#appliedIndex }),
      responseTimeoutMs: () => 0,
      machineLoad: { delayMs: 0, ownBytesPerMs: 0 },
      slowUntilMs: 0,
      submit: ({ command, query }: { command?: Uint8Array; query: (own: StoreMachine) => void }) =>
        new Promise((resolve) => {
          if (command === undefined) {
            this.#queries.push(() => resolve({ kind: 'done', result: query(this.machine) }));
            this.timeOut = () => resolve({ kind: 'unknown', reason: 'timedOut' });
            return;
          }
          this.#commands.push(command);
          resolve({ kind: 'done', index: ++this.#index, result: this.#leader.apply(command) });
        }),
    } as unknown as Member['replica'];
    this.member = new Member({ node: 'a', cluster: 'x', replica, machine: this.machine });
  }

  async put(value: string): Promise<void> {
    const put = putRequest.encode({ key: 'k', value });
    await new Promise<unknown>((done) => this.member.command(commandKinds.put, put, call, done));
  }

  async changeAccess(method: string, request?: Uint8Array, by?: Identity): Promise<void> {
    const change = Buffer.of(accessChanges[method]?.kind ?? 0, ...(request ?? []));
    const from = { ...call, identity: by };
    await new Promise<unknown>((done) =>
      this.member.command(commandKinds.access, change, from, done),
    );
  }

  catchUp(): void {
    for (const command of this.#commands.splice(0)) this.machine.apply(command);
    this.#appliedIndex = this.#index;
    for (const query of this.#queries.splice(0)) query();
  }
}

test('a serializable read waits until acknowledged writes are applied, or until the member has no leader', async () => {
  const lagging = new LaggingMember();
  const { member } = lagging;
  await lagging.put('1');
  const reads: string[] = [];
  member.queryOwnWrites(() => reads.push('first'), 1000);
  assert.equal(reads.length, 0);
  lagging.catchUp();
  assert.deepEqual(reads, ['first']);
  await lagging.put('2');
  member.queryOwnWrites(() => reads.push('second'), 1000);
  member.setLeader(null, 1);
  assert.deepEqual(reads, ['first', 'second']);
  lagging.catchUp();
  assert.deepEqual(reads, ['first', 'second'], 'each read must run only once');
});

test('a serializable read fails if an acknowledged write is not applied in time', async () => {
  const lagging = new LaggingMember();
  await lagging.put('1');
  const ends: string[] = [];
  lagging.member.queryOwnWrites(
    () => ends.push('read'),
    1000,
    ({ message }) => ends.push(message),
  );
  lagging.timeOut();
  await turn();
  lagging.catchUp();
  assert.deepEqual(ends, ['etcdserver: request timed out']);
});

test('a new watch and its progress responses account for writes that are acknowledged but not yet applied locally', async () => {
  const lagging = new LaggingMember();
  const { hub } = lagging;
  const clock = { ...realClock, every: () => () => {} };
  const options = { hub, clock, maxFragmentBytes: 1e6, progressIntervalMs: 1000 };
  const [method] = Object.values(watchService(lagging.member, options));
  assert.equal(method?.kind, 'stream');
  const seen: string[] = [];
  const stream = {
    metadata: () => undefined,
    account: unlimitedAccount,
    accept() {},
    send(...parts: Uint8Array[]) {
      const { header, events } = watchResponse.decode(Buffer.concat(parts));
      seen.push([header?.revision, ...events.map(({ kv }) => kv?.value)].join(' '));
    },
  };
  await lagging.put('earlier');
  const createRequest = watchCreateRequest.create({ key: 'k' });
  const receiver = method.handle(stream as unknown as StreamCall);
  receiver.onMessage(Buffer.from(watchRequest.encode({ createRequest })));
  lagging.catchUp();
  await turn();
  await lagging.put('later');
  receiver.onMessage(Buffer.from(watchRequest.encode({ progressRequest: {} })));
  lagging.catchUp();
  await turn();
  assert.deepEqual(seen, ['2', '3 later', '3']);
});

test('calls need no authentication as soon as `auth disable` is acknowledged', async () => {
  const lagging = new LaggingMember();
  await lagging.changeAccess('UserAdd', userAddRequest.encode({ name: root }));
  await lagging.changeAccess(
    'UserGrantRole',
    userGrantRoleRequest.encode({ user: root, role: root }),
  );
  await lagging.changeAccess('AuthEnable');
  lagging.catchUp();
  await lagging.changeAccess('AuthDisable', undefined, { user: root, since: null });
  let handled = 0;
  const method = withAuthentication(
    { '/Range': { kind: 'unary', handle: () => handled++ } },
    {
      member: lagging.member,
      tokens: new Tokens(realClock, 1000),
      signedTokens: null,
    },
  ).get('/Range');
  assert.equal(method?.kind, 'unary');
  method.handle(Buffer.of(), { ...call, metadata: () => undefined } as unknown as UnaryCall);
  lagging.catchUp();
  assert.equal(handled, 1);
});

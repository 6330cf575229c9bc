import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/replica/index.ts';
import { snapshotMethod } from '../../../../src/store/api/maintenance.ts';
import { AccessControl, root } from '../../../../src/store/mvcc/access.ts';
import type { StreamCall } from '../../../../src/store/rpc/grpc/server.ts';
import { withAuthentication } from '../../../../src/store/server/auth/authentication.ts';
import type { Claims, SignedTokens } from '../../../../src/store/server/auth/signed-tokens.ts';
import { Tokens } from '../../../../src/store/server/auth/tokens.ts';
import type { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { Member, type MemberOptions } from '../../../../src/store/server/member/member.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';

test('a call is not started if its client disconnects before it is authenticated', () => {
  const waiting: (() => void)[] = [];
  const member = {
    machine: { access: { isEnabled: true }, roster: { corrupt: new Set() } },
    replica: { status: () => ({ appliedIndex: 1 }) },
    rightsOf: () => null,
    query: (read: () => void) => waiting.push(read),
  } as unknown as Member;
  const started: string[] = [];
  const receiver = { onMessage() {}, onEnd() {} };
  const handle = (call: StreamCall) => {
    started.push(call.metadata('name') ?? '');
    return receiver;
  };
  const options = { member, tokens: new Tokens(realClock, 1000), signedTokens: null };
  const method = withAuthentication({ '/Watch': { kind: 'stream', handle } }, options).get(
    '/Watch',
  );
  assert.equal(method?.kind, 'stream');
  // This member has not yet applied the log entry that registers this token.
  const start = (name: string) => {
    const headers: { readonly [name: string]: string } = { token: 'secret.2', name };
    const call = { isOver: false, metadata: (header: string) => headers[header] };
    method.handle(call as unknown as StreamCall);
    return call;
  };
  start('gone').isOver = true;
  start('here');
  for (const read of waiting) read();
  assert.deepEqual(started, ['here']);
});

test('a client certificate identifies the user of a stream opened before authentication was enabled', () => {
  const access = new AccessControl();
  const { leases, thresholds } = keyspaceInMemory();
  const machine = { access, leases, thresholds, roster: { corrupt: new Set() } };
  const member = new Member({
    node: 'n1',
    cluster: 'c',
    machine: machine as unknown as StoreMachine,
    replica: { status: () => ({ currentTerm: 1 }) } as unknown as MemberOptions['replica'],
  });
  member.hasCaughtUp = true;
  const call = { certificateName: root, metadata: () => undefined } as unknown as StreamCall;
  const handle = () => ({ onMessage() {}, onEnd() {} });
  const options = { member, tokens: new Tokens(realClock, 1000), signedTokens: null };
  const method = withAuthentication({ '/Watch': { kind: 'stream', handle } }, options).get(
    '/Watch',
  );
  assert.equal(method?.kind, 'stream');
  method.handle(call);
  access.addUser(root, '');
  access.grantRole(root, root);
  access.enable();
  member.rightsOf(call)?.requireRoot();
});

test('after a restart, streams wait until log replay shows whether authentication is enabled', () => {
  const waiting: (() => void)[] = [];
  const member = {
    isParticipating: true,
    hasCaughtUp: false,
    replica: { leader: null },
    machine: { access: new AccessControl(), roster: { corrupt: new Set() } },
    query: (read: () => void) => waiting.push(read),
  } as unknown as Member;
  const handle = () => assert.fail('the stream must not start before the log is replayed');
  const options = { member, tokens: new Tokens(realClock, 1000), signedTokens: null };
  const method = withAuthentication({ '/Observe': { kind: 'stream', handle } }, options).get(
    '/Observe',
  );
  assert.equal(method?.kind, 'stream');
  method.handle({ metadata: () => undefined } as unknown as StreamCall);
  assert.equal(waiting.length, 1);
});

test("a stream's resources are released if a message buffered during authentication turns out to be malformed", () => {
  const waiting: (() => void)[] = [];
  const member = {
    machine: { access: { isEnabled: true }, roster: { corrupt: new Set() } },
    replica: { status: () => ({ appliedIndex: 1 }) },
    rightsOf: () => null,
    query: (read: () => void) => waiting.push(read),
  } as unknown as Member;
  const onMessage = (): void => assert.fail('malformed');
  const handle = () => ({ onMessage, onEnd() {} });
  const options = { member, tokens: new Tokens(realClock, 1000), signedTokens: null };
  const method = withAuthentication({ '/Watch': { kind: 'stream', handle } }, options).get(
    '/Watch',
  );
  assert.equal(method?.kind, 'stream');
  const aborts: unknown[] = [];
  const call = { metadata: () => 'secret.2', abort: (error: unknown) => aborts.push(error) };
  method.handle(call as unknown as StreamCall).onMessage(Buffer.alloc(1));
  for (const read of waiting) read();
  assert.equal(aborts.length, 1);
});

test('a request is refused if its JWT has expired since the stream was opened', () => {
  const access = new AccessControl();
  access.addUser(root, '');
  access.grantRole(root, root);
  access.enable();
  const { leases, thresholds } = keyspaceInMemory();
  const machine = { access, leases, thresholds, roster: { corrupt: new Set() } };
  const member = new Member({
    node: 'n1',
    cluster: 'c',
    machine: machine as unknown as StoreMachine,
    replica: { status: () => ({ currentTerm: 1 }) } as unknown as MemberOptions['replica'],
  });
  let claims: Claims | null = { username: root, revision: access.revision, exp: 1 };
  const signedTokens = { read: () => claims } as unknown as SignedTokens;
  const handle = () => ({ onMessage: () => assert.fail('no backup must be sent'), onEnd() {} });
  const options = { member, tokens: new Tokens(realClock, 1000), signedTokens };
  const methods = withAuthentication({ [snapshotMethod]: { kind: 'stream', handle } }, options);
  const method = methods.get(snapshotMethod);
  assert.equal(method?.kind, 'stream');
  const stream = method.handle({ metadata: () => 'token' } as unknown as StreamCall);
  claims = null;
  assert.throws(() => stream.onMessage(Buffer.alloc(0)), /invalid auth token/);
});

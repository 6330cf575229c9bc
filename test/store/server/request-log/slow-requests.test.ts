import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, type NodeId } from '../../../../src/raft/index.ts';
import { putRequest, rangeRequest, requestOp, txnRequest } from '../../../../src/store/api/kv.ts';
import type { Method, UnaryCall } from '../../../../src/store/rpc/grpc/server.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { firstKeys } from '../../../../src/store/server/request-log/first-keys.ts';
import { withSlowRequests } from '../../../../src/store/server/request-log/slow-requests.ts';
import { Members, post } from '../members.ts';

function setUp(roundTripMs = 0) {
  const clock = new VirtualClock();
  const lines: { readonly [field: string]: unknown }[] = [];
  const problems = new Problems(clock, (_, msg, fields) =>
    lines.push(JSON.parse(JSON.stringify({ msg, ...fields }))),
  );
  const member = {
    raftTerm: 1,
    replica: { leader: asNodeId('a') as NodeId | null, openRequests: 0 },
  };
  const method: Method = { kind: 'unary', handle: (request) => void request.fill(0) };
  const unwrapped = new Map(
    ['Range', 'Put', 'Lock', 'Campaign'].map((name) => [`/S/${name}`, method]),
  );
  const methods = withSlowRequests(unwrapped, {
    member,
    problems,
    clock,
    slowMs: 300,
    roundTripMs: () => roundTripMs,
  });
  const simulateCall = (
    name: string,
    request: Buffer,
    durationMs: number,
    sentBytes = 10,
  ): void => {
    const call = { address: '10.0.0.1:5', identity: { user: 'anna', since: 1 } } as UnaryCall;
    const found = methods.get(`/S/${name}`);
    if (found?.kind === 'unary') found.handle(request, call);
    call.onOver?.(null, durationMs, sentBytes);
  };
  return { clock, lines, member, ask: simulateCall };
}

test('a slow request explained by network latency is not blamed on disks', () => {
  const { lines, ask: simulateCall } = setUp(600);
  simulateCall('Put', putRequest.encode({ key: 'a' }), 1250);
  simulateCall('Range', rangeRequest.encode({ key: 'a' }), 4000);
  assert.deepEqual(
    lines.map(({ cause }) => /far away/.test(String(cause))),
    [true, false],
  );
});

test('a slow request is logged once with its range, sizes, user and cause', async () => {
  const { clock, lines, ask: simulateCall } = setUp();
  const range = (): Buffer => rangeRequest.encode({ key: 'pods/', rangeEnd: 'pods0' });
  simulateCall('Range', range(), 300);
  simulateCall('Lock', range(), 60_000);
  simulateCall('Campaign', range(), 60_000);
  assert.equal(lines.length, 0);
  for (let at = 0; at < 100; at++) {
    simulateCall('Range', range(), 812.3, 9_000_000);
    await clock.advance(500);
  }
  assert.deepEqual(lines, [
    {
      msg: 'a request took too long',
      method: 'Range',
      key: 'pods/',
      rangeEnd: 'pods0',
      requestBytes: 14,
      answerBytes: 9_000_000,
      user: 'anna',
      address: '10.0.0.1:5',
      'problem-key': 'slow-request:Range answer',
      'etcd-msg': 'request stats',
      took: '812ms',
      expected: '300ms',
      cause: 'the response is large',
      remedy: 'paginate with a limit, or request only keys or their count',
    },
  ]);
});

test('without a leader, slow requests of all methods share one log line, which contains no values', () => {
  const { lines, member, ask: simulateCall } = setUp();
  member.replica.leader = null;
  simulateCall('Put', putRequest.encode({ key: 'a', value: 'SECRET' }), 7000);
  simulateCall('Range', rangeRequest.encode({ key: 'a' }), 7000);
  assert.equal(lines.length, 1);
  assert.match(JSON.stringify(lines), /"key":"a".*had no leader/);
  assert.doesNotMatch(JSON.stringify(lines), /SECRET/);
});

test('the slow request log extracts keys from a truncated transaction, but never values', () => {
  const requestPut = putRequest.create({ key: 'key', value: 'SECRET'.repeat(50) });
  const requestTxn = txnRequest.create({ failure: [requestOp.create({ requestPut })] });
  const bytes = txnRequest.encode({ success: [requestOp.create({ requestTxn })] });
  assert.deepEqual(firstKeys['Txn']?.(bytes.subarray(0, 30)), { key: 'key' });
  for (let length = 0; length <= bytes.length; length++) {
    assert.match(
      JSON.stringify(firstKeys['Txn']?.(bytes.subarray(0, length))),
      /^{("key":"k?e?y?")?}$/,
    );
  }
  assert.deepEqual(firstKeys['Txn']?.(Buffer.alloc(100, 0xff)), {});
});

test("the slow request threshold is the lower of etcd's two warning duration flags", () => {
  const slowMsOf = (...args: string[]): number => parseMemberFlags(args, {}).slowMs;
  assert.equal(slowMsOf(), 300);
  assert.equal(slowMsOf('--warning-unary-request-duration=0'), 300);
  assert.equal(slowMsOf('--warning-unary-request-duration=2s'), 2000);
  assert.equal(slowMsOf('--experimental-warning-apply-duration=50ms'), 50);
  assert.equal(slowMsOf('--warning-apply-duration=1s'), 300);
  assert.throws(() => slowMsOf('--warning-unary-request-duration=5'), /must be a duration/);
});

test('a member logs a slow request to the JSON gateway', async () => {
  const members = await Members.start(1, ['--warning-unary-request-duration', '1ms']);
  await post(members.ports[0], 'auth/user/add', { name: 'anna', password: 'SECRET' });
  await members.untilLogged(
    0,
    /took too long.*"UserAdd".*"127\.0\.0\.1:\d+".*passwords are hashed/,
  );
});

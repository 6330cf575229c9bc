/** Each check for high-latency, low-bandwidth and lossy links must detect an injected bug. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { decodePacket } from '../../../src/cluster/transport/packets.ts';
import { Router } from '../../../src/replica/index.ts';
import { LeaseClock } from '../../../src/store/server/leases/lease-clock.ts';
import { deepTest } from '../../support/tiers.ts';
import { Connection } from '../network/host-connection.ts';
import { type Link, perfectLink, Wire } from '../network/wire.ts';
import {
  directedPlan,
  firstViolation,
  identicalLinks,
  type PlanOverrides,
} from './directed-plans.ts';
import { failoverMs, gracePeriodMs, timerFlags } from './network.ts';
import { NetworkLivenessTest } from './network-liveness.ts';
import { drawPlan } from './plan.ts';
import { RetransmissionCheck } from './retransmissions.ts';
import { simulatePlan, simulateStore } from './run.ts';
import { shrinkRun } from './shrink-run.ts';
import { SteadyClients } from './steady-clients.ts';
import { World } from './world.ts';

/** Three members without faults, connected by identical links. */
function planWith(link: Partial<Link>, largeValueBytes = 30_000): PlanOverrides {
  return {
    thresholds: { segmentBytes: 100_000, memtableBytes: 60_000 },
    network: { links: identicalLinks(link), electionMs: 0 },
    largeValueBytes,
  };
}

test('the store makes progress with a 600 ms round trip, 1 Mbit/s and 2 % packet loss', async () => {
  const plan = planWith({ roundTripMs: 600, bitsPerSecond: 1e6, loss: 0.02 }, 300_000);
  const { violation, trace, reached } = await simulatePlan(directedPlan(plan));
  assert.equal(violation, null);
  assert.match(
    trace[0] ?? '',
    /n1-n2, n1-n3, n2-n3: 600 ms round-trip time, 1 Mbit\/s, 2% packet loss/,
  );
  assert.ok(reached.has('a packet is lost') && reached.has('a leader is replaced in time'));
});

test('the store simulator detects lease renewals that queue behind large values', async (t) => {
  const { send } = Connection.prototype;
  t.mock.method(Connection.prototype, 'send', function (this: Connection, message: Uint8Array) {
    return send.call(this, message, 'main');
  });
  const plan = planWith({ bitsPerSecond: 1e6 }, 300_000);
  assert.match(
    await firstViolation(plan),
    /^the cluster makes progress: a (renewal|read) at n\d takes/,
  );
});

test('the store simulator detects a lease that expires although it is renewed', async (t) => {
  t.mock.method(LeaseClock.prototype, 'hold', () => () => {});
  // The leader reports the granted TTL, but does not restart its timer.
  t.mock.method(LeaseClock.prototype, 'renew', function (this: LeaseClock, id: bigint) {
    return this.remaining(id) > 2 ? 600 : 2;
  });
  const plan = planWith({ bitsPerSecond: 1e6 }, 100_000);
  assert.match(await firstViolation(plan), /^no lease expires early/);
});

test('the store simulator detects an unnecessary election', async (t) => {
  t.mock.method(SteadyClients.prototype, 'keepWorking', function (this: SteadyClients) {
    void this.root.connection.frontend.member.replica.transferLeadership();
  });
  assert.match(
    await firstViolation(planWith({})),
    /^no unnecessary election is held: n\d begins term/,
  );
});

/**
 * Loses all packets for 100 ms on links that have lost none before. Resolves to the number of variants, out of five, in
 * which this causes an election. The cluster must recover in all of them.
 */
async function electionsAfterLoss(t: TestContext, electionMs: number): Promise<number> {
  const link = { roundTripMs: 30, bitsPerSecond: 1e8, loss: 0 };
  const links = new Map([...identicalLinks({}).keys()].map((name) => [name, link]));
  const network = { links, electionMs };
  const until = t.mock.method(World.prototype, 'until');
  t.mock.method(NetworkLivenessTest.prototype, 'run', async () => {
    const world = until.mock.calls.at(-1)?.this as World;
    await world.sleep(gracePeriodMs(network));
    link.loss = 1;
    await world.sleep(100);
    link.loss = 0;
    await world.sleep(failoverMs(network));
  });
  let elections = 0;
  for (let variant = 1; variant <= 5; variant++) {
    const plan = directedPlan({ ...planWith({}), network, flags: timerFlags(network) }, variant);
    const { violation, exempted } = await simulatePlan(plan);
    assert.equal(violation, null);
    if (exempted.has('unmeasuredLoss')) elections++;
  }
  return elections;
}

test('the store recovers from an election that sudden packet loss causes', async (t) => {
  assert.notEqual(await electionsAfterLoss(t, 0), 0);
});

test('sudden packet loss causes no election with --election-timeout=1000', async (t) => {
  assert.equal(await electionsAfterLoss(t, 1000), 0);
});

function sendAppendsTwice(t: TestContext): void {
  const { send } = Router.prototype;
  const twice: typeof send = function (this: typeof Router.prototype, ...args) {
    send.apply(this, args);
    if (args[2][0]?.kind === 'appendRequest') send.apply(this, args);
  };
  t.mock.method(Router.prototype, 'send', twice);
}

test('the store simulator detects a large entry that is sent twice', async (t) => {
  sendAppendsTwice(t);
  assert.match(await firstViolation(planWith({})), /^no large payload is sent twice: .* entry \d+/);
});

deepTest(
  'a large entry is resent after a new relay route has dropped the entries before it',
  async () => {
    const { violation, exempted } = await simulateStore(60);
    assert.equal(violation, null);
    assert.ok(exempted.has('rejectedPayload'));
  },
);

test('the store simulator detects a large relayed entry that is sent twice although it was not rejected', async (t) => {
  const { inspect } = RetransmissionCheck.prototype;
  t.mock.method(
    RetransmissionCheck.prototype,
    'inspect',
    function (this: RetransmissionCheck, ...args: Parameters<typeof inspect>) {
      const [{ message }] = args;
      if (decodePacket(message).kind === 'relayed') inspect.apply(this, args);
    },
  );
  sendAppendsTwice(t);
  assert.equal((await simulateStore(60)).violation?.rule, 'no large payload is sent twice');
});

test('the store simulator detects a follower catch-up that sends too many bytes', async (t) => {
  sendAppendsTwice(t);
  t.mock.method(RetransmissionCheck.prototype, 'inspect', () => {});
  assert.match(
    await firstViolation(planWith({}, 100_000)),
    /^a lagging member is sent little more than/,
  );
});

test('slow-network seeds cover 3 and 5 members, custom election timeouts, a remote member and worst-case links', () => {
  const plans = Array.from({ length: 200 }, (_, at) => drawPlan(at + 1));
  const slow = plans.filter(({ network }) => network.links.size > 0);
  const links = slow.flatMap(({ network }) => [...network.links.values()]);
  assert.equal(slow.length, 40);
  assert.deepEqual(new Set(slow.map(({ initialMembers }) => initialMembers)), new Set([3, 5]));
  assert.ok(slow.some(({ flags }) => flags.includes('--election-timeout=5000')));
  assert.ok(slow.some(({ network, initialMembers }) => network.links.size === initialMembers));
  assert.ok(
    links.some(
      (link) => link.roundTripMs === 600 && link.bitsPerSecond === 1e6 && link.loss === 0.02,
    ),
  );
});

test('a failing store simulation shrinks to the slow links that the failure needs', async (t) => {
  const { open } = Wire.prototype;
  const until = t.mock.method(World.prototype, 'until');
  const defective: typeof open = function (this: Wire, ...rest) {
    // Report the violation directly, because a member might catch a thrown error and then violate a different rule.
    const world = until.mock.calls.at(-1)?.this as World;
    if (this.link !== perfectLink) world.fail('a rule', 'a defect');
    return open.apply(this, rest);
  };
  t.mock.method(Wire.prototype, 'open', defective);
  const { selection, result } = await shrinkRun(await simulateStore(5));
  assert.equal(selection.links.length, 1);
  assert.deepEqual(result.trace.join().match(/n\d-n\d/g), selection.links);
});

/** Overloads and large clusters: real nodes recover, and the simulator detects nodes that do not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkMessage } from '../../../../src/lab/model/network/maelstrom-network.ts';
import { type Faults, noFaults } from '../../../../src/lab/simulate/raft/faults.ts';
import { linKvSystem } from '../../../../src/lab/simulate/raft/lin-kv-system.ts';
import { drawPlan, type Plan } from '../../../../src/lab/simulate/raft/plan.ts';
import { listChanges, parseChanges } from '../../../../src/lab/simulate/raft/plan-changes.ts';
import { runPlan, simulate } from '../../../../src/lab/simulate/raft/simulate.ts';
import {
  Simulation,
  type SimulationOptions,
} from '../../../../src/lab/simulate/raft/simulation.ts';
import { shrinkPlan } from '../../../../src/lab/simulate/shrinking/shrink-plan.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import { defaultSettings, settingsForSize } from '../../../../src/raft/index.ts';

type System = typeof linKvSystem;

const overloads = { ...noFaults, capacity: 2000, overloadMs: 1500, overloadCapacity: 20 };

function planWith(faults: Faults): Plan {
  const changes = { nodes: 3, rate: 20, faultyMs: 3000, tickMs: 10, preferredNodes: 0 };
  return drawPlan(1, { ...changes, settings: defaultSettings, faults });
}

const run = (system: System, plan: Plan, options?: SimulationOptions) =>
  new Simulation(plan, system, options).run();

const sentAtMs = new WeakMap<Body, number>();

/** Nodes that resend their last peer message as many times as `times` returns. */
function withResends(times: (event: { readonly delayMs: number } | 'tick') => number): System {
  return {
    ...linKvSystem,
    start(context) {
      const { clock, nodes } = context;
      let last: NetworkMessage<Body> | null = null;
      const send = (message: NetworkMessage<Body>): void => {
        const body = { ...message.body };
        sentAtMs.set(body, clock.now());
        if (nodes.includes(message.dest) && linKvSystem.mayDuplicate(body)) last = message;
        context.send({ ...message, body });
      };
      const repeat = (count: number): void => {
        for (let done = 0; done < count && last !== null; done++) send(last);
      };
      clock.every(10, () => repeat(times('tick')));
      const node = linKvSystem.start({ ...context, send });
      const receive = node.receive.bind(node);
      node.receive = (message) => {
        receive(message);
        repeat(times({ delayMs: clock.now() - (sentAtMs.get(message.body) ?? clock.now()) }));
      };
      return node;
    },
  };
}

/** Nodes that answer each late message with ten more. */
const amplifyingSystem = withResends((event) => (event !== 'tick' && event.delayMs > 100 ? 10 : 0));

test('some simulation seeds generate network overloads, and a few generate clusters of up to 25 nodes', () => {
  const plans = Array.from({ length: 1000 }, (_, at) => drawPlan(at + 1));
  const limited = plans.filter(({ faults }) => faults.capacity !== 0);
  const large = plans.filter(({ nodes }) => nodes > 7);
  assert.ok(limited.length > 100 && limited.length < 200, `${limited.length}`);
  assert.ok(large.length > 10 && large.length < 40, `${large.length}`);
  assert.ok(large.every((plan) => limited.includes(plan)));
  assert.equal(Math.max(...large.map(({ nodes }) => nodes)), 25);
});

test('25 nodes recover from a network overload, both with lin-kv and with a custom state machine', async () => {
  const faults = { ...overloads, capacity: 4000 };
  const options = { seed: 1, faults, plan: { nodes: 25, faultyMs: 3000 } };
  assert.equal((await simulate(options)).violation?.rule, undefined);
  const machine = () => ({ apply: () => 0, query: () => 0, snapshot: () => 0, restore() {} });
  const workload = () => ({ kind: 'command', command: 0 }) as const;
  assert.equal((await simulate({ ...options, machine, workload })).violation?.rule, undefined);
});

test('network overloads alternate with normal periods, and the fault phase ends with an overload', async () => {
  const seen: string[] = [];
  await runPlan(planWith({ ...overloads, overloadMs: 1200 }), {
    onEvent(event) {
      if (event.kind === 'fault') seen.push(`${event.timeMs} ${event.fault} ${event.phase}`);
    },
  });
  const expected = ['0 overload begin', '600 overload end', '1800 overload begin'];
  assert.deepEqual(seen, [...expected, '3000 overload end']);
});

test('the simulator needs a network overload to detect nodes that answer late messages with extra traffic', async () => {
  assert.equal(
    (await run(amplifyingSystem, planWith({ ...overloads, overloadMs: 0 }))).violation,
    null,
  );
  const { violation } = await run(amplifyingSystem, planWith(overloads));
  assert.equal(violation?.rule, 'network delay does not cause a message storm');
});

test('a message storm ends the simulation even if liveness is not checked', async () => {
  const { violation, counts } = await run(amplifyingSystem, planWith(overloads), {
    nets: ['machine'],
  });
  assert.equal(violation, null);
  assert.ok(counts.messages < 20_000, `${counts.messages}`);
});

test('shrinking a run that fails with a message storm keeps the network overload that causes it', async () => {
  const failure = await run(amplifyingSystem, planWith({ ...overloads, loss: 0.01 }));
  const { plan } = await shrinkPlan(failure, (smaller) => run(amplifyingSystem, smaller), {
    maxRuns: 15,
  });
  assert.deepEqual(plan.faults, overloads);
});

test('the simulator detects a cluster that recovers too slowly from an overload', async () => {
  const late: System = {
    ...linKvSystem,
    start: (context) =>
      linKvSystem.start({
        ...context,
        send(message) {
          if (context.clock.now() > 16_000 || message.dest[0] !== 'n') context.send(message);
        },
      }),
  };
  assert.equal((await run(late, planWith(noFaults))).violation, null);
  const { violation } = await run(late, planWith(overloads));
  assert.equal(violation?.rule, 'a cluster recovers from an overload within seconds');
});

test('the simulator detects an idle cluster that sends more than heartbeats', async () => {
  const chattySystem = withResends((event) => (event === 'tick' ? 1 : 0));
  const { violation } = await run(chattySystem, planWith(overloads));
  assert.equal(violation?.rule, 'an idle cluster sends only heartbeats and their responses');
});

test('25 nodes recover from a stall of 8 s on a network of 250 messages a second', async () => {
  const faults = { ...noFaults, capacity: 4000, stallMs: 8000, capacityAfterStall: 250 };
  const settings = settingsForSize(defaultSettings, 25);
  const plan = { nodes: 25, faultyMs: 500, tickMs: 10, settings };
  assert.equal((await simulate({ seed: 1, faults, plan })).violation?.rule, undefined);
});

test('the simulator needs a network stall to detect nodes that send extra traffic only after long delays', async () => {
  const slowAmplifyingSystem = withResends((event) =>
    event !== 'tick' && event.delayMs > 2000 ? 2 : 0,
  );
  const stall = { ...overloads, stallMs: 8000, capacityAfterStall: 120 };
  assert.equal((await run(linKvSystem, planWith(stall))).violation, null);
  assert.equal((await run(slowAmplifyingSystem, planWith(overloads))).violation, null);
  const { violation } = await run(slowAmplifyingSystem, planWith(stall));
  assert.equal(violation?.rule, 'retries back off until a stalled network has drained');
});

test('a saved plan that lacks the overload fields runs without overloads', async () => {
  const seed = 35;
  const plan = drawPlan(seed, { faultyMs: 500 });
  const { capacity, overloadMs: _ms, overloadCapacity: _capacity, ...faults } = plan.faults;
  assert.notEqual(capacity, 0);
  const saved = { ...plan, faults };
  const { traceHash } = await runPlan({ ...plan, faults: { ...faults, capacity: 0 } });
  assert.equal((await runPlan(saved)).traceHash, traceHash);
  assert.equal((await simulate({ seed, plan: saved, faults })).traceHash, traceHash);
  assert.equal(drawPlan(seed, parseChanges(listChanges(saved))).faults.capacity, 0);
});

test('probes of a node that is lost for good back off until the cluster is idle', async () => {
  assert.equal((await simulate({ seed: 17_100_090 })).violation, null);
});

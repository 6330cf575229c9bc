/** Breaks each component of a simulation on purpose, and expects a checker to report it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { linKvSystem } from '../../../../src/lab/simulate/raft/lin-kv-system.ts';
import { drawPlan, type PlanChanges } from '../../../../src/lab/simulate/raft/plan.ts';
import { Simulation } from '../../../../src/lab/simulate/raft/simulation.ts';
import type { NodeContext } from '../../../../src/lab/simulate/raft/system.ts';
import type { Violation } from '../../../../src/lab/simulate/raft/violation.ts';
import type { LoggedCommand } from '../../../../src/maelstrom/lin-kv.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import type { LogStore, StoreWrite } from '../../../../src/persistence/log-store.ts';
import { deepTest } from '../../../support/tiers.ts';

type Context = NodeContext<LoggedCommand, Body>;
type System = typeof linKvSystem;
type LinKvStore = LogStore<LoggedCommand>;
type Write = StoreWrite<LoggedCommand>;

/** Returns the first violation in up to 20 seeds. */
async function findViolation(system: System, changes: PlanChanges = {}): Promise<Violation> {
  for (let seed = 1; seed <= 20; seed++) {
    const plan = drawPlan(seed, { faultyMs: 3000, ...changes });
    const { violation } = await new Simulation(plan, system).run();
    if (violation !== null) return violation;
  }
  throw new assert.AssertionError({ message: 'no violation was detected' });
}

function withStore(wrap: (store: LinKvStore) => LinKvStore): System {
  return {
    ...linKvSystem,
    start: (context: Context) => linKvSystem.start({ ...context, store: wrap(context.store) }),
  };
}

/** A system that transforms each write before it reaches the disk. */
function withWrites(change: (write: Write) => Write): System {
  return withStore((store) => ({
    ...store,
    write: (write, done) => store.write(change(write), done),
  }));
}

/** A system that transforms each message that it sends. */
function withMessages(change: (body: Body, src: string) => Body): System {
  return {
    ...linKvSystem,
    start: (context: Context) =>
      linKvSystem.start({
        ...context,
        send: (message) => context.send({ ...message, body: change(message.body, message.src) }),
      }),
  };
}

deepTest('the simulator reports no violation when no component is broken', async () => {
  await assert.rejects(findViolation(withWrites((write) => write)), /no violation was detected/);
});

test('the simulator detects a disk that acknowledges writes before they are durable', async () => {
  const earlyAckSystem = withStore((store) => ({
    ...store,
    write(write, done) {
      store.write(write, () => {});
      done(null);
    },
  }));
  for (const files of [0, 1] as const) {
    const { net, rule } = await findViolation(earlyAckSystem, { faults: { diskMs: 10, files } });
    assert.equal(net, 'invariants');
    assert.match(rule, /is durable before|acknowledged entries are durable|durable on a quorum/);
  }
});

test('the simulator detects a file format that alters commands', async () => {
  const { encode } = linKvSystem.commandFormat;
  const decode = (): LoggedCommand => ({ kind: 'openSession', owner: { node: 'n9', life: 9 } });
  const system = { ...linKvSystem, commandFormat: { encode, decode } };
  const { rule } = await findViolation(system, { faults: { files: 1 } });
  assert.equal(rule, 'a store recovers every acknowledged write');
});

test('the simulator detects a disk that loses the vote', async () => {
  const { rule } = await findViolation(
    withWrites((write) => ({
      ...write,
      hardState: write.hardState === null ? null : { ...write.hardState, votedFor: null },
    })),
  );
  assert.match(rule, /a vote is durable|remembers its term and vote/);
});

test('the simulator detects a disk that loses the term', async () => {
  const { rule } = await findViolation(withWrites((write) => ({ ...write, hardState: null })));
  assert.match(rule, /durable before/);
});

deepTest('the simulator detects a disk that ignores log truncation', async () => {
  const { net } = await findViolation(
    withWrites((write) => ({ ...write, truncateFrom: null })),
    // Logs are truncated only after a leader is deposed, so the faults must cause leader changes.
    { faults: { partitionEveryMs: 300, latencyMs: 20 } },
  );
  assert.ok(['invariants', 'node'].includes(net), net);
});

test('the simulator detects a disk that loses its last entry on restart', async () => {
  const lossySystem = withStore((store) => ({
    ...store,
    async load() {
      const stored = await store.load();
      return { ...stored, entries: stored.entries.slice(0, -1) };
    },
  }));
  const { rule } = await findViolation(lossySystem, { faults: { crashEveryMs: 300 } });
  assert.equal(rule, 'a node remembers its log');
});

test('the simulator detects a network that alters terms', async () => {
  const termRaisingSystem = withMessages((body) =>
    body.type === 'appendResponse' ? { ...body, term: Number(body['term']) + 1 } : body,
  );
  await findViolation(termRaisingSystem);
});

test('the simulator detects a network that alters commands', async () => {
  const { rule } = await findViolation(
    withMessages((body, src) =>
      body.type === 'appendRequest' && src === 'n1'
        ? JSON.parse(JSON.stringify(body).replaceAll('"value":3', '"value":4'))
        : body,
    ),
  );
  assert.equal(rule, 'logs that agree at an index agree before it');
});

test('the simulator detects a node that returns wrong values to reads', async () => {
  let reads = 0;
  const { net } = await findViolation(
    withMessages((body) =>
      body.type === 'read_ok' && ++reads % 20 === 0 ? { ...body, value: 9 } : body,
    ),
  );
  assert.equal(net, 'linearizability');
});

test('the simulator detects a node that reports a successful write as failed', async () => {
  let writes = 0;
  const { net } = await findViolation(
    withMessages((body) =>
      body.type === 'write_ok' && ++writes % 5 === 0
        ? { type: 'error', code: 11, text: 'no', in_reply_to: body.in_reply_to ?? 0 }
        : body,
    ),
  );
  assert.equal(net, 'linearizability');
});

test('the simulator detects a response of the wrong type', async () => {
  const { net, rule } = await findViolation(
    withMessages((body) => (body.type === 'write_ok' ? { ...body, type: 'cas_ok' } : body)),
  );
  assert.deepEqual([net, rule], ['node', 'a reply matches its request']);
});

test('the simulator detects a missing or duplicate response', async () => {
  for (const [copies, expectedRule] of [
    [0, 'every request is answered'],
    [2, 'a node answers each request once'],
  ] as const) {
    let answers = 0;
    const start = (context: Context) => {
      const send: typeof context.send = (message) => {
        const isAffected = message.body.type === 'write_ok' && ++answers % 9 === 0;
        for (let copy = 0; copy < (isAffected ? copies : 1); copy++) context.send(message);
      };
      return linKvSystem.start({ ...context, send });
    };
    assert.equal((await findViolation({ ...linKvSystem, start })).rule, expectedRule);
  }
});

test("the simulator reports a liveness violation if one node's messages are all unusable", async () => {
  const { net } = await findViolation(
    withMessages((body, src) => (src === 'n1' ? { type: 'nothing' } : body)),
    { nodes: 3 },
  );
  assert.equal(net, 'liveness');
});

test('the simulator detects a node that halts without a cause', async () => {
  const stopping: System = {
    ...linKvSystem,
    start(context: Context) {
      context.clock.after(500, () => context.observer.onHalted?.('tired', null));
      return linKvSystem.start(context);
    },
  };
  const { net, detail } = await findViolation(stopping);
  assert.deepEqual([net, detail], ['node', 'tired']);
});

deepTest(
  'failing snapshot saves cause no violation, because they are retried after a delay',
  async () => {
    const full = withStore((store) => ({
      ...store,
      saveSnapshot: (_meta, _data, done) => done(new Error('the disk is full')),
    }));
    await assert.rejects(
      findViolation(full, { settings: { snapshotEntries: 3 }, faultyMs: 1000 }),
      /no violation was detected/,
    );
  },
);

test('the simulator detects a node in an infinite loop', async () => {
  const looping: System = {
    ...linKvSystem,
    start(context: Context) {
      const { observer } = context;
      // Report each drain many times, without virtual time advancing.
      const onDrain: typeof observer.onDrain = (effects, core) => {
        for (let again = 0; again < 20_000; again++) observer.onDrain?.(effects, core);
      };
      return linKvSystem.start({ ...context, observer: { ...observer, onDrain } });
    },
  };
  const { rule } = await findViolation(looping);
  assert.equal(rule, 'a node does not loop forever');
});

test('the simulator detects a state machine that applies two commands at one position', async () => {
  let commands = 0;
  const repeatedOrdinalSystem: System = {
    ...linKvSystem,
    start: (context: Context) =>
      linKvSystem.start({
        ...context,
        onApplied(ordinal, command, result) {
          context.onApplied(++commands === 30 ? ordinal - 1 : ordinal, command, result);
        },
      }),
  };
  assert.equal((await findViolation(repeatedOrdinalSystem)).net, 'machine');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  asLogIndex,
  asTerm,
  checkSettings,
  createRandom,
  defaultSettings,
  type Message,
  nextFraction,
  type Random,
  settingsForSize,
  type VoteResponse,
} from '../../src/raft/index.ts';
import { type Command, message, TestCluster, TestNode, winPreVote } from './cluster.ts';

/** Nodes on a network with latency. A tick is 10 ms, as in the replica. */
class SlowNetwork {
  readonly nodes: readonly TestNode[];
  /** The node whose messages are lost, in both directions. */
  isolatedNode: string | null = null;
  /** The receiver of each message so far. */
  readonly receivers: string[] = [];
  readonly #delayTicks: (random: Random) => number;
  readonly #random = createRandom(7);
  #now = 0;
  #inFlight: { readonly at: number; readonly message: Message<Command> }[] = [];

  constructor(ids: readonly string[], delayTicks: (random: Random) => number) {
    this.#delayTicks = delayTicks;
    this.nodes = ids.map((id) => new TestNode(id, ids, { settings: defaultSettings }));
  }

  run(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      this.#now++;
      for (const node of this.nodes) node.tick();
      this.#deliver();
    }
  }

  /** A message with less than one tick of delay arrives in the tick in which it was sent. */
  #deliver(): void {
    for (;;) {
      for (const message of this.nodes.flatMap((node) => node.outgoing.splice(0))) {
        this.receivers.push(message.to);
        if (message.from === this.isolatedNode || message.to === this.isolatedNode) continue;
        this.#inFlight.push({ at: this.#now + this.#delayTicks(this.#random), message });
      }
      const due = this.#inFlight.filter(({ at }) => at < this.#now + 1);
      if (due.length === 0) return;
      this.#inFlight = this.#inFlight.filter((it) => !due.includes(it));
      for (const { message } of due) {
        this.nodes.find(({ id }) => id === message.to)?.receive(message);
      }
    }
  }

  get leaders(): readonly TestNode[] {
    return this.nodes.filter(({ role }) => role === 'leader');
  }

  get term(): number {
    return Math.max(...this.nodes.map(({ term }) => term));
  }
}

const three = ['n1', 'n2', 'n3'];
const ticksPerMinute = 6000;

for (const delayMs of [1, 10, 50, 100, 200, 300]) {
  test(`with ${delayMs} ms one-way latency, a leader is elected quickly and lasts ten minutes`, () => {
    const network = new SlowNetwork(three, () => delayMs / 10);
    network.run(600);
    assert.equal(network.leaders.length, 1);
    const { term } = network;
    network.run(10 * ticksPerMinute);
    assert.equal(network.term, term, 'no spurious election occurs');
    assert.equal(network.leaders.length, 1);
  });
}

for (const meanMs of [20, 50, 100]) {
  test(`with exponential latency averaging ${meanMs} ms, the leader lasts ten minutes`, () => {
    const delay = (random: Random) => -Math.log(1 - nextFraction(random)) * (meanMs / 10);
    const network = new SlowNetwork(three, delay);
    network.run(1000);
    assert.equal(network.leaders.length, 1);
    const { term } = network;
    network.run(10 * ticksPerMinute);
    assert.equal(network.term, term, 'no spurious election occurs');
  });
}

/** The election timeout to which an idle leader converges on a network with negligible latency. */
const idleTicks = defaultSettings.electionTimeoutTicks.min + 11;

test("on a fast network, the election timeout is only slightly above an idle leader's heartbeat interval", () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  for (const node of network.nodes) {
    assert.equal(node.raft.status().electionTicks, idleTicks);
  }
});

test("followers adopt the leader's measured election timeout as it rises and falls", () => {
  let delayTicks = 20;
  const network = new SlowNetwork(three, () => delayTicks);
  network.run(2000);
  const slow = network.nodes.map((node) => node.raft.status().electionTicks);
  assert.equal(new Set(slow).size, 1, `${slow}`);
  assert.ok(
    Number(slow[0]) >= 2.75 * 2 * delayTicks,
    `expected nearly three round trips, got ${slow} ticks`,
  );
  delayTicks = 0;
  network.run(2000);
  for (const node of network.nodes) {
    assert.ok(node.raft.status().electionTicks <= idleTicks);
  }
});

test('when its election timeout shrinks, a leader sends heartbeats to silent followers instead of stepping down', () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  const [leader] = network.leaders;
  assert.ok(leader !== undefined);
  const { term } = network;
  // With the long timeout, the leader did not need to poll its followers during this time.
  const state = leader.raft.save();
  assert.ok(state.role.kind === 'leader');
  state.timers.electionTicks = 100;
  state.role.ticksSinceAdapted = 100;
  for (const progress of state.role.progress) {
    progress.ticksSinceContact = 120;
    progress.ticksSinceAsked = 120;
  }
  Object.assign(leader.raft.state, state);
  network.run(200);
  assert.ok(leader.raft.status().electionTicks <= idleTicks);
  assert.deepEqual([leader.role, network.term], ['leader', term]);
});

test("a process stall raises the leader's election timeout, which decays within a minute", () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  const [leader] = network.leaders;
  const timeouts = (): number[] => network.nodes.map((node) => node.raft.status().electionTicks);
  const stall = (lateTicks: number): void => {
    leader?.step({ kind: 'tick', lateTicks });
    network.run(100);
  };
  stall(20);
  // Expect the 16-tick keep-alive interval plus twice the stall estimate, which is half the length of a first stall.
  for (const ticks of timeouts()) assert.ok(ticks > 30 && ticks <= 36, `${ticks}`);
  for (let time = 0; time < 10; time++) stall(20);
  for (const ticks of timeouts()) assert.ok(ticks > 48 && ticks <= 56, `${ticks}`);
  // A single long pause does not imply a slow process, so the measured stall is capped at 28 ticks.
  for (let time = 0; time < 10; time++) stall(5000);
  for (const ticks of timeouts()) assert.ok(ticks > 62 && ticks <= 72, `${ticks}`);
  network.run(ticksPerMinute);
  assert.deepEqual(timeouts(), [idleTicks, idleTicks, idleTicks]);
});

test('process stalls do not raise an election timeout configured to one second', () => {
  const settings = {
    ...defaultSettings,
    electionTimeoutTicks: { min: 100, max: 400 },
    quietTicks: 0,
  };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  for (let time = 0; time < 5; time++) leader.step({ kind: 'tick', lateTicks: 150 });
  cluster.run(100);
  assert.equal(leader.raft.status().electionTicks, 100);
});

test('a new leader immediately announces an election timeout that covers its recent process stalls', () => {
  const node = new TestNode('n1', ['n1', 'n2'], { settings: defaultSettings });
  for (let time = 0; time < 5; time++) node.step({ kind: 'tick', lateTicks: 20 });
  winPreVote(node);
  node.receive(
    message<VoteResponse>('n2', 'n1', {
      kind: 'voteResponse',
      term: node.raft.status().currentTerm,
      granted: true,
      lastLogIndex: asLogIndex(0),
      lastLogTerm: asTerm(0),
    }),
  );
  assert.equal(node.role, 'leader');
  assert.ok(node.raft.status().electionTicks > 40, `${node.raft.status().electionTicks}`);
});

test('a follower that starts a pre-vote while the leader is alive makes the election timeout rise for a few seconds', () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  const timeouts = (): number[] => network.nodes.map((node) => node.raft.status().electionTicks);
  const follower = network.nodes.find(({ role }) => role === 'follower');
  follower?.tick(2 * idleTicks);
  assert.equal(follower?.role, 'preCandidate');
  network.run(30);
  for (const ticks of timeouts()) assert.ok(ticks > 1.2 * idleTicks, `${ticks}`);
  assert.equal(network.leaders.length, 1);
  network.run(1000);
  assert.deepEqual(timeouts(), [idleTicks, idleTicks, idleTicks]);
});

test('a restarted follower serves reads again, although its read index requests keep it from being silent', () => {
  const cluster = TestCluster.of(three, { settings: defaultSettings });
  cluster.elect('n1');
  const follower = cluster.node('n2');
  const readForTicks = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick++) {
      follower.read();
      cluster.run(1);
    }
  };
  readForTicks(100);
  follower.crash();
  readForTicks(200);
  assert.ok(follower.effects.some(({ kind }) => kind === 'readReady'));
});

test('an unreachable follower is sent no more messages than a responsive one', () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  const unreachableId = network.nodes.find(({ role }) => role === 'follower')?.id ?? null;
  const countIn = (ticks: number): number => {
    network.receivers.length = 0;
    network.run(ticks);
    return network.receivers.filter((to) => to === unreachableId).length;
  };
  const healthy = countIn(1000);
  network.isolatedNode = unreachableId;
  network.run(100);
  const count = countIn(1000);
  assert.ok(
    count > 0 && count <= healthy,
    `${count} messages while unreachable, ${healthy} while responsive`,
  );
});

test('settingsForSize keeps the heartbeat rate constant in large clusters', () => {
  assert.equal(settingsForSize(defaultSettings, 7), defaultSettings);
  for (const size of [8, 25, 1000]) {
    const settings = settingsForSize(defaultSettings, size);
    checkSettings(settings);
    assert.ok((size - 1) / settings.heartbeatTicks <= 6 / defaultSettings.heartbeatTicks);
  }
});

test('on a busy host, an election timer that fires while the leader is alive lengthens the timeout for minutes', () => {
  const network = new SlowNetwork(three, () => 0);
  network.run(1000);
  const [leader] = network.leaders;
  const busySeconds = (count: number): void => {
    for (let second = 0; second < count; second++) {
      leader?.step({ kind: 'tick', lateTicks: 10 });
      network.run(100);
    }
  };
  busySeconds(30);
  const timeout = (): number => Number(leader?.raft.status().electionTicks);
  const before = timeout();
  network.nodes.find(({ role }) => role === 'follower')?.tick(3 * before);
  busySeconds(60);
  assert.ok(timeout() > 1.25 * before, `${before}, then ${timeout()}`);
});

test('a tick with a negative or NaN lateTicks throws', () => {
  const node = new TestNode('n1', three);
  for (const lateTicks of [Number.NaN, -1]) {
    assert.throws(
      () => node.step({ kind: 'tick', lateTicks }),
      /lateTicks must be a non-negative number/,
    );
  }
});

test('an isolated node keeps its election timeout unchanged', () => {
  const node = new TestNode('n1', three, { settings: defaultSettings });
  node.tick(3000);
  assert.equal(node.raft.status().electionTicks, defaultSettings.electionTimeoutTicks.min);
});

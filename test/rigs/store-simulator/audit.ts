/** The final checks of a run. After the faults have ended, each member's state must match the model. */

import { Rng } from '../../../src/lab/model/rng.ts';
import {
  headerResponse,
  putRequest,
  rangeRequest,
  requestOp,
  txnRequest,
} from '../../../src/store/api/kv.ts';
import { hashKvRequest, hashKvResponse } from '../../../src/store/api/maintenance.ts';
import { watchCreateRequest } from '../../../src/store/api/watch.ts';
import { everything } from '../../../src/store/mvcc/ordered-map.ts';
import { EngineVersions } from '../../../src/store/server/state/engine-versions.ts';
import { type Attempt, attemptAt, connectAsRoot } from './attempt.ts';
import { awaitBacklog } from './backlog.ts';
import { isNoSpace, type RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { gracePeriodMs, transferMs } from './network.ts';
import { NetworkLivenessTest } from './network-liveness.ts';
import {
  compaction,
  deletion,
  type Operation,
  put,
  type RpcResponse,
  range,
  revocation,
  transaction,
} from './operations.ts';
import { addMember, checkStatus, disarmNoSpace, hasNoAlarm, uncheckedCall } from './other-calls.ts';
import { hasSlowNetwork } from './plan.ts';
import { RecoveryTest } from './recovery.ts';
import { Requests } from './requests.ts';
import { checkSizeEstimate } from './size-estimate.ts';
import {
  clearAndPut,
  clearWithLeases,
  deleteAllKeys,
  startSpaceOperator,
} from './space-operator.ts';
import { checkStalledWatches } from './stalled-watches.ts';
import { WatchStream } from './watch-stream.ts';
import { allKeys as all, type Workload } from './workload.ts';
import { show } from './world.ts';

/** Returns the operation's response codec, changed so that comparisons ignore these fields. */
const ignoring = <Response extends RpcResponse>(
  { response }: Operation<Response>,
  fields: Partial<Response>,
): Operation<Response>['response'] => ({
  encode: (answer) => response.encode({ ...answer, ...fields }),
  decode: (bytes) => response.decode(bytes),
});

/** The value of `AlarmType.CORRUPT` in etcd's API. */
const corruptAlarm = 2;
const defragmentation = uncheckedCall('Maintenance/Defragment', new Uint8Array(0), headerResponse);

export class Audit {
  readonly #context: RunContext;
  readonly #cluster: Cluster;
  readonly #workload: Workload;
  readonly #rng: Rng;

  constructor(context: RunContext, cluster: Cluster, workload: Workload) {
    this.#context = context;
    this.#cluster = cluster;
    this.#workload = workload;
    this.#rng = new Rng(context.plan.seed + 1);
  }

  async run(): Promise<void> {
    const { world, modelHistory, plan, openCalls } = this.#context;
    world.log('the faults end');
    world.endWorkload();
    this.#cluster.endAllFaults();
    if (plan.capacities !== null) startSpaceOperator(this.#context, this.#cluster);
    await this.#startHeldMember();
    this.#releaseLocks().catch((error) => world.recordException(error));
    await this.#waitFor(
      () => openCalls.size === 0,
      () => `no response to ${[...openCalls][0]?.text}`,
    );
    if (plan.victims === 'majority') return await this.#checkCorruptMajority();
    if (plan.victims !== 'none') await this.#awaitRepairs();
    await this.#awaitBacklogs();
    await this.#checkMembers();
    const isShort = (ttl: number): boolean => ttl < 60;
    await this.#waitFor(
      () => ![...modelHistory.model.state.leases.values()].some(isShort),
      () => 'a lease does not expire',
    );
    await this.#checkWatches(this.#workload.streams);
    await this.#checkMemoryReleased();
    world.log('all members restart');
    for (const machine of this.#cluster.machines) machine.kill(this.#rng.chance(0.5));
    this.#cluster.endAllFaults();
    await this.#checkMembers();
    if (plan.strandsWatches) await this.#testStalledWatches();
    if (plan.capacities === null) await this.#testTransientFaults();
    await this.#checkSizeEstimates(this.#rng.pick(this.#cluster.machines));
    if (plan.capacities !== null) await this.#testFullDisk();
    await this.#corruptKeyCounts();
    await this.#clearNoSpace();
    await this.#checkNoGarbage();
    // The clients that run during transient faults need free space for their puts.
    if (plan.capacities !== null) await this.#testTransientFaults();
    if (hasSlowNetwork(plan)) await this.#testNetworkLiveness();
    if (modelHistory.reportedCorrupt.size > 0)
      world.fail(
        'the hash check never reports an intact member as corrupt',
        `${[...modelHistory.reportedCorrupt]}`,
      );
    if (plan.comparesHashes) await this.#testHashCheck();
  }

  /**
   * Starts the initial member that was kept down. First checks that two things also work without it:
   * estimating the size of writes, and recovering from a full disk.
   */
  async #startHeldMember(): Promise<void> {
    const { machines } = this.#cluster;
    const [first, last] = [machines[0], machines.find(({ isKeptDown }) => isKeptDown)];
    if (!first || !last) return;
    if (this.#cluster.isMinority([last])) {
      await this.#awaitBacklogs();
      await this.#checkSizeEstimates(first);
      if (this.#context.plan.capacities !== null && this.#rng.chance(0.7))
        await this.#retryAt(first, 'freeing space while an initial member is down', clearAndPut);
    }
    last.isKeptDown = false;
    last.start();
  }

  async #awaitBacklogs(): Promise<void> {
    for (const machine of this.#cluster.machines)
      await awaitBacklog(machine, this.#waitFor.bind(this));
  }

  async #checkSizeEstimates(machine: Machine): Promise<void> {
    const { plan, modelHistory } = this.#context;
    const requests = new Requests(this.#rng, plan, modelHistory.model);
    const generators = [
      () => put(requests.put()),
      () => transaction(requests.fill()),
      () => deletion(requests.deletion()),
      () => revocation(requests.lease()),
    ];
    for (let left = plan.sizeCheckedWrites; left > 0; left--)
      await this.#retryAt(machine, 'the size estimate check', (root) =>
        checkSizeEstimate(root, this.#rng.pick(generators)()).then(() => true),
      );
  }

  /** Releases held locks, by deleting their owners' keys, until every waiting lock request has returned. */
  async #releaseLocks(): Promise<void> {
    const { world } = this.#context;
    const { locks } = this.#workload;
    const rng = new Rng(this.#context.plan.seed + 3);
    while (locks.isWaiting) {
      await attemptAt(
        this.#context,
        rng.pick(this.#cluster.machines),
        'the release of locks',
        (root) => locks.release(root),
      );
      await world.sleep(100);
    }
  }

  async #waitFor(isOver: () => boolean, what: () => string): Promise<void> {
    const { world, modelHistory, plan } = this.#context;
    // The timeout allows for sending the whole log to a member, for many sequential RPCs, and for a watch that reads
    // the history from disk, one revision at a time.
    const timeoutMs =
      40_000 +
      50 * modelHistory.model.state.revision +
      4 * gracePeriodMs(plan.network) +
      2 * transferMs(plan.network, modelHistory.loggedBytes);
    if (await world.until(isOver, timeoutMs)) return;
    for (const { name, process } of this.#cluster.machines) {
      const { role, leader, lastIndex, commitIndex, appliedIndex } =
        process?.frontend?.member.replica.status() ?? {};
      world.log(`${name} is at ${show({ role, leader, lastIndex, commitIndex, appliedIndex })}`);
    }
    world.fail('the cluster recovers after the faults', what());
  }

  /** Retries a sequence of requests on one member until it succeeds. Fails the run on timeout. */
  async #retryAt(machine: Machine, what: string, attempt: Attempt): Promise<void> {
    const { world } = this.#context;
    let isDone = false;
    let cancel = (): void => {};
    const tryNow = async (): Promise<void> => {
      isDone = await attemptAt(this.#context, machine, what, attempt);
      if (!isDone) cancel = world.clock.after(100, begin);
    };
    const begin = (): void => void tryNow().catch((error: unknown) => world.recordException(error));
    if (world.violation === null) begin();
    await this.#waitFor(
      () => isDone,
      () => `${what} timed out on ${machine.name}`,
    );
    cancel();
  }

  /** Waits until all corrupted members have repaired themselves and cleared their alarms, without an operator. */
  async #awaitRepairs(): Promise<void> {
    const { world } = this.#context;
    const { machines } = this.#cluster;
    const isWaiting = ({ health }: Machine): boolean =>
      health.hasReachedRepairLimit && !health.isHealthy;
    const unhealthy = (): Machine[] => machines.filter(({ health }) => !health.isHealthy);
    if (machines.some(isWaiting)) {
      await world.until(() => unhealthy().length === 0, 10_000);
      if (machines.some((it) => isWaiting(it) && it.health.reportedMs !== null))
        world.reach('a member reaches the daily repair limit');
    }
    world.skipDay();
    await this.#waitFor(
      () => unhealthy().length === 0,
      () => `${unhealthy()[0]?.name} does not recover`,
    );
    for (const machine of machines)
      await this.#retryAt(machine, 'the check for a CORRUPT alarm', (root) =>
        hasNoAlarm(root, corruptAlarm),
      );
    if (machines.every(({ health }) => health.wasRepaired))
      world.reach('all members have repaired themselves');
  }

  async #testTransientFaults(): Promise<void> {
    const { transientFaults, initialMembers, seed } = this.#context.plan;
    const { machines, spare } = this.#cluster;
    if (transientFaults.length === 0) return;
    const needsLearner = transientFaults.some((it) => 'target' in it && it.target === 'learner');
    // Check the membership first: an earlier MemberAdd for the spare may have succeeded although its response was lost.
    await this.#retryAt(machines[0] as Machine, 'adding the spare member', async (root) => {
      const { voters, learners } = root.connection.frontend.member.replica.status().membership;
      const isAdded = voters.length + learners.length > initialMembers;
      if (isAdded && !machines.includes(spare)) this.#cluster.startSpare();
      if (isAdded || !needsLearner) return true;
      spare.isVoter = false;
      await addMember(root, spare.peerUrl, true);
      return false;
    });
    const recovery = new RecoveryTest(this.#context, this.#cluster, new Rng(seed + 4));
    for (const fault of transientFaults) {
      await recovery.run(fault);
      for (const machine of machines) await this.#retryAt(machine, 'the alarm check', hasNoAlarm);
    }
    await this.#checkMembers();
  }

  /**
   * Checks that a cluster with a corrupted majority returns no wrong response, before and after a restart. The cluster
   * does not have to make progress.
   */
  async #checkCorruptMajority(): Promise<void> {
    const { world } = this.#context;
    const { machines } = this.#cluster;
    world.recordExemption('corruptMajority');
    for (let round = 0; round < 20; round++) {
      if (round === 10)
        for (const machine of machines) this.#cluster.killAndRestart(machine, this.#rng);
      for (const kind of ['put', 'range', 'range'] as const)
        this.#workload.runStep({ number: 0, kind, seed: this.#rng.seed() });
      await world.until(() => false, 1000);
    }
    const corrupted = machines.filter(({ health }) => health.reportedMs !== null);
    if (corrupted.length > 1) world.reach('a corrupted majority keeps its files');
  }

  async #checkMembers(): Promise<void> {
    const { world, modelHistory } = this.#context;
    const hashes = new Map<number, number>();
    for (const machine of this.#cluster.machines) {
      await this.#retryAt(machine, 'the audit', async (root) => {
        const { revision, compactRevision, leases } = modelHistory.model.state;
        const earlier = Math.max(1, compactRevision);
        for (const more of [{}, { countOnly: true }, { revision: earlier }]) {
          const { error } = await root.read(range(rangeRequest.create({ ...all, ...more })));
          if (error) return false;
        }
        for (const id of leases.keys()) await this.#workload.leases.timeToLive(root, id);
        await checkStatus(root);
        const request = hashKvRequest.encode({ revision });
        const { answer } = await root.call(
          uncheckedCall('Maintenance/HashKV', request, hashKvResponse),
        );
        if (answer && answer.hash !== (hashes.get(revision) ?? answer.hash))
          world.fail(
            'all members have the same hash',
            `${machine.name} differs at revision ${revision}`,
          );
        if (answer) hashes.set(revision, answer.hash);
        const history = watchCreateRequest.create({ ...all, startRevision: earlier, prevKv: true });
        return await new WatchStream(root, [history]).catchUp();
      });
    }
  }

  /** Checks that members without open calls hold no memory for requests or responses. A leak would look like overload. */
  async #checkMemoryReleased(): Promise<void> {
    for (const machine of this.#cluster.machines) {
      const connection = connectAsRoot(this.#context, machine, 'the memory check')?.connection;
      if (connection === undefined) continue;
      const { requests, answers } = connection.pools;
      connection.destroy();
      await this.#waitFor(
        () => requests.heldBytes === 0 && answers.heldBytes === 0,
        () =>
          `${machine.name} holds ${requests.heldBytes} bytes for requests and ${answers.heldBytes} for responses`,
      );
    }
  }

  async #testStalledWatches(): Promise<void> {
    const { machines, leader } = this.#cluster;
    const follower = machines.find((machine) => machine !== leader);
    if (!leader || !follower) return;
    const what = 'the stalled watch check';
    await this.#retryAt(leader, what, async (writer) => {
      const stalled = connectAsRoot(this.#context, follower, what);
      const reader = connectAsRoot(this.#context, follower, what);
      if (stalled && reader)
        await checkStalledWatches([stalled, reader, writer], () => this.#cluster.isolate(follower));
      for (const client of [stalled, reader]) client?.connection.destroy();
      return true;
    });
  }

  async #checkWatches(streams: readonly WatchStream[]): Promise<void> {
    const open = new Set(streams);
    for (const stream of streams) void stream.catchUp().then(() => open.delete(stream));
    await this.#waitFor(
      () => open.size === 0,
      () => `the watches of ${[...open][0]?.client.name} do not catch up`,
    );
  }

  /**
   * Sets one member's cached key counts to 0, and checks that range responses still have the correct `more` flag and
   * that deletions still work.
   */
  async #corruptKeyCounts(): Promise<void> {
    const machine = this.#rng.pick(this.#cluster.machines);
    const versions = machine.process?.frontend?.machine.keyspace.versions;
    if (!(versions instanceof EngineVersions) || this.#rng.chance(0.5)) return;
    this.#context.world.log(`the cached key counts of ${machine.name} are set to 0`);
    const { counts } = versions.live;
    const { view } = counts;
    counts.view = () => () => 0;
    await this.#retryAt(machine, 'the key count check', async (root) => {
      const { revision } = this.#context.modelHistory.model.state;
      const list = range(rangeRequest.create({ ...all, limit: 1 }));
      // Reading at an explicit revision forces the member to apply the transaction incrementally, whatever its cached
      // key counts say.
      const requestRange = rangeRequest.create({ key: 'a', revision });
      const operations = [{ requestRange }, { requestDeleteRange: { ...all, prevKv: false } }];
      const write = transaction(
        txnRequest.create({ success: operations.map((each) => requestOp.create(each)) }),
      );
      const replies = [
        await root.read({ ...list, response: ignoring(list, { count: 0 }) }),
        await root.write({ ...write, response: ignoring(write, { responses: [] }) }),
        await root.read(range(rangeRequest.create({ ...all, keysOnly: true }))),
      ];
      // Accept NOSPACE here, because the client has already checked that any such rejection was justified.
      return replies.every(({ error }) => error === undefined || isNoSpace(error));
    });
    counts.view = view;
  }

  /** Fills a member's disk completely, and checks that the member can still restart, read, delete and compact. */
  async #testFullDisk(): Promise<void> {
    const { world } = this.#context;
    if (this.#rng.chance(0.5)) return;
    const machine = this.#rng.pick(this.#cluster.machines);
    // Wait for the member's next disk space check, at which it replenishes its reserved emergency space.
    await world.until(() => false, 2000);
    const release = this.#cluster.fillDisk(machine, false);
    machine.kill(false);
    machine.start();
    await this.#retryAt(machine, 'a deletion on a full disk', async (root) => {
      const { error } = await root.read(range(rangeRequest.create(all)));
      return error === undefined && (await deleteAllKeys(root));
    });
    world.reach('a member starts and deletes on a disk without a free byte');
    release();
  }

  /** Follows etcd's procedure for clearing NOSPACE. Each member must then be empty, and accept a put. */
  async #clearNoSpace(): Promise<void> {
    const { world, modelHistory, plan } = this.#context;
    const { machines } = this.#cluster;
    await this.#retryAt(this.#rng.pick(machines), 'freeing space', clearWithLeases);
    for (const machine of machines) {
      await this.#retryAt(machine, 'freeing space', async (root) => {
        const replies = [
          await root.read(range(rangeRequest.create(all))),
          await root.call(defragmentation),
          await disarmNoSpace(root),
        ];
        if (replies.some(({ error }) => error)) return false;
        await checkStatus(root);
        const { error } = await root.write(put(putRequest.create({ key: machine.name })));
        if (!/space/.test(error?.message ?? '')) return error === undefined;
        if (plan.capacities === null) world.fail('an operator can clear NOSPACE', machine.name);
        // Compact again before retrying. Disk space is freed gradually, and the space of tiny values is freed only by
        // an additional compaction.
        await root.write(compaction(modelHistory.model.state.revision, false));
        return false;
      });
    }
  }

  /** Checks that compacting at the latest revision removes all obsolete entries from each member's storage engine. */
  async #checkNoGarbage(): Promise<void> {
    const { world, modelHistory } = this.#context;
    for (const machine of this.#cluster.machines) {
      await this.#retryAt(machine, 'the last compaction', async (root) => {
        const { revision } = modelHistory.model.state;
        await root.write(compaction(revision, false));
        const replies = [
          await root.read(range(rangeRequest.create(all))),
          await root.call(defragmentation),
        ];
        const { keyspace } = root.connection.frontend.machine;
        if (replies.some(({ error }) => error) || keyspace.compactRevision < revision) return false;
        const versions = keyspace.versions as EngineVersions;
        const { old, changes, values, leased } = versions;
        const views = [old, changes, values, leased].map((map) => versions.viewOf<unknown>(map));
        const counts = await Promise.all(views.map(({ view }) => view.count(everything)));
        for (const { release } of views) release();
        if (`${counts}` === '0,1,0,0') return true;
        const detail = `${machine.name} has ${counts.join(', ')} entries in the maps "old", "changes", "values" and "leased"`;
        world.fail('a compaction removes all obsolete entries', detail);
        return true;
      });
    }
  }

  /** Runs the liveness test for slow networks, which has its own time limits. */
  async #testNetworkLiveness(): Promise<void> {
    const { world } = this.#context;
    let isOver = false;
    void new NetworkLivenessTest(this.#context, this.#cluster, this.#workload.leases).run().then(
      () => {
        isOver = true;
      },
      (error: unknown) => world.recordException(error),
    );
    await world.until(() => isOver, Number.POSITIVE_INFINITY);
  }

  /**
   * Changes a key on one member only. The periodic hash check must identify that member, if the other voters form a
   * majority.
   */
  async #testHashCheck(): Promise<void> {
    const { world, modelHistory } = this.#context;
    const { machines, spare } = this.#cluster;
    const machine =
      machines.includes(spare) && this.#rng.chance(0.7) ? spare : this.#rng.pick(machines);
    const frontend = machine.process?.frontend;
    if (!frontend || world.violation !== null) return;
    const { member } = frontend;
    const { voters } = member.replica.status().membership;
    if (2 * voters.filter((voter) => voter !== member.node).length <= voters.length) return;
    // Wait until the member has applied all writes that it has acknowledged. Otherwise one of them could overwrite the
    // key that is corrupted below.
    await this.#waitFor(
      () => member.hasAppliedAcknowledged,
      () => `${machine.name} does not apply its writes`,
    );
    machine.health.recordDivergence();
    // A corrupted leader transfers leadership, so an election is expected.
    this.#cluster.activeFaults.begin(machine.name);
    const pair = {
      key: 'n1',
      value: 'damaged',
      createRevision: 1,
      modRevision: 1,
      version: 2,
      lease: 0n,
    };
    frontend.machine.keyspace.versions.live.set(pair.key, pair);
    await this.#waitFor(
      () => modelHistory.reportedCorrupt.size > 0,
      () => `the corruption of ${machine.name} is not detected`,
    );
    if (`${[...modelHistory.reportedCorrupt]}` === member.node)
      world.reach('the hash check finds a diverged member');
    else
      world.fail(
        'the hash check never reports an intact member as corrupt',
        `reported as corrupt: ${[...modelHistory.reportedCorrupt]}; expected only ${machine.name}`,
      );
    if (this.#context.plan.victims === 'none') return;
    await this.#awaitRepairs();
    await this.#checkMembers();
    world.reach('a diverged member repairs itself');
  }
}

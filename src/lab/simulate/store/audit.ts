/** The final checks of a run. After the faults have ended, each member's state must match the model. */

import {
  headerResponse,
  putRequest,
  rangeRequest,
  requestOp,
  txnRequest,
} from '../../../store/api/kv.ts';
import { hashKvRequest, hashKvResponse } from '../../../store/api/maintenance.ts';
import { watchCreateRequest } from '../../../store/api/watch.ts';
import { everything } from '../../../store/mvcc/ordered-map.ts';
import { commandKinds } from '../../../store/server/machine/commands.ts';
import { EngineVersions } from '../../../store/server/state/engine-versions.ts';
import { type Attempt, attemptAt, rootAt } from './attempt.ts';
import { isNoSpace, type Scene } from './client.ts';
import type { Cluster } from './cluster.ts';
import { Dice } from './dice.ts';
import type { Machine } from './machine.ts';
import { aftermathMs, transferMs } from './network.ts';
import {
  type Answer,
  compaction,
  deletion,
  type Operation,
  put,
  range,
  revocation,
  transaction,
} from './operations.ts';
import { addMember, askStatus, disarm, hasNoAlarm, plainCall } from './other-calls.ts';
import { hasNetwork } from './plan.ts';
import { Recovery } from './recovery.ts';
import { clear, clearAndPut, clearWithLeases, keepRelieving } from './relief.ts';
import { Requests } from './requests.ts';
import { strandWatches } from './stranded-watches.ts';
import { Trial } from './trial.ts';
import { WatchStream } from './watch-stream.ts';
import { weigh } from './weighing.ts';
import { allKeys as all, type Workload } from './workload.ts';
import { show } from './world.ts';

/** Returns the operation's response codec, changed so that comparisons ignore these fields. */
const ignoring = <Response extends Answer>(
  { response }: Operation<Response>,
  fields: Partial<Response>,
): Operation<Response>['response'] => ({
  encode: (answer) => response.encode({ ...answer, ...fields }),
  decode: (bytes) => response.decode(bytes),
});

const defragmentation = plainCall('Maintenance/Defragment', new Uint8Array(0), headerResponse);

export class Audit {
  readonly #scene: Scene;
  readonly #cluster: Cluster;
  readonly #workload: Workload;
  readonly #dice: Dice;

  constructor(scene: Scene, cluster: Cluster, workload: Workload) {
    this.#scene = scene;
    this.#cluster = cluster;
    this.#workload = workload;
    this.#dice = new Dice(scene.plan.seed + 1);
  }

  async run(): Promise<void> {
    const { world, ledger, plan, openCalls } = this.#scene;
    world.tell('the faults end');
    world.calmDown();
    this.#cluster.heal();
    if (plan.capacities !== null) keepRelieving(this.#scene, this.#cluster);
    await this.#startLastFounder();
    this.#releaseLocks().catch((error) => world.noteThrown(error));
    await this.#demand(
      () => openCalls.size === 0,
      () => `no response to ${[...openCalls][0]?.text}`,
    );
    if (plan.victims === 'majority') return await this.#watchMajority();
    if (plan.victims !== 'none') await this.#awaitHealing();
    await this.#checkMembers();
    const isShort = (ttl: number): boolean => ttl < 60;
    await this.#demand(
      () => ![...ledger.model.state.leases.values()].some(isShort),
      () => 'a lease does not expire',
    );
    await this.#checkWatches(this.#workload.streams);
    world.tell('all members restart');
    for (const machine of this.#cluster.machines) machine.kill(this.#dice.chance(0.5));
    this.#cluster.heal();
    await this.#checkMembers();
    if (plan.strandsWatches) await this.#strandWatches();
    if (plan.capacities === null) await this.#tryPassingFaults();
    await this.#weighWrites(this.#dice.one(this.#cluster.machines));
    if (plan.capacities !== null) await this.#takeLastByte();
    await this.#spoilCounts();
    await this.#makeRoom();
    await this.#checkRemains();
    // The clients that run during transient faults need free space for their puts.
    if (plan.capacities !== null) await this.#tryPassingFaults();
    if (hasNetwork(plan)) await this.#tryNetwork();
    if (ledger.blamed.size > 0)
      world.break('the hash check reports no intact member', `${[...ledger.blamed]}`);
    if (plan.comparesHashes) await this.#damage();
  }

  /**
   * Starts the initial member that was held back. First checks that write size estimates and the recovery from a full
   * disk also work at the lower feature level.
   */
  async #startLastFounder(): Promise<void> {
    const { machines } = this.#cluster;
    const [first, last] = [machines[0], machines.find(({ isHeld }) => isHeld)];
    if (!first || !last) return;
    if (this.#cluster.isMinority([last])) {
      await this.#weighWrites(first);
      if (this.#scene.plan.capacities !== null && this.#dice.chance(0.7))
        await this.#at(first, 'freeing space at a low feature level', clearAndPut);
    }
    last.isHeld = false;
    last.start();
  }

  async #weighWrites(machine: Machine): Promise<void> {
    const { plan, ledger } = this.#scene;
    const requests = new Requests(this.#dice, plan, ledger.model);
    const draws = [
      () => put(requests.put()),
      () => transaction(requests.fill()),
      () => deletion(requests.deletion()),
      () => revocation(requests.lease()),
    ];
    for (let left = plan.weighedWrites; left > 0; left--)
      await this.#at(machine, 'the size estimate check', (root) =>
        weigh(root, this.#dice.one(draws)()).then(() => true),
      );
  }

  /** Deletes the keys of lock owners until no lock request is waiting. The first request in a queue must return. */
  async #releaseLocks(): Promise<void> {
    const { world } = this.#scene;
    const { locks } = this.#workload;
    const dice = new Dice(this.#scene.plan.seed + 3);
    while (locks.isWaiting) {
      await attemptAt(
        this.#scene,
        dice.one(this.#cluster.machines),
        'the release of locks',
        (root) => locks.release(root),
      );
      await world.sleep(100);
    }
  }

  async #demand(isOver: () => boolean, what: () => string): Promise<void> {
    const { world, ledger, plan } = this.#scene;
    // A member may need the whole log, and the audit makes many calls one after the other.
    const patienceMs =
      40_000 + 4 * aftermathMs(plan.network) + 2 * transferMs(plan.network, ledger.loggedBytes);
    if (await world.until(isOver, patienceMs)) return;
    for (const { name, life } of this.#cluster.machines) {
      const { role, leader, lastIndex, commitIndex, appliedIndex } =
        life?.offer?.member.replica.status() ?? {};
      world.tell(`${name} is at ${show({ role, leader, lastIndex, commitIndex, appliedIndex })}`);
    }
    world.break('the cluster recovers after the faults', what());
  }

  /** Repeats an attempt at a member, until it succeeds. */
  async #at(machine: Machine, what: string, attempt: Attempt): Promise<void> {
    const { world } = this.#scene;
    let isDone = false;
    let cancel = (): void => {};
    const tryNow = async (): Promise<void> => {
      isDone = await attemptAt(this.#scene, machine, what, attempt);
      if (!isDone) cancel = world.clock.after(100, begin);
    };
    const begin = (): void => void tryNow().catch((error: unknown) => world.noteThrown(error));
    if (world.violation === null) begin();
    await this.#demand(
      () => isDone,
      () => `${machine.name} does not finish ${what}`,
    );
    cancel();
  }

  /** All members must heal and clear their alarms without an operator. */
  async #awaitHealing(): Promise<void> {
    const { world } = this.#scene;
    const { machines } = this.#cluster;
    const isWaiting = ({ health }: Machine): boolean => health.hasHealedTooOften && !health.isWhole;
    const lacking = (): Machine[] => machines.filter(({ health }) => !health.isWhole);
    if (machines.some(isWaiting)) {
      await world.until(() => lacking().length === 0, 10_000);
      if (machines.some((it) => isWaiting(it) && it.health.reportedMs !== null))
        world.reach('a member has healed too often');
    }
    world.skipDay();
    await this.#demand(
      () => lacking().length === 0,
      () => `${lacking()[0]?.name} does not recover`,
    );
    for (const machine of machines)
      await this.#at(machine, 'the check for a CORRUPT alarm', (root) => hasNoAlarm(root, 2));
    if (machines.every(({ health }) => health.hasHealed)) world.reach('all members have healed');
  }

  async #tryPassingFaults(): Promise<void> {
    const { passingFaults, founders, seed } = this.#scene.plan;
    const { machines, spare } = this.#cluster;
    if (passingFaults.length === 0) return;
    const needsLearner = passingFaults.some((it) => 'target' in it && it.target === 'learner');
    // A step may have added the spare member without receiving the response.
    await this.#at(machines[0] as Machine, 'adding the spare member', async (root) => {
      const { voters, learners } = root.connection.offer.member.replica.status().membership;
      const isAdded = voters.length + learners.length > founders;
      if (isAdded && !machines.includes(spare)) this.#cluster.startSpare();
      if (isAdded || !needsLearner) return true;
      spare.isVoter = false;
      await addMember(root, spare.peerUrl, true);
      return false;
    });
    const recovery = new Recovery(this.#scene, this.#cluster, new Dice(seed + 4));
    for (const fault of passingFaults) {
      await recovery.try(fault);
      for (const machine of machines) await this.#at(machine, 'the alarm check', hasNoAlarm);
    }
    await this.#checkMembers();
  }

  /** If a majority is corrupted, only safety is required, before and after a restart. Liveness is not. */
  async #watchMajority(): Promise<void> {
    const { world } = this.#scene;
    const { machines } = this.#cluster;
    world.excuse('damagedMajority');
    for (let round = 0; round < 20; round++) {
      if (round === 10)
        for (const machine of machines) this.#cluster.interrupt(machine, this.#dice);
      for (const kind of ['put', 'range', 'range'] as const)
        this.#workload.take({ number: 0, kind, seed: this.#dice.seed() });
      await world.until(() => false, 1000);
    }
    const damaged = machines.filter(({ health }) => health.reportedMs !== null);
    if (damaged.length > 1) world.reach('a damaged majority keeps its files');
  }

  async #checkMembers(): Promise<void> {
    const { world, ledger } = this.#scene;
    const hashes = new Map<number, number>();
    for (const machine of this.#cluster.machines) {
      await this.#at(machine, 'the audit', async (root) => {
        const { revision, compactRevision, leases } = ledger.model.state;
        const earlier = Math.max(1, compactRevision);
        for (const more of [{}, { countOnly: true }, { revision: earlier }]) {
          const { error } = await root.read(range(rangeRequest.create({ ...all, ...more })));
          if (error) return false;
        }
        for (const id of leases.keys()) await this.#workload.leases.timeToLive(root, id);
        await askStatus(root);
        const request = hashKvRequest.encode({ revision });
        const { answer } = await root.call(
          plainCall('Maintenance/HashKV', request, hashKvResponse),
        );
        if (answer && answer.hash !== (hashes.get(revision) ?? answer.hash))
          world.break(
            'all members have the same hash',
            `${machine.name} differs at revision ${revision}`,
          );
        if (answer) hashes.set(revision, answer.hash);
        const history = watchCreateRequest.create({ ...all, startRevision: earlier, prevKv: true });
        return await new WatchStream(root, [history]).catchUp();
      });
    }
  }

  async #strandWatches(): Promise<void> {
    const { machines, leader } = this.#cluster;
    const follower = machines.find((machine) => machine !== leader);
    if (!leader || !follower) return;
    const what = 'the stalled watch check';
    await this.#at(leader, what, async (writer) => {
      const stalled = rootAt(this.#scene, follower, what);
      const reader = rootAt(this.#scene, follower, what);
      if (stalled && reader)
        await strandWatches([stalled, reader, writer], () => this.#cluster.cutOff(follower));
      for (const client of [stalled, reader]) client?.connection.destroy();
      return true;
    });
  }

  async #checkWatches(streams: readonly WatchStream[]): Promise<void> {
    const open = new Set(streams);
    for (const stream of streams) void stream.catchUp().then(() => open.delete(stream));
    await this.#demand(
      () => open.size === 0,
      () => `the watches of ${[...open][0]?.client.name} do not catch up`,
    );
  }

  /**
   * Makes the cached counts of one member wrong. Its ranges must still report `more` correctly, and deletions must
   * still work.
   */
  async #spoilCounts(): Promise<void> {
    const machine = this.#dice.one(this.#cluster.machines);
    const versions = machine.life?.offer?.machine.keyspace.versions;
    if (!(versions instanceof EngineVersions) || this.#dice.chance(0.5)) return;
    this.#scene.world.tell(`the cached key counts of ${machine.name} are set to 0`);
    const { counts } = versions.live;
    const { view } = counts;
    counts.view = () => () => 0;
    await this.#at(machine, 'the key count check', async (root) => {
      const { revision } = this.#scene.ledger.model.state;
      const list = range(rangeRequest.create({ ...all, limit: 1 }));
      // A command that reads a given revision is applied in steps, whatever the counts say.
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
      // A rejected deletion was already checked when its response arrived.
      return replies.every(({ error }) => error === undefined || isNoSpace(error));
    });
    counts.view = view;
  }

  /** Another program fills a disk completely. The member must still restart, read, delete and compact. */
  async #takeLastByte(): Promise<void> {
    const { world } = this.#scene;
    if (this.#dice.chance(0.5)) return;
    const machine = this.#dice.one(this.#cluster.machines);
    // The reserve grows at the next check of the disk.
    await world.until(() => false, 2000);
    const release = this.#cluster.fillDisk(machine, false);
    machine.kill(false);
    machine.start();
    await this.#at(machine, 'a deletion on a full disk', async (root) => {
      const { error } = await root.read(range(rangeRequest.create(all)));
      return error === undefined && (await clear(root));
    });
    world.reach('a member starts and deletes on a disk without a free byte');
    release();
  }

  /** Follows etcd's procedure for clearing NOSPACE. Each member must then be empty, and accept a put. */
  async #makeRoom(): Promise<void> {
    const { world, ledger, plan } = this.#scene;
    const { machines } = this.#cluster;
    await this.#at(this.#dice.one(machines), 'freeing space', clearWithLeases);
    for (const machine of machines) {
      await this.#at(machine, 'freeing space', async (root) => {
        const replies = [
          await root.read(range(rangeRequest.create(all))),
          await root.call(defragmentation),
          await disarm(root),
        ];
        if (replies.some(({ error }) => error)) return false;
        await askStatus(root);
        const { error } = await root.write(put(putRequest.create({ key: machine.name })));
        if (!/space/.test(error?.message ?? '')) return error === undefined;
        if (plan.capacities === null) world.break('an operator can clear NOSPACE', machine.name);
        // Disk space is freed in steps. The space of tiny values needs one more compaction.
        await root.write(compaction(ledger.model.state.revision, false));
        return false;
      });
    }
  }

  /** After a compaction at the newest revision, the maps of each member must have nothing but its last puts. */
  async #checkRemains(): Promise<void> {
    const { world, ledger } = this.#scene;
    for (const machine of this.#cluster.machines) {
      await this.#at(machine, 'the last compaction', async (root) => {
        const { revision } = ledger.model.state;
        await root.write(compaction(revision, false));
        const replies = [
          await root.read(range(rangeRequest.create(all))),
          await root.call(defragmentation),
        ];
        const { keyspace } = root.connection.offer.machine;
        if (replies.some(({ error }) => error) || keyspace.compactRevision < revision) return false;
        const versions = keyspace.versions as EngineVersions;
        const { old, changes, values, leased } = versions;
        const views = [old, changes, values, leased].map((map) => versions.viewOf<unknown>(map));
        const counts = await Promise.all(views.map(({ view }) => view.count(everything)));
        for (const { release } of views) release();
        if (`${counts}` === '0,1,0,0') return true;
        const detail = `${machine.name} has ${counts.join(', ')} entries in old, changes, values and leased`;
        world.break('a compaction leaves nothing behind', detail);
        return true;
      });
    }
  }

  /** Runs the liveness test for slow networks, which has its own time limits. */
  async #tryNetwork(): Promise<void> {
    const { world } = this.#scene;
    let isOver = false;
    void new Trial(this.#scene, this.#cluster, this.#workload.leases).run().then(
      () => {
        isOver = true;
      },
      (error: unknown) => world.noteThrown(error),
    );
    await world.until(() => isOver, Number.POSITIVE_INFINITY);
  }

  /**
   * Changes a key on one member only. The periodic hash check must identify that member, if the other voters form a
   * majority.
   */
  async #damage(): Promise<void> {
    const { world, ledger } = this.#scene;
    const { machines, spare } = this.#cluster;
    const machine =
      machines.includes(spare) && this.#dice.chance(0.7) ? spare : this.#dice.one(machines);
    const offer = machine.life?.offer;
    if (!offer || world.violation !== null) return;
    const { member } = offer;
    const { voters } = member.replica.status().membership;
    if (2 * voters.filter((voter) => voter !== member.node).length <= voters.length) return;
    // A write that the member has acknowledged but not applied yet could overwrite the corrupted key.
    await this.#demand(
      () => member.hasAcknowledged,
      () => `${machine.name} does not apply its writes`,
    );
    machine.health.noteOtherKeys();
    // A corrupted leader transfers leadership, so an election is expected.
    this.#cluster.troubles.begin(machine.name);
    const pair = {
      key: 'n1',
      value: 'damaged',
      createRevision: 1,
      modRevision: 1,
      version: 2,
      lease: 0n,
    };
    offer.machine.keyspace.versions.live.set(pair.key, pair);
    await this.#demand(
      () => ledger.blamed.size > 0,
      () => `the corruption of ${machine.name} is not detected`,
    );
    if (`${[...ledger.blamed]}` === member.node) world.reach('a damaged member is found');
    else
      world.break(
        'the hash check reports no intact member',
        `${[...ledger.blamed]}, for ${machine.name}`,
      );
    if (this.#scene.plan.victims === 'none') return;
    // A member that was added but never started keeps the feature level too low for this repair.
    if (!member.supports(commandKinds.renewal) && !machines.includes(spare)) {
      world.excuse('absentMember');
      this.#cluster.startSpare();
    }
    await this.#awaitHealing();
    await this.#checkMembers();
    world.reach('a member with other keys heals');
  }
}

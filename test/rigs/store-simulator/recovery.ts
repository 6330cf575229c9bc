/**
 * Tests a healthy cluster with one transient fault at a time. The cluster must recover without an operator, and its own
 * protective mechanisms must not make the outage worse.
 */

import { join } from 'node:path';
import { corruptFolder } from '../../../src/cluster/startup/corrupt-files.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { memberListResponse, memberUpdateRequest } from '../../../src/store/api/maintenance.ts';
import { attemptAt } from './attempt.ts';
import { isBackgroundIoFault } from './background-io-faults.ts';
import type { Client, RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import { FailoverClient } from './failover-client.ts';
import type { Machine } from './machine.ts';
import { gracePeriodMs, outageMs, responseLimitMs, transferMs } from './network.ts';
import { put, range } from './operations.ts';
import { uncheckedCall } from './other-calls.ts';
import { RetryingClient } from './retrying-client.ts';
import { runSteadyLoad } from './steady-load.ts';
import { type Fault, faults, type Replacement, type TransientFault } from './transient-faults.ts';
import { show } from './world.ts';

const rules = {
  recovery: 'the cluster recovers fully from a transient fault',
  elections: 'a fault on all members causes no election storm',
  minority: 'a faulty minority never blocks the majority',
  service: 'a widespread fault never takes all members out of service',
  replacement: 'a rolling replacement keeps the majority',
} as const;

/** How long a member keeps reporting a health problem after the last event that caused it. */
const lingeringMs = (key: string): number => (key === 'elections' ? 150_000 : 60_000);

/** When a total partition ends, all voters may campaign at once. This many terms may then have no winner. */
const maxSplitVotes = 2;

/** A member may warn that its disk is nearly full while less than this share of it is free. */
const nearlyFullShare = 1 / 5;

export class RecoveryTest {
  readonly #context: RunContext;
  readonly #cluster: Cluster;
  readonly #rng: Rng;
  readonly #gracePeriodMs: number;

  constructor(context: RunContext, cluster: Cluster, rng: Rng) {
    this.#context = context;
    this.#cluster = cluster;
    this.#rng = rng;
    this.#gracePeriodMs = gracePeriodMs(context.plan.network);
  }

  async run(fault: TransientFault): Promise<void> {
    const { world } = this.#context;
    await this.#awaitReadiness();
    // Wait until earlier faults no longer count as active, so that they cannot justify an election during this test.
    if (await world.until(() => false, this.#gracePeriodMs)) return;
    world.log(`a transient fault begins: ${show(fault)}`);
    const nearlyFull = this.#cluster.machines.filter(
      ({ volume }) => volume.freeBytes < nearlyFullShare * volume.capacityBytes,
    );
    if (fault.kind === 'a rolling replacement') await this.#replaceAll(fault);
    else {
      const victims = this.#victims(fault.target);
      await this.#injectFault(fault, victims);
      if (fault.repeats && world.violation === null) await this.#injectFault(fault, victims);
    }
    await this.#awaitProblemsCleared(nearlyFull);
  }

  async #injectFault(fault: Fault, victims: readonly Machine[]): Promise<void> {
    const { kind, target, restarts } = fault;
    const { world, plan } = this.#context;
    const { machines, activeFaults, elections } = this.#cluster;
    const seed = this.#rng.seed();
    const hitsLeader = victims.some((machine) => machine === this.#cluster.leader);
    const { term, electionsWon } = elections;
    for (const machine of machines) machine.haltsAsLeader = 0;
    // A background I/O fault does not affect the members' data, so the checks are not relaxed for it unless members
    // also restart.
    const exempt = isBackgroundIoFault(kind) && !restarts ? [] : victims;
    const isolate = (machine: Machine): (() => void) =>
      target === 'all' ? this.#cluster.isolateAll() : this.#cluster.isolate(machine);
    const faultEnders = victims.flatMap((machine) => {
      world.log(`${machine.name} has ${kind}`);
      const end = kind === 'a partition' ? isolate(machine) : faults[kind](machine, new Rng(seed));
      return exempt.includes(machine) ? [activeFaults.begin(machine.name), end] : end;
    });
    if (restarts) for (const machine of victims) this.#cluster.killAndRestart(machine, this.#rng);
    const failoverMs = hitsLeader ? this.#gracePeriodMs + plan.network.electionMs : 0;
    const durationMs = this.#rng.pick([0.4, 3, 10]) * this.#gracePeriodMs;
    // An isolated member cannot know that the others are isolated too, so it may leave service.
    const isTotalPartition = kind === 'a partition' && target === 'all';
    const stopChecking = isTotalPartition ? () => {} : this.#checkService(victims, failoverMs);
    const finishChecks = this.#checkProtections(fault, durationMs);
    await this.#runClients(rules.minority, exempt, durationMs, failoverMs);
    stopChecking();
    world.log('the transient fault ends');
    for (const end of faultEnders) end();
    await finishChecks();
    await this.#awaitReadiness();
    const [terms, leaders] = [elections.term - term, elections.electionsWon - electionsWon];
    // Allow an extra leader change if members restart, and at least one more if disk reads fail. In those cases, count
    // leaders instead of terms, because an election on slow disks may take many terms.
    const halts = machines.reduce((sum, { haltsAsLeader }) => sum + haltsAsLeader, 0);
    const forReads = kind === 'failing reads' ? Math.max(1, halts) : 0;
    if (forReads > 1) world.recordExemption('unreadableLeaders');
    const needed = Number(restarts) + forReads;
    const maxTerms = isTotalPartition ? 1 + maxSplitVotes : 1;
    const isStorm = leaders - needed > 1 || (needed === 0 && terms > maxTerms);
    if (target === 'all' && machines.length > 1 && isStorm)
      world.fail(
        rules.elections,
        `the cluster went through ${terms} terms and ${leaders} leaders during ${kind}`,
      );
    world.reach(
      `the cluster recovers from a fault of ${target === 'all' ? 'all members' : 'one member'}`,
    );
  }

  /**
   * Checks that the members' protections fail no call needlessly, and end with the fault. Returns a function that
   * completes the checks after the fault.
   */
  #checkProtections({ burst = 2 }: Fault, durationMs: number): () => Promise<void> {
    const { world, plan, modelHistory } = this.#context;
    const { machines } = this.#cluster;
    // A member may have to receive all data again.
    const recoveryMs = this.#gracePeriodMs + 2 * transferMs(plan.network, modelHistory.loggedBytes);
    const recoveredMs = world.clock.now() + durationMs + recoveryMs;
    const client = new RetryingClient(this.#context, machines, recoveredMs + this.#gracePeriodMs);
    for (const share of [0, 0.2, 0.5, 0.9])
      world.clock.after(share * durationMs, () => client.begin());
    let isLoadOver = false;
    world.clock.after(Math.max(0, durationMs - this.#gracePeriodMs), async () => {
      await runSteadyLoad(this.#context, { machines, burst, recoveredMs });
      isLoadOver = true;
    });
    return async () => {
      await client.finish();
      await this.#waitFor(rules.recovery, () => !isLoadOver && 'the steady load has not ended');
    };
  }

  /**
   * Checks that clients fail over from a faulty minority within a few election timeouts. Returns a function that ends
   * the check.
   */
  #checkService(victims: readonly Machine[], failoverMs: number): () => void {
    const { world, plan } = this.#context;
    const survivors = this.#survivors(victims);
    if (survivors.length === 0) {
      return world.clock.every(250, () => {
        if (this.#cluster.machines.every(({ process }) => process?.member?.outage))
          world.fail(rules.service, 'all members are out of service');
      });
    }
    const limitMs = failoverMs + outageMs(plan.network);
    const client = new FailoverClient(this.#context, [...victims, ...survivors], limitMs);
    return () => client.stop();
  }

  #victims(target: Fault['target']): readonly Machine[] {
    const { machines, leader } = this.#cluster;
    if (target === 'all') return machines;
    const roleOf = (machine: Machine): Fault['target'] =>
      machine === leader ? 'leader' : machine.isVoter ? 'follower' : 'learner';
    return machines.filter((machine) => roleOf(machine) === target).slice(-1);
  }

  /** Returns the members that the fault does not affect if they form a quorum, and otherwise an empty list. */
  #survivors(victims: readonly Machine[]): readonly Machine[] {
    const { machines } = this.#cluster;
    const others = machines.filter((machine) => !victims.includes(machine));
    const votes = (some: readonly Machine[]): number => some.filter((it) => it.isVoter).length;
    return 2 * votes(others) > votes(machines) ? others : [];
  }

  /** Runs clients on all members for `durationMs`. Clients of healthy members must wait no longer than a failover. */
  async #runClients(
    rule: string,
    victims: readonly Machine[],
    durationMs: number,
    failoverMs: number,
  ): Promise<void> {
    const { world, plan } = this.#context;
    const roundMs = 2 * responseLimitMs(plan.network);
    const limitMs = failoverMs + 2 * roundMs;
    const survivors = this.#survivors(victims);
    const stops = this.#cluster.machines.map((machine) => {
      let servedMs = world.clock.now();
      return world.clock.every(roundMs, async () => {
        if (survivors.includes(machine) && world.clock.now() - servedMs > limitMs)
          world.fail(rule, `${machine.name} has served no client for ${Math.round(limitMs)} ms`);
        if (await attemptAt(this.#context, machine, 'a client', (root) => this.#putAndRead(root)))
          servedMs = world.clock.now();
      });
    });
    await world.until(() => false, durationMs);
    for (const stop of stops) stop();
  }

  async #putAndRead(root: Client): Promise<boolean> {
    const key = `passing/${this.#rng.below(20)}`;
    const { error } = await root.write(put(putRequest.create({ key, value: key, prevKv: true })));
    return !error && !(await root.read(range(rangeRequest.create({ key })))).error;
  }

  async #replaceAll({ isGraceful, keepsDisks, keepsAddresses }: Replacement): Promise<void> {
    const { world } = this.#context;
    const [cluster, rng] = [this.#cluster, this.#rng];
    const rule = rules.replacement;
    for (
      const remaining = [...cluster.machines];
      remaining.length > 0 && world.violation === null;
    ) {
      const [machine] = remaining.splice(rng.below(remaining.length), 1) as [Machine];
      // Wipe the disk only if the other members form a quorum, which a member without data needs in order to rejoin.
      const isWiped = !keepsDisks && this.#survivors([machine]).length > 0;
      const peerUrl = machine.peerUrl.replace(/:\d+$/, '.new$&');
      if (!keepsAddresses && !isWiped) await this.#announce(machine, peerUrl);
      if (isGraceful) machine.stop();
      else machine.kill(rng.chance(0.5));
      machine.isKeptDown = true;
      await this.#waitFor(rule, () => machine.process !== null && `${machine.name} does not stop`);
      if (isWiped) machine.loseDirectory();
      if (!keepsAddresses) cluster.move(machine, peerUrl);
      await this.#runClients(
        rule,
        [machine],
        rng.pick([0, 2]) * this.#gracePeriodMs,
        this.#gracePeriodMs,
      );
      machine.isKeptDown = false;
      machine.start();
      await this.#waitFor(rule, () => !machine.process?.isReady && `${machine.name} is not ready`);
    }
    await this.#awaitReadiness();
    world.reach('all members are replaced');
  }

  /**
   * Announces a member's new peer URL with MemberUpdate before the member moves, as docs/store/members.md requires.
   * Otherwise, the cluster would mistake the moved member for a clone.
   */
  async #announce(machine: Machine, peerUrl: string): Promise<void> {
    const ID = machine.process?.member?.id ?? 0n;
    const request = memberUpdateRequest.encode({ ID, peerURLs: [peerUrl] });
    const update = uncheckedCall('Cluster/MemberUpdate', request, memberListResponse);
    let isDone = false;
    void attemptAt(this.#context, machine, 'the operator', async (root) => {
      isDone = !(await root.call(update)).error;
      return isDone;
    });
    await this.#waitFor(
      rules.replacement,
      () => !isDone && `the peer URL of ${machine.name} is not updated`,
    );
  }

  #awaitReadiness(): Promise<void> {
    return this.#waitFor(rules.recovery, () => {
      if (this.#cluster.leader === null) return 'no leader is elected';
      const late = this.#cluster.machines.find(
        ({ isFullyOperational, process }) =>
          !isFullyOperational || process?.frontend?.services.health.readinessBlockers.length !== 0,
      );
      return late !== undefined && `${late.name} is not ready`;
    });
  }

  /** @param nearlyFull the members whose disks were nearly full before the fault */
  async #awaitProblemsCleared(nearlyFull: readonly Machine[]): Promise<void> {
    const { world } = this.#context;
    const sinceMs = world.clock.now() + 2 * this.#gracePeriodMs;
    while (!(await world.until(() => false, 1000))) {
      const open = this.#cluster.machines.flatMap(({ name, conditions }) =>
        conditions.map(({ key, what, cause }) => ({ key, text: `${name}: ${what}: ${cause}` })),
      );
      if (open.length === 0) return;
      for (const machine of this.#cluster.machines)
        this.#freeSpace(machine, nearlyFull.includes(machine));
      const late = open.find(({ key }) => world.clock.now() - sinceMs > lingeringMs(key));
      if (late) world.fail(rules.recovery, late.text);
    }
  }

  /**
   * If a member warns that its disk is nearly full, follows the manual's advice. The disk is enlarged only if the fault
   * is not what filled it, or if it is so far below the supported size that the test's own writes can fill it.
   */
  #freeSpace({ name, volume, conditions }: Machine, wasNearlyFull: boolean): void {
    const { world } = this.#context;
    const folder = join(volume.dataDir, corruptFolder);
    if (!conditions.some(({ key }) => key === 'space:low')) return;
    if (volume.namesIn(folder).length > 0) {
      world.log(`an operator deletes the quarantined files of ${name}`);
      world.recordExemption('quarantinedFiles');
      volume.remove(folder);
    } else if (
      (wasNearlyFull || volume.isTiny) &&
      volume.freeBytes < nearlyFullShare * volume.capacityBytes
    ) {
      world.log(`an operator enlarges the disk of ${name}`);
      world.recordExemption(wasNearlyFull ? 'nearlyFullDisk' : 'tinyDiskGrows');
      volume.capacityBytes *= 2;
    }
  }

  /**
   * Waits until `problem` returns false, and fails the run on timeout. The timeout is long enough for a member to
   * rejoin and receive all data.
   */
  async #waitFor(rule: string, problem: () => string | false): Promise<void> {
    const { world, plan, modelHistory } = this.#context;
    const limitMs =
      6 * this.#gracePeriodMs + 2 * transferMs(plan.network, modelHistory.loggedBytes);
    if (await world.until(() => problem() === false, limitMs)) return;
    world.fail(rule, `${problem()} within ${Math.round(limitMs)} ms`);
  }
}

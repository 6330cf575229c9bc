/**
 * Tests liveness on the slow links that a seed has generated. The only faults are those that this test injects, so each
 * operation must finish within a limit derived from the links. Meanwhile, clients keep using the other members.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import { putRequest } from '../../../src/store/api/kv.ts';
import * as api from '../../../src/store/api/maintenance.ts';
import type { RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import type { LeaseCalls } from './lease-calls.ts';
import { type Machine, peerUrlOf } from './machine.ts';
import {
  failoverMs,
  gracePeriodMs,
  linkName,
  type Network,
  relaySetupMs,
  responseLimitMs,
  transferMs,
} from './network.ts';
import { put } from './operations.ts';
import { uncheckedCall } from './other-calls.ts';
import { SteadyClients } from './steady-clients.ts';

/** The number of large values that are written while a follower is down. */
const missedValues = 3;

/**
 * A member that catches up may receive 1.2 times the bytes it lacks, plus this allowance for heartbeats and headers.
 */
const allowanceBytes = (ms: number): number => 20_000 + 2 * ms;

const isServing = ({ process }: Machine): boolean => Boolean(process?.isReady && process.frontend);

export class NetworkLivenessTest {
  readonly #context: RunContext;
  readonly #cluster: Cluster;
  readonly #leases: LeaseCalls;
  readonly #network: Network;
  readonly #rng: Rng;
  #nextLease = 1000n;

  constructor(context: RunContext, cluster: Cluster, leases: LeaseCalls) {
    this.#context = context;
    this.#cluster = cluster;
    this.#leases = leases;
    this.#network = context.plan.network;
    this.#rng = new Rng(context.plan.seed + 2);
  }

  async run(): Promise<void> {
    const { world, plan } = this.#context;
    await this.#restart();
    world.log('the liveness test begins');
    await this.#testFollowerCatchUp();
    if (
      !this.#cluster.machines.includes(this.#cluster.spare) &&
      !plan.steps.some(({ kind }) => kind === 'addMember')
    )
      await this.#testMembershipChanges();
    await this.#testFailover();
    if (plan.initialMembers === 5) world.reach('five members pass the liveness test');
    if (plan.network.electionMs > 0) world.reach('members with timer flags pass the liveness test');
  }

  /**
   * Restarts all members with a high `--snapshot-count`, so that only large values trigger snapshots. Otherwise each
   * snapshot would be superseded before its transfer had finished.
   */
  async #restart(): Promise<void> {
    const { world } = this.#context;
    const { machines, spare } = this.#cluster;
    world.log('all members restart for the liveness test');
    for (const machine of machines) machine.kill(false);
    for (const machine of new Set([...machines, spare]))
      machine.extraFlags = [...machine.extraFlags, '--snapshot-count=100000'];
    this.#cluster.endAllFaults();
    const started = world.when(() => machines.every(isServing));
    await world.within('the start', 2 * gracePeriodMs(this.#network), started);
    await world.sleep(gracePeriodMs(this.#network));
  }

  /** Runs `task` while clients use these members. `loadMs` is extra time for requests queued behind large values. */
  async #withClients(
    machines: readonly Machine[],
    loadMs: number,
    task: (clients: readonly SteadyClients[]) => Promise<void>,
  ): Promise<void> {
    const clients = machines.map((machine) => new SteadyClients(this.#context, machine));
    await Promise.all(
      clients.map((each) => each.keepLease(this.#leases, this.#nextLease++, this.#rng.chance(0.3))),
    );
    for (const [at, each] of clients.entries())
      each.keepWorking(loadMs, machines[at] === this.#cluster.leader);
    await task(clients);
    await Promise.all(clients.map((each) => each.stop()));
  }

  /** Stops a follower, writes large values, and checks that the follower catches up after its restart. */
  async #testFollowerCatchUp(): Promise<void> {
    const { world, modelHistory, plan } = this.#context;
    const { machines, leader } = this.#cluster;
    const follower = this.#rng.pick(machines.filter((machine) => machine !== leader));
    const others = machines.filter((machine) => machine !== follower);
    const hadBytes = modelHistory.loggedBytes;
    follower.kill(false);
    // Allow for two transfers of each value: one to the leader, and one from the leader to the followers.
    const links = others.map(({ name }) => linkName(name, leader?.name ?? name));
    const relayMs = Math.max(...links.map((link) => relaySetupMs(this.#network, link)));
    if (relayMs > 0) world.recordExemption('relaySetup');
    const loadMs = 2 * transferMs(this.#network, plan.largeValueBytes) + relayMs;
    // Double the allowance, because a small put may wait for one large value, and then be batched with the next.
    await this.#withClients(others, 2 * loadMs, async (clients) => {
      for (let count = 0; count < missedValues; count++) {
        const value = this.#rng.bytes(plan.largeValueBytes).toString('latin1');
        const revision = await this.#rng.pick(clients).put(`large/${count}`, value, loadMs);
        await Promise.all(clients.map((each) => each.awaitEvent(revision, loadMs)));
      }
    });
    await this.#withClients(others, 0, () => this.#catchUp(follower, hadBytes));
  }

  /** Starts a member whose log already holds `hadBytes` bytes, and checks the time and traffic of its catch-up. */
  async #catchUp(machine: Machine, hadBytes: number): Promise<void> {
    const { world, modelHistory } = this.#context;
    const [startMs, bytesBefore] = [world.clock.now(), this.#cluster.bytesTo(machine)];
    machine.start();
    const started = world.when(() => isServing(machine));
    const limitMs = this.#catchUpMs(modelHistory.loggedBytes - hadBytes);
    await world.within(`the catch-up of ${machine.name}`, limitMs, started);
    const sentBytes = this.#cluster.bytesTo(machine) - bytesBefore;
    const missingBytes = modelHistory.loggedBytes - hadBytes;
    const detail = `${machine.name} was missing ${missingBytes} bytes, and was sent ${sentBytes}`;
    world.log(detail);
    if (sentBytes > 1.2 * missingBytes + allowanceBytes(world.clock.now() - startMs))
      world.fail('a lagging member is sent little more than the data it lacks', detail);
    const hasSnapshot = machine.process?.counts.snapshots !== 0;
    world.reach(`a member catches up in time by ${hasSnapshot ? 'a snapshot' : 'entries'}`);
  }

  /**
   * The time limit for a member to catch up. It covers connecting and joining, the initial read, publishing the
   * member's address, transferring `bytes`, and one response per snapshot chunk.
   */
  #catchUpMs(bytes: number): number {
    const { snapshotChunkBytes } = this.#cluster.leader?.process?.thresholds ?? {};
    const parts = Math.ceil(bytes / (snapshotChunkBytes ?? bytes));
    const network = this.#network;
    return (
      gracePeriodMs(network) + transferMs(network, bytes) + (parts * responseLimitMs(network)) / 2
    );
  }

  /** Adds a learner, promotes it, stops it and removes it, checking that each change finishes in time. */
  async #testMembershipChanges(): Promise<void> {
    const { machines, spare } = this.#cluster;
    await this.#withClients([...machines], 0, async (clients) => {
      const change = (method: string, request: Uint8Array): Promise<unknown> => {
        const at = this.#rng.pick(clients);
        const call = at.root.call(
          uncheckedCall(`Cluster/${method}`, request, api.memberListResponse),
        );
        // Allow for three commits: the member list update, and the two steps of joint consensus.
        return at.expectSuccess(method, 2 * responseLimitMs(this.#network), call);
      };
      const peerURLs = [peerUrlOf(spare.name)];
      await change('MemberAdd', api.memberAddRequest.encode({ peerURLs, isLearner: true }));
      machines.push(spare);
      await this.#catchUp(spare, 0);
      // Wait until all members have connected to the learner, because a member rejects the promotion until then.
      await this.#context.world.sleep(responseLimitMs(this.#network));
      const request = api.memberUpdateRequest.encode({
        ID: spare.process?.frontend?.member.id ?? 0n,
      });
      await change('MemberPromote', request);
      spare.kill(false);
      await change('MemberRemove', request);
      machines.pop();
    });
    this.#context.world.reach('a member is added, promoted and removed in time');
  }

  /** Isolates the leader, and checks that a retried put on another member succeeds within the failover time limit. */
  async #testFailover(): Promise<void> {
    const { world } = this.#context;
    const { machines, leader } = this.#cluster;
    if (leader === null) return world.fail('the cluster makes progress', 'there is no leader');
    const other = this.#rng.pick(machines.filter((machine) => machine !== leader));
    const clients = new SteadyClients(this.#context, other);
    const write = async (): Promise<void> => {
      const request = put(putRequest.create({ key: other.name }));
      while ((await clients.root.write(request)).error) await world.sleep(10);
    };
    const reconnect = this.#cluster.isolate(leader);
    await world.within('a failover', failoverMs(this.#network), write());
    reconnect();
    await clients.stop();
    world.reach('a leader is replaced in time');
  }
}

/** Clusters with identity guards on virtual time, for step-by-step test scenarios. */

import assert from 'node:assert/strict';
import { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId } from '../../../src/raft/index.ts';
import type { Operation } from '../../../src/replica/index.ts';
import { createSite, Machine, type World } from '../../rigs/identity-simulator/site.ts';
import { Hosts } from '../../rigs/network/hosts.ts';

export class Scenario implements World {
  readonly clock: VirtualClock = new VirtualClock();
  readonly rng: World['rng'] = new Rng(1);
  readonly hosts: Hosts = new Hosts(this.clock, this.rng, 1);
  readonly diskMs: number = 1;
  readonly snapshotEntries: number = 1000;
  readonly log: World['log'] = () => {};
  readonly onApply: World['onApply'] = () => {};
  readonly onAdmissionStatus: World['onAdmissionStatus'] = () => {};
  readonly onHalted: World['onHalted'] = (_, reason) => assert.fail(reason);

  /** Creates three simulated hosts, without starting their nodes. */
  createThreeHosts(name = 'a'): [Machine, Machine, Machine] {
    return createSite(this, name, 3) as [Machine, Machine, Machine];
  }

  createFiveHosts(name = 'a'): [Machine, Machine, Machine, Machine, Machine] {
    return createSite(this, name, 5) as [Machine, Machine, Machine, Machine, Machine];
  }

  /** Creates three simulated hosts that have bootstrapped a cluster and written the value `first-<name>`. */
  async cluster(name = 'a'): Promise<[Machine, Machine, Machine]> {
    const machines = this.createThreeHosts(name);
    await this.start(...machines);
    assert.ok(await this.write(machines[0], `first-${name}`));
    await this.clock.advance(1000);
    return machines;
  }

  /** Starts the nodes on these hosts, and gives them time to connect. */
  async start(...machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) machine.start();
    await this.clock.advance(6000);
  }

  stop(...machines: readonly Machine[]): void {
    for (const machine of machines) machine.stop();
  }

  /** Creates a host at a new address, with a copy of the given host's data directory. */
  cloneOf(machine: Machine): Machine {
    const clone = new Machine(this, machine.node, `${machine.address}-clone`, machine.addresses);
    clone.disk = machine.copyDisk();
    return clone;
  }

  /** Returns whether the write was acknowledged. */
  async write(machine: Machine, command: string): Promise<boolean> {
    return (await this.#submit(machine, { kind: 'command', command })) !== null;
  }

  /** Reads all written values. Returns null if the linearizable read fails. */
  read(machine: Machine): Promise<string | null> {
    return this.#submit(machine, { kind: 'query', query: null });
  }

  async #submit(machine: Machine, operation: Operation<string, null>): Promise<string | null> {
    const outcome = await this.#advanceUntilSettled(
      machine.process?.replica?.submit(operation, 3000),
    );
    return outcome.kind === 'done' ? outcome.result : null;
  }

  /** Changes the membership through whichever of these hosts is the leader. */
  async changeVoters(
    machines: readonly Machine[],
    voters: readonly Machine[],
    learners: readonly Machine[] = [],
  ): Promise<void> {
    const idOf = ({ node }: Machine) => asNodeId(node);
    const leader = leaderOf(machines).process?.guard;
    const outcome = await this.#advanceUntilSettled(
      leader?.changeMembership(voters.map(idOf), learners.map(idOf)),
    );
    assert.deepEqual(outcome, { kind: 'done' });
    await this.clock.advance(50);
  }

  async #advanceUntilSettled<Value>(promise: Promise<Value> | undefined): Promise<Value> {
    assert.ok(promise !== undefined, 'the node is running');
    let isSettled = false;
    void promise.then(() => {
      isSettled = true;
    });
    while (!isSettled) await this.clock.advance(5);
    return await promise;
  }
}

export function leaderOf(machines: readonly Machine[]): Machine {
  const leader = machines.find(({ process }) => process?.core?.role.kind === 'leader');
  assert.ok(leader !== undefined, 'there is a leader');
  return leader;
}

/** The leader, and then the followers. */
export function byRole(machines: readonly Machine[]): [Machine, Machine, Machine] {
  const leader = leaderOf(machines);
  return [leader, ...machines.filter((it) => it !== leader)] as [Machine, Machine, Machine];
}

/** The kind of a node's admission status, or the reason if it has lost data. */
export function admissionStatusOf({ process }: Machine): string {
  const admissionStatus = process?.guard.admissionStatus;
  return admissionStatus?.kind === 'lost' ? admissionStatus.reason : `${admissionStatus?.kind}`;
}

export const clusterIdOf = ({ process }: Machine): string | undefined => process?.guard.cluster?.id;

export const votersAt = ({ process }: Machine): string =>
  process?.replica?.status().committedMembership.voters.toSorted().join(' ') ?? '';

export function wipe(machine: Machine): void {
  machine.stop();
  machine.disk = machine.newDisk();
}

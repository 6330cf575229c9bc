/**
 * Injects faults into the hosts of a simulated cluster.
 *
 * In a normal run, a majority keeps its data, and a disk is rolled back only to a copy that the other members can
 * recognise as stale. In an unrestricted run, any fault can hit any node, and writes may be lost.
 */

import { localPosition } from '../../../src/cluster/identity/positions.ts';
import {
  bindingOf,
  type ClusterRecord,
  isBefore,
  type Position,
} from '../../../src/cluster/identity/record.ts';
import {
  type GuardState,
  stateFile,
  writeState,
} from '../../../src/cluster/identity/state-file.ts';
import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import type { SimulatedDisk } from '../../../src/lab/model/disk/simulated-disk.ts';
import { nothingSurvives } from '../../../src/lab/model/disk/survival.ts';
import { asNodeId, majority } from '../../../src/raft/index.ts';
import { Machine, type World } from './site.ts';

export const faultKinds = [
  'crash',
  'partition',
  'wipe',
  'rollback',
  'clone',
  'stranger',
  'corruption',
] as const;
export type FaultKind = (typeof faultKinds)[number];

interface DiskCopy {
  readonly disk: SimulatedDisk;
  /** An upper bound on the last log position in this copy of the disk. */
  readonly maxPosition: Position;
  readonly generation: number;
}

/** Records that a host has lost its data, and what must happen before it counts as recovered. */
interface DataLoss {
  /** The node's original directory, if an operator will restore it. */
  readonly original: SimulatedDisk | null;
  /** The host has recovered once it is a voter with at least this generation. Each rejoin increments the generation. */
  readonly generation: number;
}

export class FaultInjector {
  readonly #world: World;
  readonly #site: readonly Machine[];
  readonly #otherCluster: readonly Machine[];
  readonly #isUnrestricted: boolean;
  readonly #copies = new Map<Machine, DiskCopy>();
  readonly #losses = new Map<Machine, DataLoss>();
  /** One function for each active fault, which ends that fault. */
  readonly #faultEnders = new Set<() => void>();
  readonly clones: Set<Machine> = new Set();
  #cloneCount = 0;

  constructor(
    world: World,
    site: readonly Machine[],
    otherCluster: readonly Machine[],
    isUnrestricted: boolean,
  ) {
    this.#world = world;
    this.#site = site;
    this.#otherCluster = otherCluster;
    this.#isUnrestricted = isUnrestricted;
  }

  inject(fault: FaultKind): void {
    this.#recordRecoveries();
    const [machine, ...others] = this.#world.rng.shuffle(this.#site) as [Machine, ...Machine[]];
    const targets = [machine, ...others.filter(() => this.#world.rng.chance(0.4))];
    switch (fault) {
      case 'crash':
        for (const each of targets) this.#stopTemporarily(each);
        return;
      case 'partition':
        return this.#partition(targets.map(({ address }) => address));
      case 'wipe':
      case 'rollback':
        return this.#loseData(this.#isUnrestricted ? targets : [machine], fault === 'wipe');
      case 'clone':
        return this.#clone(machine);
      case 'stranger':
        return this.#misroute(machine);
      case 'corruption':
        for (const each of targets) this.#corrupt(each);
        return;
    }
  }

  /** Ends all faults, and starts every machine. */
  end(): void {
    for (const end of this.#faultEnders) end();
    for (const machine of this.#site) machine.start();
  }

  #later(action: () => void, maxMs: number = this.#world.rng.chance(0.5) ? 500 : 8000): void {
    const end = (): void => {
      if (this.#faultEnders.delete(end)) action();
    };
    this.#faultEnders.add(end);
    this.#world.clock.after(this.#world.rng.integer(maxMs / 10, maxMs), end);
  }

  #stopTemporarily(machine: Machine): void {
    machine.stop();
    this.#later(() => machine.start());
  }

  #partition(addresses: readonly string[]): void {
    const { hosts, log } = this.#world;
    log(`${addresses.join(', ')}: partitioned from the other hosts`);
    hosts.partition(addresses);
    this.#later(() => {
      log('the partition ends');
      hosts.partition([]);
    });
  }

  /** Copies all data directories, for later rollbacks. */
  takeCopies(): void {
    for (const machine of this.#site) {
      const core = machine.process?.core;
      if (!core || (machine.hasLostData && !this.#isUnrestricted)) continue;
      const generation = generationOf(machine);
      this.#copies.set(machine, {
        disk: machine.copyDisk(),
        maxPosition: localPosition(core),
        generation,
      });
    }
  }

  /**
   * Wipes or rolls back the machines' disks. Half of the calls use the worst-case order: some members stop and miss
   * writes, then the others stop, and the members that lost data restart together with the lagging ones.
   */
  #loseData(machines: readonly Machine[], isWiped: boolean): void {
    const copies = machines.map((machine) => (isWiped ? null : this.#copies.get(machine)));
    const replaceDisks = (): void => {
      for (const [at, machine] of machines.entries()) {
        const copy = copies[at];
        if (copy !== undefined) this.#replaceDisk(machine, copy);
      }
    };
    if (this.#world.rng.chance(0.5)) return replaceDisks();
    const others = this.#site.filter((other) => !machines.includes(other));
    const behind = others.slice(0, Math.max(0, majority(this.#site.length) - machines.length));
    for (const other of behind) other.stop();
    this.#later(() => {
      for (const each of this.#site) each.stop();
      replaceDisks();
      for (const each of [...machines, ...behind]) each.start();
      this.#later(() => this.#site.forEach((each) => void each.start()), 5000);
    }, 1500);
  }

  /** @param copy null for an empty disk */
  #replaceDisk(machine: Machine, copy: DiskCopy | null): void {
    if (!this.#isUnrestricted && !this.#mayLoseData(machine, copy)) return;
    const isAdmitted = bindingOf(savedCluster(machine), machine.node)?.isAdmitted === true;
    const restoresOriginal = isAdmitted && !machine.hasLostData && this.#world.rng.chance(0.3);
    const generation = generationOf(machine) + (isAdmitted ? 1 : 0);
    const original = restoresOriginal ? machine.disk : null;
    this.#stopTemporarily(machine);
    this.#world.log(
      `${machine.address} gets ${copy === null ? 'an empty disk' : 'its older copy'}`,
    );
    this.#losses.set(machine, { original, generation });
    machine.disk = copy?.disk.copy() ?? machine.newDisk();
    machine.hasLostData = true;
    machine.mayRejoin = !restoresOriginal;
    if (original !== null) this.#later(() => this.#restoreOriginal(machine, original));
  }

  #restoreOriginal(machine: Machine, original: SimulatedDisk): void {
    if (this.#losses.get(machine)?.original !== original) return;
    machine.stop();
    this.#world.log(`${machine.address} gets its original data directory back`);
    this.#losses.delete(machine);
    machine.disk = original;
    machine.hasLostData = false;
    machine.start();
  }

  #mayLoseData(machine: Machine, copy: DiskCopy | null): boolean {
    // Do not destroy data while any node reports corruption, because that node may be about to receive approval to
    // discard its own files.
    const isAnyCorrupt = this.#site.some(({ process, node }) => process?.guard.corruptionOf(node));
    if (machine.hasLostData || isAnyCorrupt) return false;
    const isBootstrapped = this.#site.some((it) => it.process?.guard.cluster ?? savedCluster(it));
    if (!isBootstrapped) return copy === null;
    const records = this.#site
      .filter((other) => other !== machine && !other.hasLostData)
      .flatMap((other) => savedCluster(other) ?? []);
    const isOutdated = (record: ClusterRecord): boolean => {
      const { mark, generation } = bindingOf(record, machine.node) ?? {};
      return (
        copy === null ||
        (!!mark && generation === copy.generation && isBefore(copy.maxPosition, mark))
      );
    };
    const isSameCluster = records.every(({ id }) => id === records[0]?.id);
    return (
      records.length >= majority(this.#site.length) && isSameCluster && records.every(isOutdated)
    );
  }

  /**
   * Makes a node detect corruption and request a repair. The injector does not limit how many nodes are corrupted,
   * because the repair approval protocol must itself ensure that a majority keeps its data.
   */
  #corrupt(machine: Machine): void {
    const { log } = this.#world;
    const { process } = machine;
    // A repair is unsafe while there is a clone and some member has lost its data. The clone could approve the repair
    // on behalf of that member, and then disappear.
    const isUnsafe = this.clones.size > 0 && this.#site.some((it) => it.hasLostData);
    if (!process?.replica || machine.hasLostData || (isUnsafe && !this.#isUnrestricted)) return;
    log(`${machine.address} detects corruption`);
    process.guard.reportFileHealth('a file is damaged', false);
    process.guard.requestRepair(async (approval) => {
      const disk = machine.newDisk();
      await writeState(mountDisk(disk), {
        cluster: approval.cluster,
        pledge: null,
        isRejoining: true,
      });
      if (machine.process !== process) return;
      const generation = generationOf(machine) + 1;
      this.#stopTemporarily(machine);
      log(`${machine.address} quarantines its files`);
      this.#losses.set(machine, { original: null, generation });
      machine.disk = disk;
      machine.hasLostData = true;
      machine.mayRejoin = true;
    });
  }

  #recordRecoveries(): void {
    for (const [machine, { original, generation }] of this.#losses) {
      const binding = bindingOf(savedCluster(machine), machine.node);
      const status = machine.process?.replica?.status();
      if (original !== null || !binding?.isAdmitted || binding.generation < generation || !status)
        continue;
      const { voters, outgoing } = status.committedMembership;
      const hasRejoined = voters.includes(asNodeId(machine.node)) && outgoing.length === 0;
      if (!hasRejoined || status.commitIndex <= binding.since.index) continue;
      if (machine.process?.guard.admissionStatus.kind !== 'admitted') continue;
      this.#losses.delete(machine);
      machine.hasLostData = false;
    }
  }

  /**
   * Starts a second node from a copy of a member's disk, at another address. In an unrestricted run,
   * traffic for the member may be redirected to this clone.
   */
  #clone(machine: Machine): void {
    const { hosts, log } = this.#world;
    if (machine.hasLostData || savedCluster(machine) === null) return;
    const address = `${machine.address}-clone${++this.#cloneCount}`;
    const clone = new Machine(this.#world, machine.node, address, machine.addresses);
    const isRedirected = this.#isUnrestricted && this.#world.rng.chance(0.5);
    clone.disk = machine.copyDisk();
    clone.hasLostData = true;
    clone.start();
    this.clones.add(clone);
    if (isRedirected) {
      log(`${machine.address} is redirected to ${address}`);
      hosts.redirect(machine.address, address);
    }
    this.#later(() => {
      clone.stop();
      this.clones.delete(clone);
      if (isRedirected) hosts.redirect(machine.address, null);
    });
  }

  /** Redirects a member's address to the node with the same name in a second, unrelated cluster, or vice versa. */
  #misroute(machine: Machine): void {
    const { hosts, log } = this.#world;
    const foreignMachine = this.#otherCluster.find(({ node }) => node === machine.node) as Machine;
    const [from, to] = this.#world.rng.chance(0.5)
      ? [machine, foreignMachine]
      : [foreignMachine, machine];
    log(`${from.address} is redirected to ${to.address}`);
    hosts.redirect(from.address, to.address);
    this.#later(() => {
      log(`${from.address} is no longer redirected`);
      hosts.redirect(from.address, null);
    });
  }
}

/** Returns the cluster identity record that the host has synced to disk, and that therefore survives any crash. */
export function savedCluster({ disk }: Machine): ClusterRecord | null {
  const copy = disk.copy();
  copy.crash(nothingSurvives);
  const file = copy.files.get(stateFile);
  if (file === undefined) return null;
  const text = Buffer.from(file.read(0, file.length)).toString();
  return (JSON.parse(text) as { readonly state: GuardState }).state.cluster;
}

const generationOf = (machine: Machine): number =>
  bindingOf(machine.process?.guard.cluster ?? savedCluster(machine), machine.node)?.generation ?? 0;

/** The machines of one simulated cluster: each has a name, an address, a disk, and perhaps a process. */

import type { Standing } from '../../../src/cluster/identity/index.ts';
import { SimulatedDisk } from '../../../src/lab/model/disk/simulated-disk.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import type { Hosts } from '../network/hosts.ts';
import { Process } from './process.ts';

export interface World {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly hosts: Hosts;
  readonly diskMs: number;
  readonly snapshotEntries: number;
  /** Adds a line to the trace of the run. */
  readonly log: (line: string) => void;
  readonly onApply: (machine: Machine, write: string, earlier: readonly string[]) => void;
  readonly onAdmissionStatus: (machine: Machine, admissionStatus: Standing) => void;
  readonly onHalted: (machine: Machine, reason: string) => void;
}

export class Machine {
  readonly node: string;
  readonly address: string;
  /** The addresses of the cluster's members, by node name. */
  addresses: ReadonlyMap<string, string>;
  readonly #world: World;
  /** The names of the cluster's initial members. */
  initialMembers: readonly string[];
  disk: SimulatedDisk;
  process: Process | null = null;
  /** Whether this host's data directory may have lost votes or entries that the node had acknowledged. */
  hasLostData = false;
  mayRejoin = false;

  constructor(world: World, node: string, address: string, addresses: ReadonlyMap<string, string>) {
    this.#world = world;
    this.node = node;
    this.address = address;
    this.addresses = addresses;
    this.initialMembers = [...addresses.keys()];
    this.disk = this.newDisk();
  }

  newDisk(): SimulatedDisk {
    const { clock, rng, diskMs } = this.#world;
    const faults = { diskMs, diskFailure: 0, syncFailure: 0, lostWrites: 0.5, looseSectors: 0 };
    return new SimulatedDisk({ clock, rng, faults });
  }

  /** Returns a crash-consistent copy of the disk, like a volume snapshot. */
  copyDisk(): SimulatedDisk {
    const copy = this.disk.copy();
    copy.crash();
    return copy;
  }

  start(): void {
    if (this.process !== null) return;
    const world = this.#world;
    const { node, initialMembers, address, addresses, disk, mayRejoin } = this;
    world.log(`${address} starts${mayRejoin ? ', and may rejoin' : ''}`);
    const process: Process = new Process({
      ...world,
      node,
      initialMembers,
      disk,
      mayRejoin,
      network: world.hosts.networkAt(address, addresses),
      onApply: (write, earlier) => this.process === process && world.onApply(this, write, earlier),
      onAdmissionStatus: (admissionStatus) =>
        this.process === process && world.onAdmissionStatus(this, admissionStatus),
      onHalted: (reason) => this.process === process && world.onHalted(this, reason),
    });
    this.process = process;
  }

  /** Kills the process, or cuts the power. */
  stop(): void {
    const { process } = this;
    if (process === null) return;
    const { rng, hosts, log } = this.#world;
    const isPowerCut = rng.chance(0.3);
    log(`${this.address} ${isPowerCut ? 'loses power' : 'is killed'}`);
    this.process = null;
    process.clock.end();
    process.replica?.stop();
    hosts.removeHost(this.address, isPowerCut);
    if (isPowerCut) this.disk.crash();
    else this.disk.kill();
  }
}

/** Creates the hosts of one cluster. Every cluster names its nodes n1, n2 and so on; only the addresses differ. */
export function createSite(world: World, site: string, count: number): Machine[] {
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
  const addresses = new Map(names.map((node) => [node, `${site}/${node}`]));
  return [...addresses].map(([node, address]) => new Machine(world, node, address, addresses));
}

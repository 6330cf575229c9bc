/** The hosts of a simulated store cluster, and the faults that can be injected into them. */

import { Rng } from '../../../src/lab/model/rng.ts';
import { Hosts } from '../network/hosts.ts';
import { perfectLink } from '../network/wire.ts';
import { ActiveFaults } from './active-faults.ts';
import { ElectionChecker } from './elections.ts';
import { Machine } from './machine.ts';
import type { ModelHistory } from './model-history.ts';
import { gracePeriodMs, linkName } from './network.ts';
import { hasSlowNetwork, memberNameAt, minSupportedDiskFiles, type Plan } from './plan.ts';
import { RetransmissionCheck } from './retransmissions.ts';
import type { World } from './world.ts';

const initialClusterFlag = (machines: readonly Machine[]): string =>
  `--initial-cluster=${machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`;

const nameAt = (address: string): string => address.replace(/^tcp:\/\/|(\.new)*:\d+$/g, '');

export class Cluster {
  /** The machines that should be running. */
  readonly machines: Machine[];
  /** An extra host, which is started only after a client has added it to the cluster. */
  readonly spare: Machine;
  readonly activeFaults: ActiveFaults;
  readonly elections: ElectionChecker;
  readonly #world: World;
  readonly #plan: Plan;
  readonly #hosts: Hosts;
  /** The functions that end the active faults. */
  readonly #faultEnders = new Set<() => void>();
  readonly #sentBytes = new Map<string, number>();
  #hasWiped = false;

  constructor(world: World, plan: Plan, modelHistory: ModelHistory) {
    const rng = new Rng(plan.seed);
    this.#world = world;
    this.#plan = plan;
    this.activeFaults = new ActiveFaults(world.clock, gracePeriodMs(plan.network));
    this.elections = new ElectionChecker(world, this.activeFaults);
    // Check for retransmissions only in slow-network runs. In other runs, tiny limits make members drop large messages.
    const retransmissions = hasSlowNetwork(plan) ? new RetransmissionCheck(world) : null;
    this.#hosts = new Hosts(world.clock, rng, plan.latencyMs, {
      linkOf: (from, to) =>
        plan.network.links.get(linkName(nameAt(from), nameAt(to))) ?? perfectLink,
      onSent: (sent) => {
        const { address } = sent.connection;
        this.#sentBytes.set(address, this.bytesTo({ address }) + sent.message.length);
        const receiver = this.#machineAt(address);
        const ignoredMs = receiver && Math.max(receiver.lastDropMs, receiver.lastTrimMs);
        retransmissions?.inspect(sent, ignoredMs ?? Number.NEGATIVE_INFINITY);
      },
      onPacketLost: (from, to, delayMs) => {
        world.reach('a packet is lost');
        this.elections.recordLostPacket(this.#machineAt(from), this.#machineAt(to), delayMs);
      },
    });
    this.machines = plan.thresholds.map((thresholds, at) => {
      const machine: Machine = new Machine({
        name: memberNameAt(at),
        activeFaults: this.activeFaults,
        world,
        thresholds,
        hosts: this.#hosts,
        seed: rng.seed(),
        diskMs: plan.diskMs,
        flags: plan.flags,
        onAdmitted: (cluster) => modelHistory.recordClusterId(cluster),
        onEffects: (effects) => {
          modelHistory.applyEffects(effects);
          for (const effect of effects)
            if (effect.kind === 'roleChange')
              this.elections.recordRoleChange(machine, effect, this.machines);
        },
      });
      machine.volume.capacityBytes = plan.capacities?.[at] ?? machine.volume.capacityBytes;
      machine.volume.isTiny =
        machine.volume.capacityBytes < minSupportedDiskFiles * machine.thresholds.leastFileBytes;
      machine.isKeptDown = plan.hasLateMember && at === plan.initialMembers - 1;
      return machine;
    });
    const all = initialClusterFlag(this.machines);
    this.spare = this.machines.pop() as Machine;
    this.spare.isVoter = false;
    this.spare.extraFlags = [all, '--initial-cluster-state=existing'];
    for (const machine of this.machines) {
      machine.extraFlags = [initialClusterFlag(this.machines)];
      this.#later(rng.below(plan.spreadMs), () => machine.start());
    }
  }

  /** The current leader, or null during an election. */
  get leader(): Machine | null {
    return this.elections.leader;
  }

  /** The size of all messages that were sent to a machine. */
  bytesTo({ address }: Pick<Machine, 'address'>): number {
    return this.#sentBytes.get(address) ?? 0;
  }

  /** Whether a majority would stay intact if this member lost its data. Always true in runs without corruption. */
  mayLoseData(machine: Machine): boolean {
    const { victims, initialMembers } = this.#plan;
    const others = [...new Set([...this.machines, this.spare])].filter(
      (other) => other !== machine,
    );
    const unhealthyVoters = others.filter(({ isVoter, health }) => isVoter && !health.isHealthy);
    return victims === 'none' || 2 * (unhealthyVoters.length + 1) < initialMembers;
  }

  /** Whether the cluster would still have a quorum of running voters without the members in `excluded`. */
  isMinority(excluded: readonly Machine[]): boolean {
    const voters = [...new Set([...this.machines, this.spare])].filter(({ isVoter }) => isVoter);
    const others = this.machines.filter(
      (it) => it.isVoter && !it.isKeptDown && !excluded.includes(it),
    );
    return 2 * others.length > voters.length;
  }

  #machineAt(address: string): Machine | undefined {
    return this.machines.find(({ name }) => name === nameAt(address));
  }

  #later(ms: number, action: () => void): void {
    const end = (): void => {
      if (this.#faultEnders.delete(end)) action();
    };
    this.#faultEnders.add(end);
    this.#world.clock.after(ms, end);
  }

  /** Runs `action` after a random delay. Most delays are short, so that a run has time for other faults. */
  #afterRandomDelay(rng: Rng, action: () => void): void {
    this.#later(rng.between(10, 3000), action);
  }

  kill(rng: Rng): void {
    const isPowerCut = rng.chance(0.4);
    for (const machine of rng.chance(0.15) ? this.machines : [rng.pick(this.machines)]) {
      if (machine.process === null) continue;
      machine.kill(isPowerCut);
      this.#afterRandomDelay(rng, () => machine.start());
    }
  }

  /** Kills a running member, and restarts it after a random delay. */
  killAndRestart(machine: Machine, rng: Rng): void {
    if (machine.process === null) return;
    machine.kill(rng.chance(0.4));
    this.#afterRandomDelay(rng, () => machine.start());
  }

  stop(rng: Rng): void {
    rng.pick(this.machines).stop();
  }

  /** Changes a stopped member's peer URL, and updates the flags with which each member will next start. */
  move(machine: Machine, peerUrl: string): void {
    this.#world.log(`${machine.name} moves to ${peerUrl}`);
    for (const each of [...this.machines, this.spare])
      each.extraFlags = each.extraFlags.map((flag) => flag.replace(machine.peerUrl, peerUrl));
    machine.peerUrl = peerUrl;
  }

  pause(rng: Rng): void {
    const { name, process } = rng.pick(this.machines);
    this.#world.log(`${name} pauses`);
    process?.clock.pause();
    const endFault = this.activeFaults.begin(name);
    this.#afterRandomDelay(rng, () => {
      process?.clock.resume();
      endFault();
    });
  }

  partition(rng: Rng): void {
    this.#afterRandomDelay(rng, this.isolate(rng.pick(this.machines)));
  }

  /** Isolates a member from all others. Returns a function that heals the partition. */
  isolate({ name, address }: Machine): () => void {
    const endFault = this.activeFaults.begin(name);
    this.#world.log(`${name} is cut off`);
    this.#hosts.partition([address]);
    return () => {
      this.#world.log('the partition ends');
      this.#hosts.partition([]);
      endFault();
    };
  }

  /** Isolates each member from all others. Returns a function that heals the partition. */
  isolateAll(): () => void {
    this.#hosts.partitionAll();
    return () => this.#hosts.partition([]);
  }

  breakDisk(rng: Rng): void {
    const machine = rng.pick(this.machines);
    const fault = rng.pick(['full', 'diskFailure', 'syncFailure', 'readFailure'] as const);
    if (fault === 'full')
      return this.#afterRandomDelay(rng, this.fillDisk(machine, rng.chance(0.3), rng.chance(0.3)));
    const { name, volume } = machine;
    const part = fault === 'readFailure' ? 'files' : rng.chance(0.7) ? 'tables' : 'log';
    const code = part !== 'files' && rng.chance(0.5) ? 'ENOSPC' : 'EIO';
    this.#world.log(`disk fault on ${name} (${part}): ${fault} with ${code}`);
    if (part === 'files') volume.failReads(rng.pick([0.02, 0.2, 1]));
    else volume[part].faults = { ...volume[part].faults, [fault]: 0.2, code };
    const endFault = this.activeFaults.begin(name);
    this.#afterRandomDelay(rng, () => {
      volume.failReads(0);
      volume.resetFaults();
      endFault();
    });
  }

  /** Fills a member's disk, and returns a function that frees the space again. See `Volume.fill`. */
  fillDisk({ name, volume }: Machine, isGreedy: boolean, isHidden = false): () => void {
    const endFault = this.activeFaults.begin(name);
    const what = isHidden ? 'quota' : 'disk';
    this.#world.log(
      `another program fills the ${what} of ${name}${isGreedy ? ', and keeps it full' : ''}`,
    );
    this.#world.reach('another program fills a disk');
    volume.fill(isGreedy, isHidden);
    return () => {
      this.#world.log(`the other program frees its space on the disk of ${name}`);
      volume.release();
      endFault();
    };
  }

  /**
   * Deletes a random initial member's data directory. Happens at most once per run, and needs three initial members.
   */
  wipe(rng: Rng): void {
    const initialMembers = this.machines.filter((machine) => machine !== this.spare);
    const isHealthy = this.machines.every(
      ({ process }) => process?.isReady && process.frontend?.member.isParticipating,
    );
    const machine = rng.pick(initialMembers);
    if (this.#hasWiped || initialMembers.length < 3 || !isHealthy || !this.mayLoseData(machine))
      return;
    this.#hasWiped = true;
    machine.loseDirectory();
    this.#afterRandomDelay(rng, () => machine.start());
  }

  startSpare(): void {
    this.machines.push(this.spare);
    this.spare.start();
  }

  /** Makes a member measure its database size again, as it must after loading a snapshot from an older release. */
  forgetSize(rng: Rng): void {
    const { name, process } = rng.pick(this.machines);
    const machine = process?.frontend?.machine;
    if (!process || !machine?.keyspace.sizes.isMeasured) return;
    this.#world.log(`${name} discards its measured database size`);
    machine.keyspace.sizes.restore(machine.keyspace.bytes, undefined);
    process.frontend?.services.garbage.start();
  }

  /** Ends all faults. */
  endAllFaults(): void {
    for (const machine of [...this.machines, this.spare]) machine.isBusy = false;
    for (const end of this.#faultEnders) end();
    for (const machine of this.machines) machine.start();
  }
}

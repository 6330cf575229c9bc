/** The machines of a run, and what goes wrong with them. */

import { Hosts } from '../simulation/hosts.ts';
import { Dice } from './dice.ts';
import type { Ledger } from './ledger.ts';
import { Machine, peerUrlOf } from './machine.ts';
import type { Plan } from './plan.ts';
import type { World } from './world.ts';

const clusterOf = (machines: readonly { readonly name: string }[]): string =>
  `--initial-cluster=${machines.map(({ name }) => `${name}=${peerUrlOf(name)}`)}`;

export class Cluster {
  /** Those that are meant to run. */
  readonly machines: Machine[];
  /** It runs only when a client has added it. */
  readonly spare: Machine;
  readonly #world: World;
  readonly #hosts: Hosts;
  /** What ends each fault that lasts. */
  readonly #endings = new Set<() => void>();
  #hasWiped = false;

  constructor(world: World, plan: Plan, ledger: Ledger) {
    const dice = new Dice(plan.seed);
    this.#world = world;
    this.#hosts = new Hosts(world.clock, dice.random, plan.latencyMs);
    this.machines = plan.thresholds.map(
      (thresholds, at) =>
        new Machine({
          name: `n${at + 1}`,
          world,
          thresholds,
          hosts: this.#hosts,
          seed: dice.seed(),
          diskMs: plan.diskMs,
          flags: plan.flags,
          onEffects: (effects) => ledger.follow(effects),
        }),
    );
    const all = clusterOf(this.machines);
    this.spare = this.machines.pop() as Machine;
    this.spare.ownFlags = [all, '--initial-cluster-state=existing'];
    for (const machine of this.machines) {
      machine.ownFlags = [clusterOf(this.machines)];
      this.#later(dice.below(plan.spreadMs), () => machine.start());
    }
  }

  #later(ms: number, action: () => void): void {
    const end = (): void => {
      if (this.#endings.delete(end)) action();
    };
    this.#endings.add(end);
    this.#world.clock.after(ms, end);
  }

  /** Mostly short, so that a run has time for much else. */
  #afterAWhile(dice: Dice, action: () => void): void {
    this.#later(dice.between(10, 3000), action);
  }

  kill(dice: Dice): void {
    const isPowerCut = dice.chance(0.4);
    for (const machine of dice.chance(0.15) ? this.machines : [dice.one(this.machines)]) {
      if (machine.life === null) continue;
      machine.kill(isPowerCut);
      this.#afterAWhile(dice, () => machine.start());
    }
  }

  /** As by SIGTERM. The machine starts it again. */
  stop(dice: Dice): void {
    const { name, life } = dice.one(this.machines);
    if (!life?.isReady) return;
    this.#world.tell(`${name} is told to stop`);
    life.isStopping = true;
    life.clock.perform(() => void life.running?.stop());
  }

  pause(dice: Dice): void {
    const { name, life } = dice.one(this.machines);
    this.#world.tell(`${name} pauses`);
    life?.clock.pause();
    this.#afterAWhile(dice, () => life?.clock.resume());
  }

  partition(dice: Dice): void {
    const { name, address } = dice.one(this.machines);
    this.#world.tell(`${name} is cut off`);
    this.#hosts.partition([address]);
    this.#afterAWhile(dice, () => {
      this.#world.tell('the partition ends');
      this.#hosts.partition([]);
    });
  }

  breakDisk(dice: Dice): void {
    const machine = dice.one(this.machines);
    const fault = dice.one(['full', 'diskFailure', 'syncFailure', 'readFailure'] as const);
    const part = fault === 'readFailure' || dice.chance(0.7) ? 'tables' : 'log';
    const disk = machine.directory[part];
    this.#world.tell(`the disk with the ${part} of ${machine.name} has a fault: ${fault}`);
    if (fault === 'full') disk.makeRoom(20_000);
    else if (fault === 'readFailure') machine.directory.reads.chance = dice.one([0.02, 0.2]);
    else disk.faults = { ...disk.faults, [fault]: 0.2 };
    this.#afterAWhile(dice, () => machine.repairDisks());
  }

  /** One founder of three loses its directory, once. */
  wipe(dice: Dice): void {
    const founders = this.machines.filter((machine) => machine !== this.spare);
    const isWhole = this.machines.every(
      ({ life }) => life?.isReady && life.offer?.member.takesPart,
    );
    if (this.#hasWiped || founders.length < 3 || !isWhole) return;
    this.#hasWiped = true;
    const machine = dice.one(founders);
    machine.wipe();
    this.#world.tell(`${machine.name} gets an empty directory`);
    machine.ownFlags = [...machine.ownFlags, '--rejoin'];
    this.#afterAWhile(dice, () => machine.start());
  }

  startSpare(): void {
    this.machines.push(this.spare);
    this.spare.start();
  }

  /** The member goes on as after a snapshot of a release that stores no size. */
  forgetSize(dice: Dice): void {
    const { name, life } = dice.one(this.machines);
    const machine = life?.offer?.member.machine;
    if (!life || !machine?.keyspace.sizes.isMeasured) return;
    this.#world.tell(`${name} forgets its size`);
    machine.keyspace.sizes.restore(machine.keyspace.bytes, undefined);
    machine.onGarbage();
  }

  /** Ends all faults. */
  heal(): void {
    for (const machine of [...this.machines, this.spare]) machine.isBusy = false;
    for (const end of this.#endings) end();
    for (const machine of this.machines) machine.start();
  }
}

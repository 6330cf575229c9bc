/** The `corrupt` fault: chooses the members whose files are corrupted, and checks each automatic repair. */

import type { Scene } from './client.ts';
import type { Cluster } from './cluster.ts';
import { Dice } from './dice.ts';
import { harm } from './harm.ts';
import type { Machine } from './machine.ts';

/** How often to check for members that have healed, in milliseconds. */
const lookMs = 20;

export class Corruption {
  readonly #scene: Scene;
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  /** For each corrupted member, the function that ends its entry in `ActiveFaults`. */
  readonly #endings = new Map<Machine, () => void>();
  #last: Machine | null = null;

  constructor(scene: Scene, cluster: Cluster) {
    const { world, plan } = scene;
    this.#scene = scene;
    this.#cluster = cluster;
    this.#dice = new Dice(plan.seed + 3);
    if (plan.victims === 'none') return;
    for (const machine of [...cluster.machines, cluster.spare])
      machine.onSetAside = () => this.#followHealing(machine);
    world.clock.every(lookMs, () => this.#look());
  }

  /** Whether a step skips the wait for earlier repairs, and so may hit a member that is corrupted or being repaired. */
  isImpatient(dice: Dice): boolean {
    return this.#scene.plan.victims === 'any' && dice.chance(0.3);
  }

  /** Whether to inject the next corruption now, because waiting would not make more members eligible. */
  get isDue(): boolean {
    const { victims } = this.#scene.plan;
    const { machines } = this.#cluster;
    if (victims === 'majority')
      return this.#last !== null || machines.every(({ health }) => health.isWhole);
    const whole = machines.filter(({ health }) => health.isWhole);
    if (machines.some(({ health }) => health.hasHealedTooOften && health.reportedMs)) return true;
    if (victims === 'same') return whole.length === machines.length;
    return whole.some((machine) => this.#cluster.mayLose(machine));
  }

  strike(dice: Dice): void {
    const { world, plan } = this.#scene;
    const isMajority = plan.victims === 'majority';
    for (const machine of isMajority ? this.#majority(dice) : this.#victim(dice)) {
      const { health, life, volume } = machine;
      const isStopped = life === null || dice.chance(0.3);
      if (isStopped) this.#cluster.interrupt(machine, dice);
      // A member needs an operator if it loses several JSON files, or one before it has joined. A single member without
      // cluster.json looks like a member of release 0.2.0, and gets a new identity.
      const sparesJson = !health.isWhole || this.#cluster.machines.length === 1;
      if (sparesJson) world.excuse('sparedJson');
      const done = harm(volume, dice, sparesJson);
      if (done === null) continue;
      if (machine === this.#cluster.leader && !isStopped) world.reach('a leader is damaged');
      if (!health.isWhole && !health.isHarmed) world.reach('a member is damaged while it joins');
      health.noteHarm(done);
      this.#last = machine;
    }
    this.#look();
  }

  #majority(dice: Dice): Machine[] {
    const { machines } = this.#cluster;
    const first = dice.below(machines.length);
    // A member that has never had data would bootstrap a new cluster with the other corrupted members.
    if (this.#last === null && !machines.every(({ health }) => health.isWhole)) return [];
    return [...machines, ...machines].slice(first, first + Math.floor(machines.length / 2) + 1);
  }

  #victim(dice: Dice): Machine[] {
    const allowed = this.#cluster.machines.filter((machine) => this.#cluster.mayLose(machine));
    const wanted = this.#wanted(dice);
    if (wanted && allowed.includes(wanted)) return [wanted];
    return allowed.length === 0 ? [] : [dice.one(allowed)];
  }

  #wanted(dice: Dice): Machine | null | undefined {
    const { machines, leader } = this.#cluster;
    const { victims } = this.#scene.plan;
    const last = this.#last;
    if (last === null || victims === 'any') return dice.chance(0.3) ? leader : null;
    return victims === 'same' ? last : machines[(machines.indexOf(last) + 1) % machines.length];
  }

  #look(): void {
    for (const machine of this.#cluster.machines) {
      const { name, health } = machine;
      if (!health.isWhole && machine.isInItsRole && !health.isHarmed) health.noteWhole();
      if (health.isWhole) {
        this.#endings.get(machine)?.();
        this.#endings.delete(machine);
      } else if (!this.#endings.has(machine))
        this.#endings.set(machine, this.#cluster.troubles.begin(name));
    }
  }

  #followHealing(machine: Machine): void {
    const { world } = this.#scene;
    const dice = this.#dice;
    this.#judgeHealing(machine);
    if (!machine.isBusy || !dice.chance(0.3)) return;
    world.clock.after(dice.between(0, 300), () => {
      if (!machine.isBusy) return;
      if (machine.health.isHarmed) world.reach('a crash interrupts a healing');
      this.#cluster.interrupt(machine, dice);
    });
  }

  /**
   * Checks that an intact majority approved the repair. The other members verify their files after the corruption is
   * reported, so each must have detected any earlier corruption of its own live data.
   */
  #judgeHealing(machine: Machine): void {
    const { world } = this.#scene;
    const { machines, spare } = this.#cluster;
    const sinceMs = machine.health.reportedMs ?? world.clock.now();
    const voters = [...new Set([...machines, spare])].filter(({ isVoter }) => isVoter);
    const others = voters.filter((voter) => voter !== machine);
    const harms = others.flatMap(({ health }) => health.certainHarm(sinceMs)?.text ?? []);
    if (2 * (others.length - harms.length) > voters.length) return;
    const detail = `${machine.name} is one of ${voters.length} voters. ${harms.join('. ')}`;
    world.break('a repair needs the approval of an intact majority', detail);
  }
}

/** The fault `corrupt`: decides whose files are damaged, and checks each healing. */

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
  /** For each damaged member, the function that ends its entry in `Troubles`. */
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

  /** Whether a step does not wait for an earlier healing. It then hits a member that is damaged already, or heals. */
  isImpatient(dice: Dice): boolean {
    return this.#scene.plan.victims === 'any' && dice.chance(0.3);
  }

  /** Whether waiting would not make more victims possible. */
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
      // A member that has lost several JSON files, or one before it has joined, needs an operator. A sole member
      // without cluster.json looks like one of 0.2.0, and gets a new identity.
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
    // A member that has never had data would found a cluster with the other victims.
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
   * The other members check their files after the report, so each must have found any older damage to bytes that it
   * needs.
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
    world.break('only an intact majority consents to a healing', detail);
  }
}

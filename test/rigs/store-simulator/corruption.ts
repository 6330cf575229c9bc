/** The `corrupt` fault: chooses the members whose files are corrupted, and checks each automatic repair. */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import { corruptFile } from './corrupt-file.ts';
import type { Machine } from './machine.ts';

/** How often to check for members that have been repaired, in milliseconds. */
const pollIntervalMs = 20;

export class CorruptionInjector {
  readonly #context: RunContext;
  readonly #cluster: Cluster;
  readonly #rng: Rng;
  /** For each corrupted member, the function that marks its fault as ended in `ActiveFaults`. */
  readonly #faultEnders = new Map<Machine, () => void>();
  #last: Machine | null = null;

  constructor(context: RunContext, cluster: Cluster) {
    const { world, plan } = context;
    this.#context = context;
    this.#cluster = cluster;
    this.#rng = new Rng(plan.seed + 3);
    if (plan.victims === 'none') return;
    for (const machine of [...cluster.machines, cluster.spare])
      machine.onQuarantine = () => this.#onRepair(machine);
    world.clock.every(pollIntervalMs, () => this.#poll());
  }

  /** Decides whether to inject the next corruption without waiting for earlier repairs to finish. */
  skipsWait(rng: Rng): boolean {
    return this.#context.plan.victims === 'any' && rng.chance(0.3);
  }

  /** Whether to inject the next corruption now. False while it is worth waiting for a target to finish its repair. */
  get isDue(): boolean {
    const { victims } = this.#context.plan;
    const { machines } = this.#cluster;
    if (victims === 'majority')
      return this.#last !== null || machines.every(({ health }) => health.isHealthy);
    const healthy = machines.filter(({ health }) => health.isHealthy);
    if (machines.some(({ health }) => health.hasReachedRepairLimit && health.reportedMs))
      return true;
    if (victims === 'same') return healthy.length === machines.length;
    return healthy.some((machine) => this.#cluster.mayLoseData(machine));
  }

  inject(rng: Rng): void {
    const { world, plan } = this.#context;
    const isMajority = plan.victims === 'majority';
    for (const machine of isMajority ? this.#pickMajority(rng) : this.#pickVictim(rng)) {
      const { health, process, volume } = machine;
      const isStopped = process === null || rng.chance(0.3);
      if (isStopped) this.#cluster.killAndRestart(machine, rng);
      // Skip the JSON identity files where automatic repair is impossible. A member needs manual recovery if it loses
      // several of these files, or loses one before it has joined the cluster. A single-member cluster without
      // cluster.json is mistaken for a directory of release 0.2.0, and gets a new identity.
      const skipsJsonFiles = !health.isHealthy || this.#cluster.machines.length === 1;
      if (skipsJsonFiles) world.recordExemption('intactIdentityFiles');
      const corruption = corruptFile(volume, rng, skipsJsonFiles);
      if (corruption === null) continue;
      if (machine === this.#cluster.leader && !isStopped) world.reach('a leader is corrupted');
      if (!health.isHealthy && !health.isCorrupted)
        world.reach('a member is corrupted while it joins');
      health.recordCorruption(corruption);
      this.#last = machine;
    }
    this.#poll();
  }

  #pickMajority(rng: Rng): Machine[] {
    const { machines } = this.#cluster;
    const first = rng.below(machines.length);
    // Wait until all members have joined. Otherwise an empty member could bootstrap a new cluster with the corrupted
    // ones.
    if (this.#last === null && !machines.every(({ health }) => health.isHealthy)) return [];
    return [...machines, ...machines].slice(first, first + Math.floor(machines.length / 2) + 1);
  }

  #pickVictim(rng: Rng): Machine[] {
    const allowed = this.#cluster.machines.filter((machine) => this.#cluster.mayLoseData(machine));
    const preferred = this.#preferredVictim(rng);
    if (preferred && allowed.includes(preferred)) return [preferred];
    return allowed.length === 0 ? [] : [rng.pick(allowed)];
  }

  #preferredVictim(rng: Rng): Machine | null | undefined {
    const { machines, leader } = this.#cluster;
    const { victims } = this.#context.plan;
    const last = this.#last;
    if (last === null || victims === 'any') return rng.chance(0.3) ? leader : null;
    return victims === 'same' ? last : machines[(machines.indexOf(last) + 1) % machines.length];
  }

  #poll(): void {
    for (const machine of this.#cluster.machines) {
      const { name, health } = machine;
      if (!health.isHealthy && machine.isFullyOperational && !health.isCorrupted)
        health.markHealthy();
      if (health.isHealthy) {
        this.#faultEnders.get(machine)?.();
        this.#faultEnders.delete(machine);
      } else if (!this.#faultEnders.has(machine))
        this.#faultEnders.set(machine, this.#cluster.activeFaults.begin(name));
    }
  }

  #onRepair(machine: Machine): void {
    const { world } = this.#context;
    const rng = this.#rng;
    this.#checkRepair(machine);
    if (!machine.isBusy || !rng.chance(0.3)) return;
    world.clock.after(rng.between(0, 300), () => {
      if (!machine.isBusy) return;
      if (machine.health.isCorrupted) world.reach('a crash interrupts a repair');
      this.#cluster.killAndRestart(machine, rng);
    });
  }

  /**
   * Checks that an intact majority approved the repair of `machine`. The other members verify their own files after
   * `machine` reports corruption. So a member whose live data was corrupted before that report must have noticed, and
   * does not count as intact.
   */
  #checkRepair(machine: Machine): void {
    const { world } = this.#context;
    const { machines, spare } = this.#cluster;
    const sinceMs = machine.health.reportedMs ?? world.clock.now();
    const voters = [...new Set([...machines, spare])].filter(({ isVoter }) => isVoter);
    const others = voters.filter((voter) => voter !== machine);
    const corruptions = others.flatMap(
      ({ health }) => health.certainCorruption(sinceMs)?.text ?? [],
    );
    if (2 * (others.length - corruptions.length) > voters.length) return;
    const detail = `${machine.name} is one of ${voters.length} voters. ${corruptions.join('. ')}`;
    world.fail('a repair needs the approval of an intact majority', detail);
  }
}

/**
 * What a running node does about damage. It scrubs its files. When one is damaged, it says so, hands over leadership,
 * and with `rejoinAs` asks the others for their consent to heal. Until then it votes and serves as far as it can,
 * because checksums keep wrong data out.
 */

import type { Consent, Guard } from '../identity/index.ts';
import type { Cancel, Clock } from '../replica/index.ts';
import { Scrub } from '../startup/scrub.ts';
import { damageOf, damageText, type FileDamage } from '../storage/file-damage.ts';
import type { FileStore } from '../storage/index.ts';
import type { TextReplica } from './current-replica.ts';
import type { Company } from './damage-remedies.ts';
import type { DamageReports } from './damage-reports.ts';
import type { NodeDirectory } from './node-directory.ts';

export interface DamageWatchOptions {
  readonly guard: Guard;
  readonly directory: NodeDirectory;
  readonly reports: DamageReports;
  readonly clock: Clock;
  readonly onConsent: (consent: Consent) => void;
}

type Watched = Pick<TextReplica<never>, 'status' | 'transferLeadership'>;

/** How often a damaged node looks at its situation, in milliseconds. */
const lookMs = 1000;

/** A petition reports why it waits after this time, in milliseconds. */
export const quietMs = 2000;

export class DamageWatch {
  /** The first damage that was found. */
  damage: FileDamage | null = null;
  readonly scrub: Scrub;
  readonly #options: DamageWatchOptions;
  /** The places of all damage that was found. */
  readonly #places = new Set<string>();
  #replica: Watched | null = null;
  #petitionedMs: number | null = null;
  #stopLooking: Cancel = () => {};
  #tidying: Promise<void> | null = null;

  constructor(options: DamageWatchOptions) {
    const { clock, directory, reports } = options;
    this.#options = options;
    this.scrub = new Scrub({
      clock,
      onDamage: (damage) => this.note(damage),
      onRepaired: (damage) => reports.repaired(damage),
      // The next pass tries again.
      onFailure: () => {},
    });
    directory.ofMachine?.watch((damage) => this.note(damage));
  }

  /** All files are open. */
  begin(replica: Watched, store: Pick<FileStore<never>, 'scrub'>): void {
    const { guard, directory } = this.#options;
    const { ofMachine } = directory;
    this.#replica = replica;
    this.scrub.begin([
      (bytes) => store.scrub(bytes),
      () => guard.scrub(),
      ...(ofMachine === null ? [] : [(bytes: number) => ofMachine.scrub(bytes)]),
    ]);
    if (this.damage !== null) this.#beginLooking(replica, this.damage);
  }

  /** Resolves when it uses no file any more. */
  async stop(): Promise<void> {
    this.#replica = null;
    this.#stopLooking();
    await this.scrub.stop();
    await this.#tidying;
  }

  note(damage: FileDamage): void {
    this.#places.add(damage.where);
    if (this.damage !== null) return;
    this.damage = damage;
    this.#options.guard.noteDamage(damageText(damage));
    if (this.#replica !== null) this.#beginLooking(this.#replica, damage);
  }

  /** Whether damage is the reason why the replica has halted. */
  explains(cause: unknown): boolean {
    const damage = damageOf(cause);
    return damage !== null && this.#places.has(damage.where);
  }

  /** The cluster has admitted this directory, so it needs nothing of earlier ones. */
  noteAdmitted(): void {
    if (this.damage === null) this.#tidying ??= this.#options.directory.tidy();
  }

  companyOf(replica: Watched): Company {
    const { id, membership } = replica.status();
    const { voters } = membership;
    const others = voters.filter((voter) => voter !== id).length;
    return { others, voters: voters.length, hasGate: this.#options.guard.isRunning };
  }

  #beginLooking(replica: Watched, damage: FileDamage): void {
    const { guard, clock } = this.#options;
    const look = (): void => void this.#look(replica, damage);
    this.#stopLooking = clock.every(lookMs, look);
    // The replica may be in the middle of a step.
    clock.defer(() => {
      // Without greetings, it cannot know who is intact. So it tries once.
      if (!guard.isRunning) void replica.transferLeadership();
      look();
    });
  }

  async #look(replica: Watched, damage: FileDamage): Promise<void> {
    const { guard, directory, reports, clock, onConsent } = this.#options;
    const target = guard.intactVoter;
    if (target !== null) void replica.transferLeadership(target);
    if (this.#petitionedMs !== null) {
      if (clock.now() - this.#petitionedMs >= quietMs) reports.waiting(damage, guard.obstacle);
      return;
    }
    const prospect = await directory.prospect(this.companyOf(replica));
    if (this.#replica === null) return;
    reports.found(damage, directory.describe(damage, prospect));
    if (prospect !== 'heals') return;
    this.#petitionedMs = clock.now();
    guard.petition(onConsent);
  }
}

/**
 * What a running member does when it is damaged: it says so, hands over leadership, and with `--rejoin` asks the others
 * for their consent to heal. Until then it votes and serves as far as it can, because checksums keep wrong data out.
 */

import type { Consent, Guard } from '../../../identity/index.ts';
import type { Clock } from '../../../replica/index.ts';
import { damageText, type FileDamage } from '../../../storage/file-damage.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { MemberDamagedFiles } from '../directory/damaged-files.ts';
import type { Log } from '../log/logger.ts';
import type { Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { damaged, type Prospect, withoutConsent } from './damage-remedies.ts';

export interface DamageWatchOptions {
  readonly flags: MemberFlags;
  readonly guard: Guard;
  readonly files: MemberDamagedFiles;
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
  readonly damage: () => FileDamage | null;
  /** Whether the cluster has been told of this incarnation. */
  readonly isPublished: () => boolean;
  /** Stops this member, sets its files aside, and starts it again. */
  readonly heal: (consent: Consent) => void;
}

/** A petition that has no consent after this time is a problem, in milliseconds. */
export const consentMs = 10_000;

/** The time between two attempts to hand over leadership, in milliseconds. */
const handOverMs = 2000;

export class DamageWatch {
  readonly #options: DamageWatchOptions;
  #petitionedMs: number | null = null;
  #nextHandOverMs = 0;
  #isBusy = false;
  #hasTidied = false;
  /** Whether this member's copy knows of this incarnation. Before that, an alarm is about the previous one. */
  #isCurrent = false;

  constructor(options: DamageWatchOptions) {
    this.#options = options;
  }

  /** @param member null while it starts */
  look(member: Member | null): void {
    const { guard, problems, clock } = this.#options;
    const damage = this.#damageOf(member);
    guard.noteDamage(damage);
    if (member === null) return;
    if (damage === null) {
      this.#petitionedMs = null;
      problems.set('damage', null);
      problems.set('consent', null);
      if (!this.#hasTidied && guard.standing.kind === 'admitted') this.#tidy();
      return;
    }
    this.#handOver(member);
    if (this.#petitionedMs === null) {
      if (!this.#isBusy) clock.defer(() => this.#decide(member));
      this.#isBusy = true;
    } else if (clock.now() - this.#petitionedMs >= consentMs) {
      problems.set('consent', withoutConsent(guard.obstacle));
    }
  }

  #damageOf(member: Member | null): string | null {
    const found = this.#options.damage();
    if (found !== null) return damageText(found);
    if (!member?.hasCaughtUp) return null;
    this.#isCurrent ||= this.#options.isPublished() && member.hasAcknowledged;
    if (!this.#isCurrent || !member.machine.roster.corrupt.has(member.node)) return null;
    return `the keys in ${this.#options.flags.dataDir} differ from those of the majority`;
  }

  async #decide(member: Member): Promise<void> {
    const { flags, guard, clock, problems, heal } = this.#options;
    const prospect = await this.#prospectOf(member).finally(() => {
      this.#isBusy = false;
    });
    const damage = guard.damageOf(member.node);
    if (damage === null) return;
    problems.set('damage', damaged(damage, prospect, flags));
    if (prospect !== 'heals') return;
    this.#petitionedMs = clock.now();
    guard.petition(heal);
  }

  async #prospectOf({ node, replica }: Member): Promise<Prospect> {
    const { flags, files } = this.#options;
    const { voters } = replica.status().membership;
    const others = voters.filter((voter) => voter !== node).length;
    if (others === 0) return 'alone';
    if (2 * others <= voters.length) return 'noMajority';
    if (!flags.isRejoining) return 'noFlag';
    return (await files.mayHeal()) ? 'heals' : 'tooOften';
  }

  #handOver({ replica }: Member): void {
    const { guard, clock } = this.#options;
    const target = guard.intactVoter;
    if (target === null || clock.now() < this.#nextHandOverMs) return;
    this.#nextHandOverMs = clock.now() + handOverMs;
    void replica.transferLeadership(target);
  }

  #tidy(): void {
    const { files, clock, log } = this.#options;
    this.#hasTidied = true;
    clock.defer(async () => {
      if (await files.deleteBut(1)) log('info', 'the files of earlier healings are deleted');
    });
  }
}

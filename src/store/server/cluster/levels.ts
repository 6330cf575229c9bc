/**
 * Lets members of two versions form one cluster during a rolling upgrade.
 *
 * Each version understands commands up to a level. Members send their level when they connect; one that sends
 * nothing has level 0. The cluster has the lowest level of all members:
 *
 * - The leader raises it by a command in the log, when all members have a higher one. It never falls.
 * - `Member.command` refuses commands that need a higher level. So such commands always follow the command that raised
 *   the level, and their effects in a snapshot follow the snapshot's level.
 * - An older member stops at that command, and at such snapshots. So it never applies a command that it does not
 *   understand, even if it joins, or replaces a newer member, just when the level rises.
 * - From then on, the others accept no connection from it, so that it cannot become a voter.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';
import { isPeerUrl } from '../config/urls.ts';
import { firstVersionWith, ownLevel, trueVersion } from '../config/version.ts';
import { commandKinds } from '../machine/commands.ts';
import type { LevelRise } from '../machine/roster.ts';
import type { Member } from '../member/member.ts';

/** The details that members exchange when they connect. */
export interface About {
  readonly level: number;
  /** The package version, for error messages. */
  readonly version: string;
  /** The member's peer URL: see peer-discovery.ts. 0.2.0 does not send it. */
  readonly url?: string | undefined;
}

/** How often the leader checks whether all members have a higher level, in milliseconds. */
const lookMs = 100;

function parseAbout(about: string | null): About {
  if (about === null) return { level: 0, version: firstVersionWith(0) };
  const sent: About = JSON.parse(about);
  return { ...sent, version: trueVersion(sent) };
}

/** The address that a caller has sent. Earlier versions send none. */
export function urlIn(about: string | null | undefined): string | null {
  try {
    const { url } = JSON.parse(about ?? '');
    return isPeerUrl(url) ? url : null;
  } catch {
    return null;
  }
}

export class Levels {
  readonly #own: About;
  readonly #clusterLevel: () => number;
  /** What each other member last sent. */
  readonly #told = new Map<string, About>();

  /**
   * @param version of the package
   * @param clusterLevel the cluster's level, as far as this member knows
   */
  constructor(version: string, clusterLevel: () => number, url?: string) {
    this.#own = { level: ownLevel, version, url };
    this.#clusterLevel = clusterLevel;
  }

  /** The details that this member sends to the others. */
  get about(): string {
    return JSON.stringify(this.#own);
  }

  /**
   * Another member connects.
   *
   * @throws Error when it is too old. The message is for the log of that member
   */
  check(about: string | null): void {
    const { level, version } = parseAbout(about);
    if (level >= this.#clusterLevel()) return;
    throw new Error(
      `this member's version (${version}) is too old for the cluster: ` +
        `start it with ${firstVersionWith(this.#clusterLevel())} or newer`,
    );
  }

  /** Records the level of a member that has connected and was accepted. */
  admit(node: string, about: string | null): void {
    this.#told.set(node, parseAbout(about));
  }

  /** What another member has said about itself; undefined if it has not connected. */
  toldBy(node: string): About | undefined {
    return this.#told.get(node);
  }

  /** Raises the cluster's level when this member leads, and all members have a higher one. */
  keep(member: Member, clock: Clock): Cancel {
    const { node, replica, machine } = member;
    const levelOf = (other: string): number =>
      other === node ? this.#own.level : (this.#told.get(other)?.level ?? 0);
    let isBusy = false;
    const done = (): void => {
      isBusy = false;
    };
    const cancel = clock.every(lookMs, () => {
      const { roster } = machine;
      if (roster.level >= this.#own.level) return cancel();
      if (isBusy || replica.leader !== node) return;
      const { voters, outgoing, learners } = replica.status().membership;
      const added = [...roster.members].map((record) => record.node);
      const members = [...new Set<string>([...voters, ...outgoing, ...learners, ...added])];
      const level = Math.min(...members.map(levelOf));
      if (level <= roster.level) return;
      isBusy = true;
      const rise: LevelRise = { level, members };
      const call = { timeoutMs: Number.POSITIVE_INFINITY, fail: done };
      member.command(commandKinds.level, Buffer.from(JSON.stringify(rise)), call, done);
    });
    return cancel;
  }
}

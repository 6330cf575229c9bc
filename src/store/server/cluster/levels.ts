/**
 * Lets members of two versions form one cluster during a rolling upgrade.
 *
 * Each version supports commands up to a feature level (compare etcd's cluster version). Members send their level in
 * the handshake. The cluster's level is the minimum over all members, where a member that has not connected counts as
 * `minSupportedLevel`:
 *
 * - The leader raises the level with a log entry once all members support a higher one. The level never decreases.
 * - `Member.command` rejects commands that need a higher level. Such commands therefore always follow the entry that
 *   raised the level, and a snapshot records the level before their effects.
 * - An older member stops when it reaches that entry or such a snapshot. It thus never applies an unsupported command,
 *   even if it joins, or replaces a newer member, just as the level is raised.
 * - From then on, the other members reject its connections, so that it cannot become a voter.
 */

import { ConnectionError } from '../../../common/connection-error.ts';
import { tooOldError } from '../../../common/too-old.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { isPeerUrl } from '../config/urls.ts';
import { maxSupportedLevel, minSupportedLevel } from '../config/version.ts';
import { commandKinds } from '../machine/commands.ts';
import type { LevelUpgrade } from '../machine/roster.ts';
import type { Member } from '../member/member.ts';

/** The details that members exchange when they connect. */
export interface PeerDetails {
  readonly level: number;
  /** The package version, for error messages. */
  readonly version: string;
  /** The member's peer URL: see peer-discovery.ts. */
  readonly url?: string | undefined;
}

/** How often the leader checks whether all members have a higher level, in milliseconds. */
const pollMs = 100;

/** @throws Error when the peer's version is too old for this version */
function parsePeerDetails(about: string | null): PeerDetails {
  const details: PeerDetails | null = about === null ? null : JSON.parse(about);
  // The level is not enough: versions 0.3.0 to 0.7.0 report the same level as 0.8.0.
  if (details === null || /^0\.[0-7]\./.test(details.version)) throw tooOldError('the caller');
  return details;
}

/** Extracts the peer URL from a handshake, which may come from any program. Returns null if it has none. */
export function peerUrlFromHandshake(about: string | null | undefined): string | null {
  try {
    const { url } = JSON.parse(about ?? '');
    return isPeerUrl(url) ? url : null;
  } catch {
    return null;
  }
}

export class Levels {
  readonly #ownDetails: PeerDetails;
  readonly #clusterLevel: () => number;
  /** The latest handshake details of each peer. */
  readonly #peerDetails = new Map<string, PeerDetails>();

  /**
   * @param version the package version
   * @param clusterLevel the cluster's level, as far as this member knows
   */
  constructor(version: string, clusterLevel: () => number, url?: string) {
    this.#ownDetails = { level: maxSupportedLevel, version, url };
    this.#clusterLevel = clusterLevel;
  }

  /** This member's `PeerDetails` as JSON, which it sends to its peers in the handshake. */
  get about(): string {
    return JSON.stringify(this.#ownDetails);
  }

  /**
   * Checks the version of a connecting peer.
   *
   * @throws Error when the peer is too old. The message is worded for that peer's log
   */
  check(about: string | null): void {
    const { level, version } = parsePeerDetails(about);
    if (level >= this.#clusterLevel()) return;
    throw new ConnectionError(
      'version',
      `this member's version (${version}) is too old for the cluster: ` +
        `start it with ${this.#ownDetails.version} or newer`,
    );
  }

  /** Records the level of a member that has connected and was accepted. */
  admit(node: string, about: string | null): void {
    this.#peerDetails.set(node, parsePeerDetails(about));
  }

  /** A peer's handshake details; undefined if it has not connected. */
  detailsOf(node: string): PeerDetails | undefined {
    return this.#peerDetails.get(node);
  }

  /**
   * Starts a timer that raises the cluster's feature level whenever this member is the leader and all members support a
   * higher level.
   */
  startUpgradeTimer(member: Member, clock: Clock): Cancel {
    const { node, replica, machine } = member;
    const levelOf = (other: string): number =>
      (other === node ? this.#ownDetails : this.#peerDetails.get(other))?.level ??
      minSupportedLevel;
    let isBusy = false;
    const done = (): void => {
      isBusy = false;
    };
    const cancel = clock.every(pollMs, () => {
      const { roster } = machine;
      if (roster.level >= this.#ownDetails.level) return cancel();
      if (isBusy || replica.leader !== node) return;
      const { voters, outgoing, learners } = replica.status().membership;
      const added = [...roster.members].map((record) => record.node);
      const members = [...new Set<string>([...voters, ...outgoing, ...learners, ...added])];
      const level = Math.min(...members.map(levelOf));
      if (level <= roster.level) return;
      isBusy = true;
      const upgrade: LevelUpgrade = { level, members };
      const call = { timeoutMs: Number.POSITIVE_INFINITY, fail: done };
      member.command(commandKinds.level, Buffer.from(JSON.stringify(upgrade)), call, done);
    });
    return cancel;
  }
}

/** Updates the peer transport's addresses and members.json when the cluster's member list changes. */

import { join } from 'node:path';
import { ConnectionError } from '../../../common/connection-error.ts';
import { messageOf } from '../../../common/message-of.ts';
import type { RaftStatus } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialAddressOf, hostOf, isSecure, urlOf } from '../config/urls.ts';
import { clusterVersion } from '../config/version.ts';
import { membersFile } from '../directory/files.ts';
import type { TextFiles } from '../directory/text-files.ts';
import type { PeerNetwork } from '../host.ts';
import { remedyFor } from '../log/failed-tasks.ts';
import type { Log } from '../log/logger.ts';
import type { Problems } from '../log/problems.ts';
import type { MachineReader } from '../machine/readers.ts';
import { type Bootstrap, type PublishedDetails, saveBootstrap } from './bootstrap.ts';
import type { Introduction } from './introduction.ts';

/** How often a removed member checks whether the cluster still needs it, in milliseconds. */
const pollMs = 100;

const isInMembership = ({ membership }: RaftStatus, node: string): boolean => {
  const { voters, outgoing, learners } = membership;
  return ([...voters, ...outgoing, ...learners] as string[]).includes(node);
};

/**
 * The rejection message for a removed member. It includes the cluster ID, because a different cluster may have removed
 * a member with the same name.
 */
const removed = (node: string, identity: string | null): string =>
  `${node} was removed from the cluster${identity === null ? '' : ` ${identity}`}`;

/**
 * Returns the URL to use for a listed peer.
 *
 * Version 0.2.0 ignored the scheme of a listed URL, and used TLS for all peers or none, so the member list in its data
 * directories may have wrong schemes. The flags therefore decide until such a cluster has an identity. By then, all
 * members are connected, and each corrects its own entry: see publish.ts.
 */
function effectiveUrl(
  url: string,
  { listenPeerUrls, initialCluster }: MemberFlags,
  isUnidentified: boolean,
): string {
  const configured = [...listenPeerUrls, ...[...initialCluster.values()].flat()].map(isSecure);
  const [first = false] = configured;
  const isUniform = isUnidentified && configured.every((other) => other === first);
  return urlOf(hostOf(url), isUniform ? first : isSecure(url));
}

/** Returns the peer URLs of all members at startup. */
export function peerUrlsOf(bootstrap: Bootstrap, flags: MemberFlags): Map<string, string> {
  const configured = [...[...flags.initialCluster.values()].flat(), ...flags.listenPeerUrls];
  return new Map(
    Object.entries(bootstrap.addresses).map(([node, host]) => {
      const referenceUrl =
        configured.find((url) => hostOf(url) === host) ?? configured.at(-1) ?? '';
      return [node, urlOf(host, bootstrap.isSecure?.[node] ?? isSecure(referenceUrl))];
    }),
  );
}

export interface AddressBookOptions {
  readonly bootstrap: Bootstrap;
  readonly flags: MemberFlags;
  readonly network: PeerNetwork;
  readonly files: TextFiles;
  readonly machine: MachineReader;
  readonly log: Log;
  readonly problems: Problems;
  readonly status: () => RaftStatus | null;
  readonly hasCaughtUp: () => boolean;
  readonly clock: Clock;
  /** The id of the cluster; null before it has one. */
  readonly clusterId: () => string | null;
  /** Whether the cluster has data, but no identity yet: see `Standing`. */
  readonly isUnidentified: () => boolean;
  /** Stops this member after its removal from the cluster. */
  readonly stop: () => void;
}

export class AddressBook {
  readonly #options: AddressBookOptions;
  /** The URL of each member. */
  readonly #addresses: Map<string, string>;
  #level: number;
  #published: PublishedDetails | undefined;
  #isLeaving = false;
  #isRefused = false;
  #hasLeft = false;
  #isSaved = true;
  /**
   * The last log index at the time when this member first found itself missing from the Raft configuration. Null while
   * this member is in the configuration.
   */
  #removalSeenAtIndex: number | null = null;
  /**
   * Maps each removed member to the last log index at the time when it was first seen outside the Raft configuration.
   */
  #leaving: ReadonlyMap<string, number> = new Map();

  constructor(options: AddressBookOptions) {
    this.#options = options;
    this.#addresses = peerUrlsOf(options.bootstrap, options.flags);
    this.#published = options.bootstrap.published;
    this.#level = options.bootstrap.level ?? 0;
  }

  /** The cluster's feature level. It is stored in members.json, so it is available before the Raft log is read. */
  get level(): number {
    return this.#level;
  }

  /** The stored URLs of the other members. */
  get peers(): ReadonlyMap<string, string> {
    return new Map([...this.#addresses].filter(([node]) => node !== this.#options.bootstrap.node));
  }

  get published(): PublishedDetails | undefined {
    return this.#published;
  }

  recordPublished(published: PublishedDetails): void {
    const { node } = this.#options.bootstrap;
    const [url] = published.peerURLs;
    if (url !== undefined) this.#addresses.set(node, urlOf(hostOf(url), isSecure(url)));
    this.#published = published;
    this.#save();
  }

  /** Dials a member at this address, without storing the address. */
  dial(node: string, url: string): void {
    this.#options.network.moveNode(node, dialAddressOf(url));
  }

  /**
   * Writes members.json. The data directory must exist. If the file already exists, a write that fails because the disk
   * is full does not prevent the member from starting.
   */
  start(): void {
    const { flags, files } = this.#options;
    if (files.read(join(flags.dataDir, membersFile)) === null) this.#write();
    else this.#save();
    this.syncFromRoster();
  }

  /**
   * Saves members.json. Must not throw, because it runs while a command is being applied. `cleanUp` retries on failure.
   */
  #save(): void {
    const { problems } = this.#options;
    try {
      this.#write();
      this.#isSaved = true;
      problems.set('addresses', null);
    } catch (error) {
      this.#isSaved = false;
      const what = 'cannot save the member addresses';
      problems.set('addresses', { what, cause: messageOf(error), remedy: remedyFor(error) });
    }
  }

  #write(): void {
    const { bootstrap, flags, files } = this.#options;
    const mapUrls = <Part>(partOf: (url: string) => Part) =>
      Object.fromEntries([...this.#addresses].map(([node, url]) => [node, partOf(url)]));
    saveBootstrap(
      flags.dataDir,
      {
        ...bootstrap,
        isRemoved: this.#hasLeft,
        addresses: mapUrls(hostOf),
        isSecure: mapUrls(isSecure),
        level: this.#level,
        published: this.#published,
      },
      files,
    );
  }

  /** Updates the addresses and the feature level from the roster (the replicated member list). */
  syncFromRoster(): void {
    const { bootstrap, machine, log, hasCaughtUp } = this.#options;
    const { roster } = machine;
    let hasChanged = false;
    for (const { node, peerURLs } of roster.members) {
      if (this.#updateAddress(node, peerURLs)) hasChanged = true;
    }
    // A restart replays old address changes from the log. members.json already has the final addresses, so it is not
    // rewritten until the replay is complete.
    if (hasChanged && hasCaughtUp()) this.#save();
    else if (hasChanged) this.#isSaved = false;
    if (roster.level > this.#level) {
      const [from, to] = [clusterVersion(this.#level), clusterVersion(roster.level)];
      log('info', 'updated cluster version', { from, to });
      this.#level = roster.level;
      this.#save();
    }
    if (roster.removed.has(bootstrap.node)) this.#leave();
  }

  /** Records a member's address, and returns whether it changed. */
  #updateAddress(node: string, [configured]: readonly string[]): boolean {
    const { bootstrap, flags, network, log, isUnidentified } = this.#options;
    if (configured === undefined || node === bootstrap.node) return false;
    const url = effectiveUrl(configured, flags, isUnidentified());
    if (this.#addresses.get(node) === url) return false;
    log('info', 'a member has a new address', { node, url });
    if (this.#addresses.has(node)) network.moveNode(node, dialAddressOf(url));
    else network.addNode(node, dialAddressOf(url));
    this.#addresses.set(node, url);
    return true;
  }

  /**
   * Adds the members that joined while this member was offline. The Raft log is not enough for that: this member
   * accepts entries only from known peers, and one of the new members may be the leader.
   *
   * While this member is waiting for admission, the addresses that it already knows are updated too, because they may
   * have come from a lagging peer.
   */
  learnMembers({ members, isNewest, identity }: Introduction): void {
    const { removed } = this.#options.machine.roster;
    const isAuthoritative = isNewest && Boolean(identity) && this.#options.clusterId() === null;
    let hasChanged = false;
    for (const { node, peerURLs } of members) {
      const shouldUpdate = !removed.has(node) && (isAuthoritative || !this.#addresses.has(node));
      if (shouldUpdate && this.#updateAddress(node, peerURLs)) hasChanged = true;
    }
    if (hasChanged) this.#save();
  }

  /**
   * Called when a node connects. Returns whether it is a member.
   *
   * @throws Error when the node was removed, and is no longer needed
   */
  admit(node: string): boolean {
    const { status, clusterId } = this.#options;
    const raftStatus = status();
    if (raftStatus !== null && this.#isRemovalCommitted(node, raftStatus))
      throw new ConnectionError('removed', removed(node, clusterId()));
    return this.#addresses.has(node);
  }

  /**
   * Whether a peer rejected the connection because this member was removed. A newly added peer that does not know this
   * member yet gives a different reason.
   */
  isRemoval(reason: string): boolean {
    const { bootstrap, clusterId } = this.#options;
    return `${reason} `.startsWith(`${removed(bootstrap.node, clusterId())} `);
  }

  /** Called when a rejected connection reveals that this member was removed while it was offline. */
  recordRemoval(): void {
    this.#isRefused = true;
    this.#leave();
  }

  /** Stops this member once its removal is committed. Until then, the other members may need it for a quorum. */
  #leave(): void {
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    const { clock, log, stop, status } = this.#options;
    log('warn', 'this member was removed from the cluster');
    const cancel = clock.every(pollMs, () => {
      // The Raft status is null while this member is still starting.
      if (status() === null || (!this.#isOutsideMembership() && !this.#isRefused)) return;
      cancel();
      this.#hasLeft = true;
      this.#save();
      log('error', 'stopping, because this member was removed from the cluster');
      stop();
    });
  }

  #isOutsideMembership(): boolean {
    const { status, bootstrap } = this.#options;
    const raftStatus = status();
    if (
      raftStatus === null ||
      raftStatus.leader === bootstrap.node ||
      isInMembership(raftStatus, bootstrap.node)
    ) {
      this.#removalSeenAtIndex = null;
      return false;
    }
    this.#removalSeenAtIndex ??= raftStatus.lastIndex;
    return raftStatus.commitIndex >= this.#removalSeenAtIndex;
  }

  /** Disconnects removed members that are no longer needed, and saves any pending changes. */
  cleanUp(): void {
    const { bootstrap, network, machine, status, hasCaughtUp } = this.#options;
    const raftStatus = status();
    if (raftStatus === null) return;
    const removedNodes = [...machine.roster.removed].filter(
      (node) => node !== bootstrap.node && !isInMembership(raftStatus, node),
    );
    for (const node of removedNodes) {
      if (!this.#addresses.has(node) || !this.#isRemovalCommitted(node, raftStatus)) continue;
      network.removeNode(node);
      this.#addresses.delete(node);
      this.#isSaved = false;
    }
    this.#leaving = new Map(
      removedNodes.map((node) => [node, this.#leaving.get(node) ?? raftStatus.lastIndex]),
    );
    const isSettled = hasCaughtUp() && !removedNodes.some((node) => this.#addresses.has(node));
    if (!this.#isSaved && isSettled) this.#save();
  }

  /** Whether the removal of a member from Raft's membership is committed. */
  #isRemovalCommitted(node: string, raftStatus: RaftStatus): boolean {
    const seenAt = this.#leaving.get(node);
    return (
      seenAt !== undefined && !isInMembership(raftStatus, node) && raftStatus.commitIndex >= seenAt
    );
  }

  /** The description of the cluster for a member that wants to join. */
  introduction(isNewest: boolean): Introduction {
    const { bootstrap, machine, clusterId } = this.#options;
    const { roster } = machine;
    const nodes = new Set([
      ...this.#addresses.keys(),
      ...[...roster.members].map(({ node }) => node),
    ]);
    return {
      cluster: bootstrap.cluster,
      identity: clusterId(),
      node: bootstrap.node,
      etcdLog: bootstrap.etcdLog,
      isNewest,
      first: bootstrap.first,
      level: this.#level,
      members: [...nodes]
        .filter((node) => !roster.removed.has(node))
        .map((node) => {
          const known = roster.get(node);
          const peerURLs = known?.peerURLs.length
            ? known.peerURLs
            : [this.#addresses.get(node) ?? []].flat();
          return {
            node,
            name: known?.name,
            peerURLs,
            hasStarted: (known?.clientURLs.length ?? 0) > 0,
          };
        }),
    };
  }
}

/**
 * Finds members that are not at their stored addresses. If this member has lost its data, also finds its cluster.
 *
 * This module only suggests addresses to dial. The identity guard verifies the node that responds.
 */

import { bindingOf, type Guard } from '../../../cluster/identity/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialAddressOf } from '../config/urls.ts';
import type { Log } from '../log/logger.ts';
import type { AddressBook } from './address-book.ts';
import type { Bootstrap } from './bootstrap.ts';
import { findOwnCluster, findSelf, type PeerIntroduction } from './introduction.ts';
import { bootstrapIfOutvoted } from './outvoted-takeover.ts';

export interface PeerDiscoveryOptions {
  readonly bootstrap: Bootstrap;
  readonly flags: MemberFlags;
  readonly guard: Pick<Guard, 'cluster' | 'connectedMs'>;
  readonly addressBook: Pick<AddressBook, 'peers' | 'dial' | 'learnMembers'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly queryPeers: (urls: readonly string[]) => Promise<readonly PeerIntroduction[]>;
  readonly hasLeader: () => boolean;
  /** Whether this member's directory can be deleted without a loss of data. */
  readonly canDiscardData: () => boolean;
  /** Called when this member has bootstrapped into the wrong cluster. The member at `url` knows the right cluster. */
  readonly rebootstrap: (url: string | null, next?: Bootstrap) => void;
}

/** The minimum time between two rounds of queries, in milliseconds. */
const roundIntervalMs = 2000;

/** How long to dial one of a member's two addresses before switching to the other, in milliseconds. */
const dialAttemptMs = 6000;

/** The maximum number of unknown peers to query in one round. */
const maxUnknownPeers = 8;

export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions;
  /** The last reported address of each member, and when it was first reported. */
  readonly #advertised = new Map<string, { readonly url: string; readonly sinceMs: number }>();
  /** For each member, the stored address at which this process has reached it. */
  readonly #confirmedAddresses = new Map<string, string>();
  readonly #unknownPeers = new Set<string>();
  #nextRoundMs = 0;
  #isQuerying = false;
  #needsRefresh = false;

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options;
  }

  /** Records the address that a member advertises. */
  recordAdvertisedUrl(node: string, url: string): void {
    const { clock, guard, addressBook, log } = this.#options;
    // Without a cluster identity, the guard cannot verify the node at that address.
    if (guard.cluster === null || this.#advertised.get(node)?.url === url) return;
    this.#advertised.set(node, { url, sinceMs: clock.now() });
    const stored = addressBook.peers.get(node);
    if (stored === undefined || dialAddressOf(stored) === dialAddressOf(url)) return;
    if (this.#mayTryAdvertised(node, stored))
      log('info', 'a member advertises an address that differs from its stored address', {
        node,
        url,
      });
  }

  /** Records a rejected inbound connection. It may come from a member that was added while this member was offline. */
  recordInboundRejected(url: string | null): void {
    if (url !== null && this.#unknownPeers.size < maxUnknownPeers) this.#unknownPeers.add(url);
    this.#needsRefresh = true;
  }

  poll(): void {
    const { clock, guard, addressBook, flags } = this.#options;
    const connected: string[] = [];
    for (const [node, stored] of addressBook.peers) {
      if (guard.connectedMs(node) === null) addressBook.dial(node, this.#nextUrl(node, stored));
      else {
        connected.push(dialAddressOf(this.#advertised.get(node)?.url ?? stored));
        this.#confirmedAddresses.set(node, this.#keyOf(node, stored));
      }
    }
    if (this.#isQuerying || clock.now() < this.#nextRoundMs) return;
    const configured = [...flags.initialCluster].flatMap(([name, urls]) =>
      name === flags.bootstrapName ? [] : urls,
    );
    const isPeerMissing = connected.length < addressBook.peers.size;
    const urls = new Set([
      ...(isPeerMissing ? configured.filter((url) => !connected.includes(dialAddressOf(url))) : []),
      ...(this.#needsRefresh ? [...addressBook.peers.values(), ...this.#unknownPeers] : []),
    ]);
    if (urls.size > 0) clock.defer(() => this.#queryPeers([...urls]));
  }

  /**
   * Combines a member's stored address with its rejoin count, for use in `#confirmedAddresses`. When the member
   * rejoins, the result changes, so the address no longer counts as confirmed.
   */
  #keyOf(node: string, stored: string): string {
    return `${stored} ${bindingOf(this.#options.guard.cluster, node)?.generation}`;
  }

  /**
   * Whether to dial the address that a peer advertises. Returns false if there is a leader and the peer's stored
   * address has worked before. This prevents a process that was started from a copy of a member's directory from
   * displacing that member while it is briefly down.
   */
  #mayTryAdvertised(node: string, stored: string): boolean {
    return (
      !this.#options.hasLeader() || this.#confirmedAddresses.get(node) !== this.#keyOf(node, stored)
    );
  }

  /** Alternates between the stored and the reported address, because either may be outdated. */
  #nextUrl(node: string, stored: string): string {
    const advertised = this.#advertised.get(node);
    if (advertised === undefined || !this.#mayTryAdvertised(node, stored)) return stored;
    const attempt = Math.floor((this.#options.clock.now() - advertised.sinceMs) / dialAttemptMs);
    return attempt % 2 === 0 ? advertised.url : stored;
  }

  async #queryPeers(urls: readonly string[]): Promise<void> {
    const { queryPeers, clock, guard, addressBook } = this.#options;
    this.#isQuerying = true;
    this.#needsRefresh = false;
    this.#unknownPeers.clear();
    const responses = await queryPeers(urls).finally(() => {
      this.#isQuerying = false;
      this.#nextRoundMs = clock.now() + roundIntervalMs;
    });
    const clusterId = guard.cluster?.id;
    const members = responses.filter(
      ({ identity }) => clusterId !== undefined && identity === clusterId,
    );
    for (const { node, url } of members) this.recordAdvertisedUrl(node, url);
    const [newest] = members;
    if (newest !== undefined) addressBook.learnMembers(newest);
    else this.#checkBootstrap(responses);
  }

  /**
   * Checks whether this member must bootstrap again. Called when it has no cluster yet, or no peer of its cluster
   * responds.
   */
  #checkBootstrap(responses: readonly PeerIntroduction[]): void {
    const { bootstrap, flags, guard, addressBook, canDiscardData, rebootstrap } = this.#options;
    const isOwnCluster = ({ cluster, members }: PeerIntroduction): boolean =>
      cluster === bootstrap.cluster && members.some(({ node }) => node === bootstrap.node);
    const known = guard.cluster === null ? responses.find(isOwnCluster) : undefined;
    if (known !== undefined) return addressBook.learnMembers(known);
    const next = guard.cluster === null ? bootstrapIfOutvoted(bootstrap, responses) : null;
    if (next !== null) return rebootstrap(null, next);
    const found = findOwnCluster(responses, flags);
    const self = found && findSelf(found, flags);
    if (!found?.identity || !self || !canDiscardData()) return;
    // If this member already has a cluster at this point, it is a single-member cluster that the member bootstrapped by
    // mistake, before its real peers had contacted it.
    if (guard.cluster === null ? found.isNewest : self.hasStarted) rebootstrap(found.url);
  }
}

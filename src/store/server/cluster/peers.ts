/** Manages a member's peer connections, and tracks the peers' addresses, identities and versions. */

import { bindingOf, Guard, isUnused, type Standing } from '../../../cluster/identity/index.ts';
import type { TcpObserver } from '../../../cluster/transport/index.ts';
import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import type { Disk, FileCorruption } from '../../../persistence/index.ts';
import type { RaftStatus } from '../../../raft/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { hasRandomPeerPort } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialAddressOf, isSecure, listenAddressesOf } from '../config/urls.ts';
import type { Host, PeerNetwork } from '../host.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { MachineReader } from '../machine/readers.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs } from '../member/timeouts.ts';
import { maxPeerConnections } from '../net/descriptors.ts';
import type { Certificates } from '../tls/certificates.ts';
import { AddressBook, peerUrlsOf } from './address-book.ts';
import type { Bootstrap } from './bootstrap.ts';
import { queryPeers } from './introduction.ts';
import { Levels, peerUrlFromHandshake } from './levels.ts';
import { LinkMonitor, type LinkState } from './link-monitor.ts';
import { PeerDiscovery } from './peer-discovery.ts';
import { keepPublished } from './publish.ts';
import { lostDataError } from './remedies.ts';

export interface PeersOptions {
  readonly bootstrap: Bootstrap;
  readonly flags: MemberFlags;
  readonly host: Host;
  readonly peerTls: Certificates | null;
  /** The package version. */
  readonly version: string;
  /** The open file limit. */
  readonly maxFiles: number;
  /** The data directory. */
  readonly disk: Disk;
  readonly machine: MachineReader;
  /** Null until the services have started. */
  readonly member: () => Member | null;
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
  /** Verifies this member's files when a peer requests a repair: see `GuardOptions`. */
  readonly checkFiles: () => Promise<void>;
  /** Stops this member after its removal from the cluster. */
  readonly leave: () => void;
  /** Stops this member because it must not participate in the cluster. */
  readonly fail: (error: Error) => void;
  /**
   * Stops this member, deletes its data and bootstraps again. Uses `next` as the new bootstrap if it is given.
   * Otherwise searches for the cluster, and queries `url` in addition to the configured addresses.
   */
  readonly rebootstrap: (url: string | null, next?: Bootstrap) => void;
}

/** How often to check for missing and removed members, in milliseconds. */
const pollMs = 250;

/**
 * How long a member without a leader waits for an election before it answers an introduction request from its local
 * state, in milliseconds. This must be shorter than the requester's timeout: see `responseTimeoutMs` in
 * introduction.ts.
 */
const introductionTimeoutMs = 1000;

export class Peers {
  readonly guard: Guard;
  readonly network: PeerNetwork;
  readonly levels: Levels;
  readonly #options: PeersOptions;
  readonly #addressBook: AddressBook;
  readonly #discovery: PeerDiscovery;
  readonly #links: LinkMonitor;
  #tls: Certificates | null;
  #admissionStatus: Standing['kind'] | null = null;
  #timers: Cancel[] = [];
  #isStopped = false;
  /**
   * Whether this member has applied the log far enough to know that a CORRUPT alarm concerns its current data
   * directory. Before that, an alarm may concern the previous directory, which has been replaced.
   */
  #isCurrent = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    const { bootstrap, flags, host, peerTls, version, disk, clock, problems } = options;
    this.#tls = peerTls;
    const [url] = flags.advertisePeerUrls;
    this.#links = new LinkMonitor({
      clock,
      problems,
      hasTls: peerTls !== null,
      peers: () => this.#addressBook.peers,
      nameOf: (node) => this.nameOf(node),
      idOf: (node) => (this.#member?.isParticipating ? this.#member.idOfMember(node) : null),
    });
    this.levels = new Levels(version, () => this.#addressBook.level, url);
    this.guard = new Guard({
      node: bootstrap.node,
      initialNodes: bootstrap.first,
      disk,
      clock,
      createId: () => host.randomBytes(16).toString('hex'),
      hasRandomPort: hasRandomPeerPort(flags),
      // A member rejoins as a learner, and membership-sync.ts later promotes it to voter.
      mayRejoin: flags.isRejoining,
      returningRole: (node) => (options.machine.roster.removed.has(node) ? null : 'learner'),
      checkFiles: options.checkFiles,
      onChange: (admissionStatus) => this.#onAdmissionStatus(admissionStatus),
      onSaveFailed: (error) => problems.set('cluster-file', error && identityUnsavedProblem(error)),
    });
    const urls = peerUrlsOf(bootstrap, flags);
    this.network = host.network({
      addresses: Object.fromEntries([...urls].map(([node, url]) => [node, dialAddressOf(url)])),
      listen: listenAddressesOf(flags.listenPeerUrls),
      isListening: !hasRandomPeerPort(flags),
      introduction: () => this.#introduce(),
      about: this.levels.about,
      // Use a high fixed limit, because other members may be configured to accept larger requests than this member.
      maxMessageBytes: 256 * 2 ** 20,
      maxWaitingBytes: flags.thresholds.peerBytes,
      maxConnections: maxPeerConnections(options.maxFiles),
      admit: (peer, about) => {
        if (this.#addressBook.admit(peer)) this.levels.check(about);
      },
      ...(peerTls && { tls: peerTls }),
      observer: this.#observer(),
    });
    this.#addressBook = new AddressBook({
      ...options,
      network: this.network,
      stop: options.leave,
      files: host.files,
      status: () => this.#status,
      hasCaughtUp: () => this.#member?.hasCaughtUp ?? false,
      clusterId: () => this.guard.cluster?.id ?? null,
      isUnidentified: () => this.guard.admissionStatus.kind === 'unidentified',
    });
    this.#discovery = new PeerDiscovery({
      ...options,
      guard: this.guard,
      addressBook: this.#addressBook,
      queryPeers: async (others) => {
        const responses = await queryPeers(others, flags, this.#tls, { clock, ask: host.ask });
        return this.#isStopped ? [] : responses;
      },
      hasLeader: () => (this.#status?.leader ?? null) !== null,
      canDiscardData: () => this.#canDiscardData(),
    });
  }

  get #member(): Member | null {
    return this.#options.member();
  }

  get #status(): RaftStatus | null {
    return this.#member?.replica.status() ?? null;
  }

  /** Whether the cluster has yet to record that this member has a new directory or address. */
  get isRenewalDue(): boolean {
    const { bootstrap, flags } = this.#options;
    if (this.#member === null) return false;
    const { generation = 0, peerURLs = flags.advertisePeerUrls } =
      this.#addressBook.published ?? {};
    const isReplaced =
      generation < (bindingOf(this.guard.cluster, bootstrap.node)?.generation ?? 0);
    return isReplaced || peerURLs.join() !== flags.advertisePeerUrls.join();
  }

  /**
   * Returns a corruption report if a hash check found that this member's keys differ from the majority's, and null
   * otherwise. Also returns null as long as the CORRUPT alarm may concern a previous data directory.
   */
  keyDivergence(): FileCorruption | null {
    const member = this.#member;
    if (!member?.hasCaughtUp) return null;
    this.#isCurrent ||=
      !this.guard.isRejoining && !this.isRenewalDue && member.hasAppliedAcknowledged;
    if (!this.#isCurrent || !member.machine.roster.corrupt.has(member.node)) return null;
    return {
      where: this.#options.flags.dataDir,
      what: 'its keys differ from those of the majority',
    };
  }

  /** Switches to new certificates for future connections and introduction requests. */
  renewTls(tls: Certificates): void {
    this.network.renewTls(tls);
    this.#tls = tls;
  }

  /** Starts the periodic peer tasks. Call it once the member is running and its data directory exists. */
  start(member: Member): void {
    const { flags, peerTls, clock, problems } = this.#options;
    member.setIdentity(this.guard.cluster, this.guard.admissionStatus);
    this.#addressBook.start();
    const plaintextUrls = flags.listenPeerUrls.filter((url) => !isSecure(url));
    if (peerTls?.cert !== undefined && plaintextUrls.length > 0) {
      problems.set('peer-tls', {
        what: 'an http peer address accepts connections without certificates',
        cause: `this member has a peer certificate, but anyone can connect at ${plaintextUrls.join()}`,
        remedy:
          "when all members have certificates, change this member's peer URL to https: see docs/store/security.md",
      });
    }
    const poll = (): void => {
      this.#addressBook.cleanUp();
      this.#discovery.poll();
      this.#links.poll();
    };
    this.#timers = [
      clock.every(pollMs, poll),
      this.levels.startUpgradeTimer(member, clock),
      keepPublished({
        ...this.#options,
        member,
        guard: this.guard,
        addressBook: this.#addressBook,
      }),
    ];
  }

  /** Updates the peer addresses after the roster (the replicated member list) may have changed. */
  syncFromRoster(): void {
    this.#addressBook.syncFromRoster();
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.splice(0)) cancel();
  }

  /**
   * Returns a member's name for log lines. A newly added member has no name until it starts, so its ID is used, as in
   * `etcdctl member list`.
   */
  nameOf(node: string): string {
    const { machine, bootstrap } = this.#options;
    const id = bootstrap.first.includes(node) ? undefined : this.#member?.idOfMember(node);
    return machine.roster.get(node)?.name || (id?.toString(16) ?? node);
  }

  /** Whether this member's connection to another one works. */
  isReachable(node: string): boolean {
    return this.#links.isReachable(node);
  }

  isStopped(node: string): boolean {
    return this.#links.isStopped(node);
  }

  get links(): LinkState[] {
    return this.#links.states;
  }

  reportMalformed(from: string, cause: string): void {
    const peer = this.nameOf(from);
    this.#options.problems.note(`malformed:${peer}`, {
      what: 'a malformed message was dropped',
      peer,
      cause,
      remedy: `run the same version on all members. If they do, check the memory and the network of ${peer}`,
    });
  }

  #observer(): TcpObserver {
    return {
      onConnected: (peer) => this.#links.recordConnected(peer),
      onDisconnected: (peer, reason, cause) =>
        this.#links.recordDisconnected(peer, { reason, cause }),
      onCallEnded: (peer) => this.#links.recordInboundClosed(peer),
      onWelcomed: (peer, about) => {
        this.levels.admit(peer, about ?? null);
        const url = peerUrlFromHandshake(about);
        this.#links.recordInbound(peer, url);
        if (url !== null) this.#discovery.recordAdvertisedUrl(peer, url);
      },
      onTurnedAway: (peer, reason, about, remote) => {
        if (remote !== undefined)
          this.#links.recordInboundRejected(remote, { reason, cause: remote.cause });
        else if (peer !== null)
          this.#links.recordOutboundRejected(peer, { kind: 'turnedAway', reason });
        this.#discovery.recordInboundRejected(peerUrlFromHandshake(about));
      },
      onRefused: (peer, reason) => {
        this.#links.recordOutboundRejected(peer, { kind: 'refused', reason });
        if (!this.#addressBook.isRemoval(reason)) return;
        // A member that started with an empty directory has only guessed its node ID, so the removed member may be an
        // earlier one that had the same ID.
        if (this.#canDiscardData()) this.#options.rebootstrap(null);
        else if (this.#member !== null) this.#addressBook.recordRemoval();
      },
    };
  }

  /** Describes the cluster to another member. */
  #introduce(): Promise<string> {
    return new Promise((resolve) => {
      const respond = (isNewest: boolean): void =>
        resolve(JSON.stringify(this.#addressBook.introduction(isNewest)));
      const member = this.#member;
      // A member that has no cluster yet cannot do a linearizable read, so it responds from its local state.
      if (member === null || this.#admissionStatus === 'founding') return respond(false);
      const timeoutMs =
        member.replica.leader === null ? introductionTimeoutMs : quorumWaitMs(member);
      member.query(() => respond(true), { timeoutMs, fail: () => respond(false) });
    });
  }

  /** Whether this member has never participated in Raft, or has always been alone and holds no client data. */
  #canDiscardData(): boolean {
    const { bootstrap, machine } = this.#options;
    const { keys, leases, access, roster } = machine;
    const status = this.#status;
    if (status === null || this.#isStopped) return false;
    const hasOthers =
      roster.removed.size > 0 || [...roster.members].some(({ node }) => node !== bootstrap.node);
    const hasClientData =
      hasOthers || keys.revision !== 1 || leases.size > 0 || access.revision !== 1;
    return isUnused({
      initialNodes: bootstrap.first,
      cluster: this.guard.cluster,
      status,
      hasClientData,
    });
  }

  #onAdmissionStatus(admissionStatus: Standing): void {
    const { flags, log, fail } = this.#options;
    const { cluster } = this.guard;
    this.#member?.setIdentity(cluster, admissionStatus);
    if (admissionStatus.kind === this.#admissionStatus || this.#isStopped) return;
    this.#admissionStatus = admissionStatus.kind;
    switch (admissionStatus.kind) {
      case 'admitted':
        return log('info', 'this member is admitted to its cluster', { identity: cluster?.id });
      case 'unidentified':
        return log('info', 'the cluster is assigned an identity once all members have started');
      case 'lost':
        if (!flags.isRejoining || this.guard.isSoleVoterLeader) {
          return fail(lostDataError(admissionStatus.reason, flags));
        }
        return log('info', "requesting to replace this member's previous incarnation", {
          reason: admissionStatus.reason,
        });
    }
  }
}

const identityUnsavedProblem = (error: Error): Problem => ({
  what: 'cannot save the cluster identity',
  cause: messageOf(error),
  remedy: systemRemedy(error) ?? 'check the disk of the data directory',
});

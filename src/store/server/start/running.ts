/** One life of a member, from its services down: starts it on a host, and ends it. */

import { join } from 'node:path';
import { Ending } from '../../../common/ending.ts';
import { version } from '../../../common/version.ts';
import type { Registry } from '../../../observe/metrics/index.ts';
import type { RoleChange } from '../../../raft/index.ts';
import {
  type Clock,
  joinObservers,
  type Observer,
  type Replica,
  type SessionCommand,
} from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import { type ReplicaConnection, startReplica } from '../../../startup/start-replica.ts';
import { type Disk, type DiskObserver, FileStore } from '../../../storage/index.ts';
import type { Network } from '../../../transport/index.ts';
import type { Bootstrap } from '../cluster/bootstrap.ts';
import { caughtUp } from '../cluster/caught-up.ts';
import { DiskWatch } from '../cluster/disk-watch.ts';
import { Leadership } from '../cluster/leadership.ts';
import { Peers } from '../cluster/peers.ts';
import { publish } from '../cluster/publish.ts';
import type { MemberFlags } from '../config/flags.ts';
import { raftSettings } from '../config/raft-settings.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import { stateDirectory } from '../directory/state-directory.ts';
import { SyncTimes } from '../doctor/sync-times.ts';
import type { Host } from '../host.ts';
import { withAdvice } from '../log/advice.ts';
import { surviving } from '../log/failed-tasks.ts';
import type { OpenFile } from '../log/line-file.ts';
import type { Log } from '../log/logger.ts';
import { Problems } from '../log/problems.ts';
import { checkCommand } from '../machine/check-command.ts';
import { storedFormat, withSessions } from '../machine/sessions.ts';
import type { StoreMachine, StoreQuery } from '../machine/store-machine.ts';
import { registerStoreMetrics, type StoreMetrics } from '../maintenance/metrics.ts';
import { Member } from '../member/member.ts';
import { Clients } from '../net/clients.ts';
import { descriptorsForClients } from '../net/descriptors.ts';
import { Services } from '../services.ts';
import { MemberState } from '../state/member-state.ts';
import { withoutSync } from '../state/without-sync.ts';
import type { Credentials } from './key-material.ts';

/** What a member offers to its clients. */
export interface Offer {
  readonly member: Member;
  readonly services: Services;
  readonly clients: Clients;
  /** The longest message of a client, in bytes. */
  readonly maxMessageBytes: number;
  /** Resolves when calls may begin. */
  readonly ready: Promise<void>;
  readonly metrics: StoreMetrics;
  readonly peers: Pick<Peers, 'renewTls'>;
  readonly problems: Problems;
  /** Its timers end with the member. */
  readonly clock: Clock;
  readonly hasFailed: () => boolean;
}

/** Brings the calls of clients to a member: sockets, or a simulation. */
export interface Front {
  /** Resolves to the URLs at which clients reach the member. */
  open(offer: Offer): Promise<readonly string[]>;
  /** Gives open calls some time, and takes no more. */
  close(): Promise<void>;
}

export interface Setup extends Pick<Credentials, 'peerTls' | 'signedTokens'> {
  readonly flags: MemberFlags;
  readonly bootstrap: Bootstrap;
  readonly host: Host;
  readonly front: Front;
  readonly log: Log;
  readonly registry: Registry;
  /** How many files this process may open. */
  readonly maxFiles: number;
  readonly auditFile: OpenFile | null;
  /** Comes between this member and the others, for partitions in tests. */
  readonly wrapNetwork?: (network: Network) => Network;
  /** Also sees what the replica does. */
  readonly observer?: Observer;
}

export class Running {
  readonly #setup: Setup;
  readonly #metrics: StoreMetrics;
  readonly #clients: Clients;
  readonly #state: MemberState;
  readonly #machine: StoreMachine;
  readonly #logStore: FileStore<SessionCommand<Uint8Array>>;
  readonly #peers: Peers;
  readonly #ending = new Ending();
  /** The clock of all background tasks. */
  readonly #tasks: Clock;
  /** The timers that end with this member. */
  readonly #timers: TimerScope;
  readonly #problems: Problems;
  readonly #leadership: Leadership;
  readonly #diskWatch: DiskWatch;
  readonly #syncs: SyncTimes;
  #isDrained = false;
  #links: ReplicaConnection<Uint8Array, Uint8Array> | null = null;
  #replica: Replica<Uint8Array, StoreQuery, Uint8Array> | null = null;
  #member: Member | null = null;
  #services: Services | null = null;
  /** Not null if this member ends to look for its cluster again, also at these addresses. */
  wrongCluster: { readonly callers: readonly string[] } | null = null;

  constructor(setup: Setup) {
    this.#setup = setup;
    const { flags, log, host, bootstrap } = setup;
    const { dataDir, thresholds } = flags;
    this.#tasks = surviving(host.clock, { note: (...event) => this.#problems.note(...event) });
    this.#timers = new TimerScope(this.#tasks);
    this.#problems = new Problems(this.#timers, log);
    this.#syncs = new SyncTimes(host.clock);
    this.#diskWatch = new DiskWatch({ clock: this.#timers, log, problems: this.#problems });
    this.#metrics = registerStoreMetrics(setup.registry, version, host.clock);
    const diskOf = (path: string, observer?: DiskObserver, neverWaits = true): Disk => {
      const disk = host.disk(path, observer, neverWaits);
      return flags.isWithoutSync ? withoutSync(disk) : disk;
    };
    this.#clients = new Clients({
      thresholds,
      keepalive: flags.keepalive,
      descriptors: () => descriptorsForClients(setup.maxFiles, this.#state.tableCount),
      clock: this.#timers,
      problems: this.#problems,
    });
    // The engine syncs in other threads anyway. Its quick reads stay in this one.
    const stateDisk = diskOf(join(dataDir, stateDirectory), this.#metrics.tables, false);
    this.#state = new MemberState(stateDisk, {
      ...thresholds,
      loop: host.loop,
      onMoved: (isOnDisk) =>
        log(
          'info',
          isOnDisk
            ? 'the keys have outgrown their memory limit, and are read from disk'
            : 'the keys fit into memory again, and are read from there',
        ),
    });
    this.#machine = this.#state.createMachine();
    const logObserver = this.#diskWatch.observing(this.#syncs.beside(this.#metrics.wal));
    this.#logStore = new FileStore({
      disk: logStoreDisk(dataDir, (path) => diskOf(path, logObserver), host.files),
      node: bootstrap.node,
      cluster: bootstrap.cluster,
      format: storedFormat.command,
      segmentBytes: thresholds.segmentBytes,
      createId: () => host.randomBytes(16).toString('hex'),
    });
    this.#metrics.wal.onOpen?.(() => this.#logStore.logUsage);
    this.#peers = new Peers({
      ...setup,
      version,
      clock: this.#tasks,
      disk: diskOf(dataDir),
      machine: this.#machine,
      problems: this.#problems,
      leave: () => void this.stop(),
      fail: (reason) => {
        this.#noteFailure(reason);
        this.#replica?.stop();
      },
      startOver: (url) => {
        log('warn', 'this member resets its unused data directory to join the existing cluster', {
          url,
        });
        this.wrongCluster = { callers: url === null ? [] : [url] };
        this.#replica?.stop();
      },
    });
    const [peers, problems] = [this.#peers, this.#problems];
    this.#leadership = new Leadership({ clock: this.#timers, log, problems, peers });
  }

  /** Resolves when the member has ended, with the reason if it was a failure. */
  get ended(): Promise<string | null> {
    return this.#ending.ended;
  }

  get problems(): Problems {
    return this.#problems;
  }

  /** @throws Error when an address or the data cannot be used */
  async begin(onReady: () => void): Promise<void> {
    const { flags, log, host, front } = this.#setup;
    try {
      const replica = await this.#startReplica();
      this.#replica = replica;
      const { member, services, maxMessageBytes } = this.#startServices(replica);
      this.#peers.begin(member);
      this.#leadership.begin(replica);
      this.#diskWatch.begin(replica);
      const hasEnded = (): boolean => this.#ending.hasBegun;
      const advertiseClientUrls = await front.open({
        member,
        services,
        maxMessageBytes,
        clients: this.#clients,
        ready: caughtUp(member, host.clock, hasEnded),
        metrics: this.#metrics,
        peers: this.#peers,
        problems: this.#problems,
        clock: this.#timers,
        hasFailed: () => this.#ending.reason !== null,
      });
      const published = { ...flags, advertiseClientUrls };
      publish({ member, flags: published, clock: this.#tasks, log, hasEnded, onReady });
      // The member may have failed meanwhile.
      if (this.#ending.reason !== null) replica.stop();
      if (this.#ending.hasBegun) await this.#endServing();
    } catch (error) {
      this.#replica?.stop();
      await this.#end();
      throw error;
    }
  }

  #startReplica(): Promise<Replica<Uint8Array, StoreQuery, Uint8Array>> {
    const { flags, bootstrap, host, observer = {}, wrapNetwork } = this.#setup;
    const { thresholds } = flags;
    const { guard, network } = this.#peers;
    const seed = host.randomBytes(4).readUInt32BE();
    return startReplica<Uint8Array, StoreQuery, Uint8Array>({
      node: bootstrap.node,
      first: bootstrap.first,
      guard,
      seed,
      clock: host.clock,
      settings: raftSettings(flags, seed),
      machine: withSessions(this.#machine),
      store: this.#logStore,
      sizeOf: ({ length }) => length,
      isLargeResult: ({ length }) => {
        const isLarge = length > thresholds.sentResultBytes;
        if (isLarge) thresholds.onMode?.('a result is too large to be sent');
        return isLarge;
      },
      maxUnappliedBytes: 2 * thresholds.logBytes,
      links: {
        cluster: bootstrap.cluster,
        isDurable: true,
        network: this.#metrics.measured(wrapNetwork?.(network) ?? network),
        relaying: true,
        format: storedFormat,
        checkCommand: (command) => command.kind === 'command' && checkCommand(command.command),
        onTold: (from, bytes) => this.#services?.receive(from, bytes),
        onMalformed: (from, fault) => this.#peers.noteMalformed(from, fault),
      },
      observer: joinObservers(this.#metrics.observer, observer, {
        onRoleChange: (change) => this.#noteRole(change),
        onHalted: (reason) => this.#noteFailure(reason),
      }),
      onConnected: (links) => {
        this.#links = links;
      },
      onStopped: () => void this.#end(),
    });
  }

  #noteFailure(reason: string): void {
    const { flags, log } = this.#setup;
    log('fatal', 'the member has stopped', {
      reason: withAdvice(reason, flags.dataDir),
      'data-dir': flags.dataDir,
    });
    this.#ending.note(reason);
  }

  #noteRole({ role, term, leader }: Pick<RoleChange, 'role' | 'term' | 'leader'>): void {
    this.#leadership.follow(leader, term);
    this.#member?.follow(leader, term);
    this.#services?.leaseClock.lead(role === 'leader' ? term : null);
  }

  #startServices(
    replica: Replica<Uint8Array, StoreQuery, Uint8Array>,
  ): Pick<Offer, 'member' | 'services' | 'maxMessageBytes'> {
    const { flags, log, bootstrap, host, signedTokens, auditFile } = this.#setup;
    const member = new Member({
      ...bootstrap,
      replica,
      machine: this.#machine,
      firstPeerURLs: new Map(bootstrap.etcdPeerURLs ?? flags.initialCluster),
      clock: host.clock,
      loop: host.loop,
    });
    const maxMessageBytes = flags.maxRequestBytes + flags.thresholds.messageOverheadBytes;
    const services = new Services({
      member,
      flags,
      host,
      log,
      signedTokens,
      auditFile,
      maxMessageBytes,
      clock: this.#tasks,
      state: this.#state,
      problems: this.#problems,
      vitals: {
        version,
        levels: this.#peers.levels,
        syncs: this.#syncs,
        isDrained: () => this.#isDrained,
      },
      guard: this.#peers.guard,
      tell: (to, bytes) => this.#links?.tell(to, bytes),
      drain: () => this.#drain(),
    });
    this.#member = member;
    this.#services = services;
    const { role, currentTerm } = replica.status();
    if (role === 'leader') services.leaseClock.lead(currentTerm);
    this.#metrics.attach({ member, services, peers: this.#peers, state: this.#state, flags });
    return { member, services, maxMessageBytes };
  }

  async #endServing(): Promise<void> {
    this.#services?.stop();
    this.#peers.stop();
    this.#timers.end();
    await this.#setup.front.close();
  }

  #end(): Promise<string | null> {
    return this.#ending.end([
      () => this.#endServing(),
      async () => this.#links?.close(),
      () => this.#services?.auditLog?.close(),
      () => this.#peers.guard.close(),
      () => this.#state.close(),
      () => this.#logStore.close(),
    ]);
  }

  async #handOver(): Promise<void> {
    const { node } = this.#setup.bootstrap;
    this.#services?.preferredLeader.withdraw();
    const voters = this.#replica?.status().membership.voters ?? [];
    if (this.#replica?.leader === node && voters.some((voter) => voter !== node)) {
      await this.#replica.transferLeadership();
    }
  }

  /** Clients go to other members. This one goes on with its part in Raft. */
  async #drain(): Promise<void> {
    this.#setup.log(
      'info',
      'this member is drained: it hands over leadership, and disconnects its clients',
    );
    this.#isDrained = true;
    await this.#handOver();
    // The call that has asked for this is open, too, and ends first.
    void this.#setup.front.close();
  }

  /** Whether it leads, and a majority confirms that within this time. */
  leads(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const member = this.#member as Member;
      const isLeader = (): void => resolve(member.replica.leader === member.node);
      member.query(isLeader, { timeoutMs, fail: () => resolve(false) });
    });
  }

  /** Hands over leadership, answers open calls, and ends. */
  async stop(): Promise<void> {
    await this.#handOver();
    await this.#setup.front.close();
    this.#replica?.stop();
    await this.ended;
  }
}

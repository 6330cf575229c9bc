/** Runs a member of the store in this process. */

import { randomInt } from 'node:crypto';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { working } from '../../common/end-of-turn.ts';
import { Ending } from '../../common/ending.ts';
import { messageOf } from '../../common/message-of.ts';
import { addressText } from '../../common/socket-address.ts';
import { version } from '../../common/version.ts';
import { Registry } from '../../observe/metrics/index.ts';
import { asNodeId, membershipOf, type RoleChange } from '../../raft/index.ts';
import {
  type Clock,
  joinObservers,
  Replica,
  realClock,
  type SessionCommand,
  type SessionResult,
} from '../../replica/index.ts';
import { TimerScope } from '../../replica/timer-scope.ts';
import { type Disk, type DiskObserver, FileStore, nodeDisk } from '../../storage/index.ts';
import { withLoading } from '../../storage/with-loading.ts';
import { type Connection, connect, type Network } from '../../transport/index.ts';
import { type Bootstrap, findBootstrap } from './cluster/bootstrap.ts';
import { caughtUp } from './cluster/caught-up.ts';
import { discardStore } from './cluster/discard.ts';
import { withDiscovered } from './cluster/discovery.ts';
import { DiskWatch } from './cluster/disk-watch.ts';
import { Leadership } from './cluster/leadership.ts';
import { awaitOwnNames } from './cluster/own-names.ts';
import { Peers } from './cluster/peers.ts';
import { publish } from './cluster/publish.ts';
import { type Credentials, readCredentials } from './config/credentials.ts';
import type { MemberFlags } from './config/flags.ts';
import { raftSettings } from './config/raft-settings.ts';
import { type Binding, bindingsOf, hasAnyPort, socketAddressOf, withPort } from './config/urls.ts';
import { logStoreDisk } from './directory/log-directory.ts';
import { prepareDirectory } from './directory/prepare.ts';
import { SyncTimes } from './doctor/sync-times.ts';
import { answerHttp } from './http/http-routes.ts';
import { RecentFigures } from './http/recent-figures.ts';
import { withAdvice } from './log/advice.ts';
import { openAuditFile } from './log/audit-file.ts';
import { noteFailedTask, surviving } from './log/failed-tasks.ts';
import type { OpenFile } from './log/line-file.ts';
import type { Log } from './log/logger.ts';
import { Problems } from './log/problems.ts';
import { resultLimitFor } from './machine/batch.ts';
import { checkCommand } from './machine/check-command.ts';
import { storedFormat, withSessions } from './machine/sessions.ts';
import type { StoreMachine, StoreQuery } from './machine/store-machine.ts';
import { registerStoreMetrics, type StoreMetrics } from './maintenance/metrics.ts';
import { Member } from './member.ts';
import { Clients } from './net/clients.ts';
import { descriptorsForClients, maxOpenFiles } from './net/descriptors.ts';
import { type Listener, listen } from './net/listener.ts';
import { Services } from './services.ts';
import { MemberState } from './state/member-state.ts';
import { stateDirectory } from './state/state-directory.ts';
import { withoutSync } from './state/without-sync.ts';
import { watchCertificates } from './tls/certificate-watch.ts';

/** A gRPC message may exceed the longest request by this many bytes. */
const grpcOverheadBytes = 512 * 1024;

/** Larger results do not fit into a message between members, so each member uses its own. In bytes. */
const largeResultBytes = 15 * 1024 * 1024;

/** How long open calls have when the member ends, in milliseconds. */
const graceMs = 3000;

/** A busy member handles the requests of all its clients, and then writes and sends once. */
const clock: Clock = { ...realClock, defer: working.add };

export interface RunningMember {
  /** Resolves when the member has joined a cluster that has a quorum, and serves clients. */
  readonly ready: Promise<void>;
  /** Resolves when the member has ended, with the reason if it was a failure. */
  readonly ended: Promise<string | null>;
  readonly problems: Problems;
  /** The addresses at which it listens for clients, with the ports that the system has chosen. */
  readonly clientUrls: readonly string[];
  /** Whether it leads, and a majority confirms that within this time. */
  leads(timeoutMs: number): Promise<boolean>;
  /** Hands over leadership, answers open calls, and ends. */
  stop(): Promise<void>;
}

/**
 * @param wrapNetwork comes between this member and the others, for partitions in tests
 * @throws Error when an address or the data cannot be used
 */
export async function serve(
  flags: MemberFlags,
  log: Log,
  wrapNetwork: Setup['wrapNetwork'] = (network) => network,
): Promise<RunningMember> {
  const maxFiles = maxOpenFiles();
  // It comes first, because a start that it refuses must leave no certificates or logs behind.
  await prepareDirectory(flags, log);
  const credentials = await readCredentials(flags);
  await awaitOwnNames(flags, clock, log);
  let onReady = (): void => {};
  const ready = new Promise<void>((resolve) => {
    onReady = resolve;
  });
  const start = async (callers: readonly string[]): Promise<Running> => {
    const auditFile = flags.auditLog === null ? null : await openAuditFile(flags.auditLog);
    const whole = await withDiscovered(flags, clock, log);
    const bootstrap = await findBootstrap(whole, credentials.peerTls, clock, log, callers);
    const running = new Running({
      flags: whole,
      log,
      version,
      wrapNetwork,
      bootstrap,
      maxFiles,
      auditFile,
      ...credentials,
    });
    await running.begin(onReady);
    return running;
  };
  let running = await start([]);
  const run = async (): Promise<string | null> => {
    for (;;) {
      const failure = await running.ended;
      if (failure !== null || running.wrongCluster === null) return failure;
      discardStore(flags.dataDir);
      await prepareDirectory(flags, log);
      running = await start(running.wrongCluster.callers);
    }
  };
  const ended = run().catch((error: unknown) => {
    log('fatal', 'the member cannot start', {
      error: withAdvice(error, flags.dataDir),
      'data-dir': flags.dataDir,
    });
    return messageOf(error);
  });
  return {
    ready,
    ended,
    get problems() {
      return running.problems;
    },
    get clientUrls() {
      return running.clientUrls;
    },
    leads: (timeoutMs) => running.leads(timeoutMs),
    stop: () => running.stop(),
  };
}

interface Setup extends Credentials {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly version: string;
  readonly wrapNetwork: (network: Network) => Network;
  readonly bootstrap: Bootstrap;
  /** How many files this process may open. */
  readonly maxFiles: number;
  readonly auditFile: OpenFile | null;
}

class Running implements Omit<RunningMember, 'ready'> {
  readonly #setup: Setup;
  readonly #registry = new Registry();
  readonly #metrics: StoreMetrics;
  readonly #clients: Clients;
  readonly #state: MemberState;
  readonly #machine: StoreMachine;
  readonly #logStore: FileStore<SessionCommand<Uint8Array>>;
  readonly #peers: Peers;
  readonly #ending = new Ending();
  readonly #seed = randomInt(2 ** 32);
  readonly #listeners: Listener[] = [];
  /** The clock of all background tasks. */
  readonly #tasks: Clock = surviving(clock, { note: (...event) => this.#problems.note(...event) });
  /** The timers that end with this member. */
  readonly #timers = new TimerScope(this.#tasks);
  readonly #recent = new RecentFigures(this.#registry, this.#timers);
  readonly #problems: Problems;
  readonly #leadership: Leadership;
  readonly #diskWatch: DiskWatch;
  readonly #syncs = new SyncTimes(clock);
  readonly clientUrls: string[] = [];
  #isDrained = false;
  #links: Connection<SessionCommand<Uint8Array>, SessionResult<Uint8Array>> | null = null;
  #replica: Replica<Uint8Array, StoreQuery, Uint8Array> | null = null;
  #member: Member | null = null;
  #services: Services | null = null;
  /** Not null if this member ends to look for its cluster again, also at these addresses. */
  wrongCluster: { readonly callers: readonly string[] } | null = null;

  constructor(setup: Setup) {
    this.#setup = setup;
    const { flags, log, version, bootstrap } = setup;
    const { dataDir } = flags;
    this.#problems = new Problems(this.#timers, log);
    this.#diskWatch = new DiskWatch({ clock: this.#timers, log, problems: this.#problems });
    this.#metrics = registerStoreMetrics(this.#registry, version, clock);
    const diskOf = (path: string, observer?: DiskObserver, neverWaits = true): Disk => {
      const disk = nodeDisk(path, observer, { neverWaits });
      return flags.isWithoutSync ? withoutSync(disk) : disk;
    };
    const { memory } = flags;
    const { keysBytes, memtableBytes, tableBytes, cacheBytes } = memory;
    this.#clients = new Clients({
      memory,
      keepalive: flags.keepalive,
      descriptors: () => descriptorsForClients(setup.maxFiles, this.#state.tableCount),
      clock: this.#timers,
      problems: this.#problems,
    });
    // The engine syncs in other threads anyway. Its quick reads stay in this one.
    const stateDisk = diskOf(join(dataDir, stateDirectory), this.#metrics.tables, false);
    this.#state = new MemberState(stateDisk, {
      ...{ memoryBytes: keysBytes, memtableBytes, tableBytes, cacheBytes },
      maxResultBytes: resultLimitFor(memory.answersBytes),
      onMoved: (isOnDisk) =>
        log(
          'info',
          isOnDisk
            ? 'the keys have become many, and are on disk from now on'
            : 'the keys have become few, and are in memory again',
        ),
    });
    this.#machine = this.#state.createMachine();
    const logObserver = this.#diskWatch.observing(this.#syncs.beside(this.#metrics.wal));
    this.#logStore = new FileStore({
      disk: logStoreDisk(dataDir, (path) => diskOf(path, logObserver)),
      node: bootstrap.node,
      cluster: bootstrap.cluster,
      format: storedFormat.command,
    });
    this.#metrics.wal.onOpen?.(() => this.#logStore.logUsage);
    this.#peers = new Peers({
      ...{ ...setup, clock: this.#tasks, disk: diskOf(dataDir), machine: this.#machine },
      problems: this.#problems,
      leave: () => void this.stop(),
      fail: (reason) => {
        this.#noteFailure(reason);
        this.#replica?.stop();
      },
      startOver: (url) => {
        log('warn', 'this member has started in the wrong place, and starts again', { url });
        this.wrongCluster = { callers: url === null ? [] : [url] };
        this.#replica?.stop();
      },
    });
    const [peers, problems] = [this.#peers, this.#problems];
    this.#leadership = new Leadership({ clock: this.#timers, log, problems, peers });
  }

  get ended(): Promise<string | null> {
    return this.#ending.ended;
  }

  get problems(): Problems {
    return this.#problems;
  }

  async begin(onReady: () => void): Promise<void> {
    try {
      const replica = await this.#startReplica();
      this.#replica = replica;
      const services = this.#startServices(replica);
      const member = this.#member as Member;
      this.#peers.begin(member);
      this.#leadership.begin(replica);
      this.#diskWatch.begin(replica);
      const hasEnded = (): boolean => this.#ending.hasBegun;
      const ready = caughtUp(member, clock, hasEnded);
      const { flags, log } = this.#setup;
      const { listenClientUrls: clients, listenMetricsUrls: metrics } = flags;
      let advertiseClientUrls = flags.advertiseClientUrls;
      for (const at of bindingsOf(clients)) {
        const port = await this.#listen(at, services.methods, ready);
        this.clientUrls.push(withPort(at.url, port));
        if (hasAnyPort(at.url))
          advertiseClientUrls = advertiseClientUrls.map((url) => withPort(url, port));
      }
      for (const at of bindingsOf(metrics)) await this.#listen(at, new Map(), ready);
      this.#watchCertificates();
      this.#recent.begin();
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
    const { flags, bootstrap } = this.#setup;
    const logStore = this.#logStore;
    const { guard } = this.#peers;
    return Replica.start<Uint8Array, StoreQuery, Uint8Array>({
      id: asNodeId(bootstrap.node),
      membership: membershipOf(bootstrap.first.map(asNodeId)),
      seed: this.#seed,
      settings: raftSettings(flags.snapshotCount, flags.electionTimes, flags.memory.logBytes),
      machine: withSessions(this.#machine),
      sizeOf: ({ length }) => length,
      isLargeResult: ({ length }) => length > largeResultBytes,
      isHeld: guard.isHeld,
      maxUnappliedBytes: 2 * flags.memory.logBytes,
      store: withLoading(logStore, {
        load: () => logStore.load(),
        loadLog: async () => {
          const stored = await logStore.loadLog();
          await guard.load(stored);
          // Only now is it sure that the data belongs to this member.
          this.#links = await this.#connect();
          return stored;
        },
      }),
      transport: {
        send: (message) => this.#links?.transport.send(message),
        reaches: (peer) => this.#links?.transport.reaches(peer) ?? false,
        stop: () => void this.#end(),
      },
      clock,
      observer: joinObservers(this.#metrics.observer, guard.observer, {
        onRoleChange: (change) => this.#noteRole(change),
        onHalted: (reason) => this.#noteFailure(reason),
      }),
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

  #connect(): Promise<Connection<SessionCommand<Uint8Array>, SessionResult<Uint8Array>>> {
    const { bootstrap } = this.#setup;
    return connect({
      id: bootstrap.node,
      cluster: bootstrap.cluster,
      isDurable: true,
      network: this.#metrics.measured(this.#setup.wrapNetwork(this.#peers.network)),
      guard: this.#peers.guard,
      relaying: true,
      clock,
      seed: this.#seed,
      format: storedFormat,
      receive: (message) => this.#replica?.receive(message),
      checkCommand: (command) => command.kind === 'command' && checkCommand(command.command),
      lost: (peer) => this.#replica?.notePeerLost(peer),
      onTold: (from, bytes) => this.#services?.receive(from, bytes),
      onMalformed: (from, fault) => this.#peers.noteMalformed(from, fault),
    });
  }

  #noteRole({ role, term, leader }: Pick<RoleChange, 'role' | 'term' | 'leader'>): void {
    this.#leadership.follow(leader, term);
    this.#member?.follow(leader, term);
    this.#services?.leaseClock.lead(role === 'leader' ? term : null);
  }

  #startServices(replica: Replica<Uint8Array, StoreQuery, Uint8Array>): Services {
    const { flags, log, bootstrap, signedTokens } = this.#setup;
    const member = new Member({
      ...bootstrap,
      replica,
      machine: this.#machine,
      firstPeerURLs: new Map(bootstrap.etcdPeerURLs ?? flags.initialCluster),
    });
    const services = new Services({
      ...{ member, flags, clock: this.#tasks, log, signedTokens },
      state: this.#state,
      problems: this.#problems,
      auditFile: this.#setup.auditFile,
      vitals: {
        version: this.#setup.version,
        levels: this.#peers.levels,
        syncs: this.#syncs,
        isDrained: () => this.#isDrained,
      },
      guard: this.#peers.guard,
      maxMessageBytes: flags.maxRequestBytes + grpcOverheadBytes,
      tell: (to, bytes) => this.#links?.tell(to, bytes),
      drain: () => this.#drain(),
    });
    this.#member = member;
    this.#services = services;
    const { role, currentTerm } = replica.status();
    if (role === 'leader') services.leaseClock.lead(currentTerm);
    this.#metrics.attach({ member, services, peers: this.#peers, state: this.#state, flags });
    return services;
  }

  /**
   * Returns the port.
   *
   * @param methods none for an address that only tells of metrics and health
   */
  async #listen(
    binding: Binding,
    methods: Services['methods'],
    ready: Promise<void>,
  ): Promise<number> {
    if (this.#ending.reason !== null) return 0;
    const { url, address, hasPlain, hasTls } = binding;
    const { flags, log, ...setup } = this.#setup;
    const clientTls = hasTls ? setup.clientTls : null;
    const { maxRequestBytes, hasCertificateUsers } = flags;
    const member = this.#member as Member;
    const maxMessageBytes = maxRequestBytes + grpcOverheadBytes;
    const http = {
      ...{ member, methods, registry: this.#registry, maxMessageBytes },
      quota: (this.#services as Services).quota,
      flags: methods.size > 0 ? flags.http : undefined,
      problems: this.#problems,
    };
    const figures = { recent: this.#recent, observer: this.#metrics.calls };
    const listener = await listen({
      ...address,
      hasPlain,
      maxStreams: flags.maxStreams,
      pingPauseMs: flags.pingPauseMs,
      methods,
      maxMessageBytes,
      observer: this.#metrics.calls,
      ...(clientTls && { tls: clientTls }),
      problems: this.#problems,
      hasCertificateUsers,
      ready,
      clients: this.#clients,
      onRequest: (exchange, openStreams, account) =>
        void answerHttp({ ...http, ...figures, openStreams, account }, exchange).catch((error) =>
          noteFailedTask(this.#problems, error),
        ),
    });
    this.#listeners.push(listener);
    if (address.path !== undefined) chmodSync(address.path, flags.socketMode);
    const isLocal = address.path !== undefined || /^(127\.|::1$)/.test(address.host);
    const what = methods.size === 0 ? 'metrics' : 'client traffic';
    const fields = { address: addressText({ ...socketAddressOf(url), port: listener.port }) };
    if (hasPlain) log(isLocal ? 'info' : 'warn', `serving ${what} insecurely`, fields);
    if (hasTls) log('info', `serving ${what} securely`, fields);
    return listener.port;
  }

  #watchCertificates(): void {
    watchCertificates({
      ...{ ...this.#setup, clock: this.#timers, problems: this.#problems },
      renewPeerTls: (renewed) => this.#peers.renewTls(renewed),
      renewClientTls: (renewed) => {
        for (const listener of this.#listeners) listener.renewTls(renewed);
      },
    });
  }

  async #endServing(): Promise<void> {
    this.#services?.stop();
    this.#peers.stop();
    this.#timers.end();
    await this.#closeListeners();
  }

  async #closeListeners(): Promise<void> {
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close(graceMs)));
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
    this.#setup.log('info', 'leadership and clients are moved away');
    this.#isDrained = true;
    await this.#handOver();
    // The call that has asked for this is open, too, and ends first.
    void this.#closeListeners();
  }

  leads(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const member = this.#member as Member;
      const isLeader = (): void => resolve(member.replica.leader === member.node);
      member.query(isLeader, { timeoutMs, fail: () => resolve(false) });
    });
  }

  async stop(): Promise<void> {
    await this.#handOver();
    await this.#closeListeners();
    this.#replica?.stop();
    await this.ended;
  }
}

/**
 * The simulated host of one store member: its data directory, and a process that runs the code of `raftwright serve`.
 */

import { join } from 'node:path';
import { messageOf } from '../../../src/common/message-of.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { NodeClock } from '../../../src/lab/model/time/node-clock.ts';
import { Registry } from '../../../src/observe/metrics/index.ts';
import type { Effect } from '../../../src/raft/index.ts';
import { findBootstrap } from '../../../src/store/server/cluster/bootstrap.ts';
import { parseMemberFlags } from '../../../src/store/server/config/flags.ts';
import { dialAddressOf } from '../../../src/store/server/config/urls.ts';
import { storeFilesAmong } from '../../../src/store/server/directory/files.ts';
import type { Log } from '../../../src/store/server/log/logger.ts';
import type { OpenProblem } from '../../../src/store/server/log/problems.ts';
import {
  type Incarnations,
  startIncarnations,
} from '../../../src/store/server/start/incarnations.ts';
import { type Incarnation, startMember } from '../../../src/store/server/start/running.ts';
import type { FrontendContext, Setup } from '../../../src/store/server/start/setup.ts';
import type { Mode } from '../../../src/store/tuning/modes.ts';
import { defaultThresholds, type Thresholds } from '../../../src/store/tuning/thresholds.ts';
import type { Hosts } from '../network/hosts.ts';
import type { ActiveFaults } from './active-faults.ts';
import { type BackgroundIoFault, ThreadPoolModel } from './background-io-faults.ts';
import { Health } from './health.ts';
import { simulatedHost } from './host.ts';
import { classify, isFailure, type LogLine } from './log-lines.ts';
import type { RandomThresholds } from './thresholds.ts';
import { Volume } from './volume.ts';
import { show, type World } from './world.ts';

export interface MachineOptions {
  readonly name: string;
  readonly world: World;
  readonly hosts: Hosts;
  readonly activeFaults: ActiveFaults;
  readonly seed: number;
  readonly diskMs: number;
  readonly flags: readonly string[];
  readonly thresholds: RandomThresholds;
  /** Called with the effects that the replica is about to execute. */
  readonly onEffects: (effects: readonly Effect<unknown>[]) => void;
  /** Called with the cluster's ID when the cluster accepts this member. */
  readonly onAdmitted?: (cluster: string) => void;
}

/** One run of a member's process. */
export interface MemberProcess {
  readonly name: string;
  readonly clock: NodeClock;
  readonly thresholds: Thresholds;
  incarnations: Incarnations | null;
  /** The running member, or null until its components have started. */
  member: FrontendContext['member'] | null;
  /** The services that the member offers to clients, or null while it does not accept RPCs. */
  frontend: FrontendContext | null;
  /** Whether the member has joined its cluster. */
  isReady: boolean;
  isStopping: boolean;
  /** Whether the member has logged that it cannot start for lack of space. */
  awaitsSpace: boolean;
  /** One function for each client connection, which closes that connection. */
  readonly closers: Set<() => void>;
  /** Whether the member has just had a disk error or is shutting down, in which case failed requests are expected. */
  readonly isFaulty: () => boolean;
  /** Counts events, such as snapshot installations, after which some checks must be relaxed. */
  readonly counts: Record<
    'snapshots' | 'largeRevisions' | 'measurements' | 'undeferredCopies',
    number
  >;
  /** When this process last reached each mode. */
  readonly reachedMs: Map<Mode, number>;
}

export const hasReached = (
  process: MemberProcess | null | undefined,
  mode: Mode,
  sinceMs: number,
): boolean => (process?.reachedMs.get(mode) ?? Number.NEGATIVE_INFINITY) >= sinceMs;

export const peerUrlOf = (name: string): string => `http://${name}:2380`;

/** The delay before a member that has exited is restarted, in milliseconds. */
const restartDelayMs = 500;

/** How long after a disk error its effects may surface. A paused process reports the error up to 3 s late. */
const diskErrorMs = 5000;

/** The modes in which a deletion copies its keys earlier than its size estimate assumes. */
const undeferredModes: readonly Mode[] = [
  'a deletion exceeds the limit of deferred deletions',
  'rewritten keys slow writes down',
  'rewritten keys stop writes',
];

export class Machine {
  readonly name: string;
  peerUrl: string;
  readonly #options: MachineOptions;
  readonly #rng: Rng;
  readonly volume: Volume;
  readonly thresholds: Thresholds;
  /** Additional command-line flags for this member, used from its next start on. */
  extraFlags: readonly string[] = [];
  process: MemberProcess | null = null;
  readonly health: Health;
  /** Whether the member should be a voter. */
  isVoter = true;
  onQuarantine: () => void = () => {};
  /** Called while the member cannot write for lack of space. */
  onNoSpace: () => void = () => {};
  backgroundIoFault: BackgroundIoFault | null = null;
  isBusy = true;
  /** While true, `start` does nothing, so the member stays down. */
  isKeptDown = false;
  /** When the member last dropped a message for lack of disk space. */
  lastDropMs: number = Number.NEGATIVE_INFINITY;
  /** When the member last ignored entries of an append, for lack of disk space or because of its apply backlog. */
  lastTrimMs: number = Number.NEGATIVE_INFINITY;
  /** How often the member has given up leadership to wait for its disk to recover. */
  haltsAsLeader = 0;
  /** Marks the member's downtime as ended in `ActiveFaults`. Called once the member has joined its cluster. */
  #endFault: () => void;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#rng = new Rng(options.seed);
    this.name = options.name;
    this.thresholds = { ...defaultThresholds, ...options.thresholds };
    this.#endFault = options.activeFaults.begin(options.name);
    this.peerUrl = peerUrlOf(options.name);
    const { name, world, diskMs } = options;
    this.health = new Health(name, world);
    this.volume = new Volume(`/nonexistent/${name}`, {
      clock: world.clock,
      rng: this.#rng,
      faults: { diskMs, diskFailure: 0, syncFailure: 0, lostWrites: 0.4, looseSectors: 0.3 },
    });
  }

  get address(): string {
    return dialAddressOf(this.peerUrl);
  }

  get conditions(): readonly OpenProblem[] {
    return this.process?.incarnations?.running.problems.open ?? [];
  }

  /** Whether the member serves clients, has its intended role in the membership, and knows of no corruption. */
  get isFullyOperational(): boolean {
    const member = this.process?.frontend?.member;
    if (!this.process?.isReady || !member?.isParticipating || member.isCorrupt()) return false;
    const { voters, outgoing, learners } = member.replica.status().membership;
    const peers: readonly string[] = this.isVoter ? voters : learners;
    return outgoing.length === 0 && peers.includes(member.node);
  }

  /** Whether the member reports that it lags or cannot write for lack of space. */
  get reportsLowSpace(): boolean {
    return this.process?.awaitsSpace || this.conditions.some(({ key }) => key === 'space');
  }

  get keepsGarbage(): boolean {
    return this.conditions.some(({ key }) => key === 'space:garbage');
  }

  get hasAlarm(): boolean {
    return this.conditions.some(({ key }) => key === 'nospace');
  }

  start(): void {
    if (this.process !== null || this.isKeptDown) return;
    const { name, world } = this.#options;
    world.log(`${name} starts`);
    const process: MemberProcess = {
      name,
      clock: new NodeClock({ clock: world.clock, rate: 1, deferMs: this.#rng.pick([0, 0.05]) }),
      thresholds: {
        ...this.thresholds,
        onMode: (mode) => {
          if (mode === 'a revision is too large for a watch') process.counts.largeRevisions++;
          if (mode === 'the size is measured') process.counts.measurements++;
          process.reachedMs.set(mode, world.clock.now());
          if (mode === 'a message is dropped for lack of space')
            this.lastDropMs = world.clock.now();
          if (mode === 'the member waits for space') this.onNoSpace();
          if (undeferredModes.includes(mode)) process.counts.undeferredCopies++;
          if (mode === 'a scrub finds all files intact')
            this.health.recordScrub(!this.isFullyOperational);
          world.reach(mode);
        },
      },
      incarnations: null,
      member: null,
      frontend: null,
      isReady: false,
      isStopping: false,
      awaitsSpace: false,
      closers: new Set(),
      isFaulty: () =>
        this.process !== process ||
        process.isStopping ||
        this.#isRecent(Math.max(this.volume.failedWriteMs, this.volume.failedReadMs)),
      counts: {
        snapshots: 0,
        largeRevisions: 0,
        measurements: 0,
        undeferredCopies: 0,
      },
      reachedMs: new Map(),
    };
    this.process = process;
    this.#run(process).then(
      (failure) => this.#handleExit(process, failure),
      (error) => this.#handleExit(process, `${messageOf(error)}`),
    );
  }

  /** Resolves when the member has exited, with the reason if it was a failure. */
  async #run(process: MemberProcess): Promise<string | null> {
    const { name, world, hosts } = this.#options;
    const { address, volume } = this;
    const rng = new Rng(this.#rng.seed());
    const host = simulatedHost({
      address,
      volume,
      hosts,
      clock: process.clock,
      rng,
      threads: new ThreadPoolModel(
        process.clock,
        () => this.backgroundIoFault,
        (what) =>
          world.fail(
            'hung background I/O does not delay unrelated I/O',
            `${name} waits for ${what}`,
          ),
      ),
      isBusy: () => this.isBusy,
      timeOfDayMs: () => world.timeOfDayMs,
      trackRepair: (quarantine) => {
        this.onQuarantine();
        world.reach(
          process.incarnations?.running.next.kind === 'setAside'
            ? 'a running member repairs itself'
            : 'a member repairs itself at startup',
        );
        return this.health.trackRepair(quarantine);
      },
    });
    const args = [
      `--name=${name}`,
      `--data-dir=${volume.dataDir}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
    ];
    const parsed = parseMemberFlags([...args, ...this.#options.flags, ...this.extraFlags], {});
    const flags = { ...parsed, thresholds: process.thresholds };
    const log: Log = (...line) => this.#handleLogLine(process, ...line);
    process.incarnations = await startIncarnations({
      flags,
      host,
      log,
      start: (inboundPeers) => this.#runIncarnation(process, { flags, host, log }, inboundPeers),
      readPeerTls: async () => null,
      discard: () => {
        for (const file of storeFilesAmong(volume.namesIn(volume.dataDir)))
          volume.remove(join(volume.dataDir, file));
      },
    });
    return await process.incarnations.ended;
  }

  async #runIncarnation(
    process: MemberProcess,
    { flags, host, log }: Pick<Setup, 'flags' | 'host' | 'log'>,
    inboundPeers: readonly string[],
  ): Promise<Incarnation> {
    const { name, world, onEffects } = this.#options;
    let isOpen = true;
    let received: unknown;
    return await startMember({
      flags,
      host,
      log,
      bootstrap: await findBootstrap(flags, null, host, log, inboundPeers),
      registry: new Registry(),
      maxFiles: 10_000,
      peerTls: null,
      signedTokens: null,
      auditFile: null,
      onReady: () => {
        process.isReady = true;
        if (this.process === process) this.#endFault();
      },
      observer: {
        onReceived(message) {
          received = message;
        },
        onStep: (input) => {
          if (input.kind === 'receive' && input.message !== received)
            this.lastTrimMs = world.clock.now();
        },
        onDrain(effects) {
          onEffects(effects);
          if (!effects.some(({ kind }) => kind === 'restore')) return;
          process.counts.snapshots++;
          world.reach('a member installs a snapshot');
        },
      },
      frontend: {
        open: async (frontend) => {
          process.member = frontend.member;
          process.awaitsSpace = false;
          void frontend.ready.then(() => {
            if (this.process === process && isOpen && !process.isStopping)
              process.frontend = frontend;
          });
          return [`http://${name}:2379`];
        },
        close: async () => {
          isOpen = false;
          closeFrontend(process);
        },
      },
    });
  }

  #handleLogLine(process: MemberProcess, ...[level, message, fields]: Parameters<Log>): void {
    const { name, world } = this.#options;
    if (this.process !== process) return;
    const line = classify(level, fields);
    if (isFailure(line)) {
      if (this.#explainsFailure(process, line)) world.recordExemption('faultyMember');
      else
        world.fail(
          'a healthy member logs no failure',
          `${name}: ${message}: ${JSON.stringify(fields)}`,
        );
    }
    if (message === 'this member has replaced its previous incarnation')
      world.reach('a member replaces its previous incarnation');
    const leads = process.member !== null && process.member.replica.leader === process.member.node;
    if (message === 'the member waits for its disk' && leads) this.haltsAsLeader++;
    if (level === 'warn' && line.kind === 'no-space') {
      process.awaitsSpace = true;
      this.onNoSpace();
    }
    if (/quarantined files to free disk space/.test(message))
      world.reach('quarantined files are deleted to free space');
    if (message === 'deleted the quarantined files of earlier repairs')
      world.reach('the quarantined files of earlier repairs are deleted');
    if (message === 'this member is admitted to its cluster')
      this.#options.onAdmitted?.(`${fields?.['identity']}`);
    if (level === 'warn' && (line.kind === 'damage' || line.kind === 'repaired'))
      this.health.recordCorruptionReport(`${message}: ${line.cause}`, line.kind === 'repaired');
    if (level === 'warn' && line.kind === 'repaired')
      world.reach('a member rewrites a corrupt file');
    if (/do not prove that it belongs/.test(`${fields?.['cause']}`) && !this.health.hasJoined)
      world.clock.defer(() => this.#restartEmpty(process));
    if (level !== 'info' || /elected|the keys/.test(message))
      world.log(
        `  ${name} logs: ${message} ${level === 'info' ? show(fields ?? {}) : (fields?.['cause'] ?? fields?.['reason'] ?? '')}`,
      );
  }

  /** Whether an injected fault explains a logged failure. */
  #explainsFailure(process: MemberProcess, { level, key, kind, cause }: LogLine): boolean {
    if (process.isFaulty()) return true;
    // The storage engine keeps an error until its next flush, so a task may meet it much later. A failed fsync is never
    // retried, so an injected ENOSPC also fails its task. The text of that error is the simulated disk's own.
    if (key === 'task:EIO') return Number.isFinite(this.volume.failedWriteMs);
    if (key === 'task:ENOSPC') return cause.includes('ENOSPC: sync failed');
    const lacksSpace = this.#isRecent(this.volume.enospcMs);
    if (kind === 'addresses' || kind === 'cluster-file') return lacksSpace;
    if (level !== 'error' || kind !== null) return false;
    // The member has halted, to wait for disk space or for a repair, or the hash check has found a difference.
    return lacksSpace || this.health.isCorrupted || this.#options.world.hasDivergence;
  }

  #isRecent(ms: number): boolean {
    return this.#options.world.clock.now() - ms <= diskErrorMs;
  }

  /** Simulates an operator who wipes and restarts a member whose files were corrupted before it joined the cluster. */
  #restartEmpty(process: MemberProcess): void {
    if (this.process !== process) return;
    this.#options.world.log(`an operator moves the directory of ${this.name} away`);
    this.#options.world.recordExemption('unknownDirectory');
    this.wipe();
    this.start();
  }

  #handleExit(process: MemberProcess, failure: string | null): void {
    const { world } = this.#options;
    if (this.process !== process) return;
    if (failure !== null) this.#checkFailure(process, failure);
    // After a failure, reboot the host, because a failed fsync can leave data in the page cache that is not on disk.
    this.kill(failure !== null);
    this.volume.resetFaults();
    // A quarantine briefly relies on store.json alone. If that is the corrupt file, a crash leaves no identity.
    if (this.health.isQuarantining && failure?.includes('too little data is left')) {
      world.recordExemption('unknownDirectory');
      this.loseDirectory();
    }
    world.clock.after(restartDelayMs, () => this.start());
  }

  #checkFailure(process: MemberProcess, failure: string): void {
    const { name, world } = this.#options;
    world.log(`  ${name} fails: ${failure}`);
    if (/ is damaged/.test(failure)) this.health.recordCorruptionReport(failure);
    else if (/ENOSPC/.test(failure))
      world.fail('no member exits for lack of space', `${name}: ${failure}`);
    else if (this.#isRecent(this.volume.failedWriteMs)) {
      world.recordExemption('failedWrite');
      world.reach('a member exits after a failed write');
    } else if (process.incarnations === null && this.#isRecent(this.volume.failedReadMs))
      world.recordExemption('failedRead');
    else world.fail('a running member exits only after a failed write', `${name}: ${failure}`);
  }

  /** Stops the member gracefully, as SIGTERM does. It is restarted automatically after it has exited. */
  stop(): void {
    const { name, process } = this;
    if (!process?.isReady) return;
    this.#options.world.log(`${name} receives SIGTERM`);
    process.isStopping = true;
    process.closers.add(this.#options.activeFaults.begin(name));
    process.clock.perform(() => void process.incarnations?.stop());
  }

  kill(isPowerCut: boolean): void {
    const { process } = this;
    if (process === null) return;
    const { name, world, hosts, activeFaults } = this.#options;
    world.log(`${name} ${isPowerCut ? 'loses power' : 'exits'}`);
    this.process = null;
    this.#endFault();
    this.#endFault = activeFaults.begin(name);
    process.clock.end();
    process.frontend = null;
    for (const close of process.closers) close();
    hosts.removeHost(this.address, isPowerCut);
    this.volume.kill(isPowerCut);
  }

  /** Wipes the data directory, and adds `--rejoin` for the next start. */
  loseDirectory(): void {
    this.wipe();
    this.#options.world.log(`${this.name} gets an empty directory`);
    this.extraFlags = [...this.extraFlags, '--rejoin'];
  }

  wipe(): void {
    this.kill(false);
    this.volume.remove(this.volume.dataDir);
    this.health.recordWipe();
  }
}

function closeFrontend(process: MemberProcess): void {
  process.member = null;
  process.frontend = null;
  process.isReady = false;
  for (const close of process.closers) close();
}

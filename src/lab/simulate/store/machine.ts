/** The machine of a member: its directory, and the process that runs on it. The process runs the code of `serve`. */

import { join } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import { Registry } from '../../../observe/metrics/index.ts';
import type { Effect } from '../../../raft/index.ts';
import { findBootstrap } from '../../../store/server/cluster/bootstrap.ts';
import { parseMemberFlags } from '../../../store/server/config/flags.ts';
import { dialled } from '../../../store/server/config/urls.ts';
import { storeFilesAmong } from '../../../store/server/directory/files.ts';
import type { Log } from '../../../store/server/log/logger.ts';
import type { OpenProblem } from '../../../store/server/log/problems.ts';
import { type Incarnations, startIncarnations } from '../../../store/server/start/incarnations.ts';
import { type Running, startMember } from '../../../store/server/start/running.ts';
import type { Offer, Setup } from '../../../store/server/start/setup.ts';
import { defaultThresholds, type Thresholds } from '../../../store/tuning/thresholds.ts';
import type { Hosts } from '../../ground/network/hosts.ts';
import { NodeClock } from '../../ground/time/node-clock.ts';
import { Dice } from './dice.ts';
import { Health } from './health.ts';
import { simulatedHost } from './host.ts';
import { type SideFault, Threads } from './side-faults.ts';
import type { DrawnThresholds } from './thresholds.ts';
import type { Troubles } from './troubles.ts';
import { Volume } from './volume.ts';
import { show, type World } from './world.ts';

export interface MachineOptions {
  readonly name: string;
  readonly world: World;
  readonly hosts: Hosts;
  readonly troubles: Troubles;
  readonly seed: number;
  readonly diskMs: number;
  readonly flags: readonly string[];
  readonly thresholds: DrawnThresholds;
  /** Called with the effects that the replica is about to carry out. */
  readonly onEffects: (effects: readonly Effect<unknown>[]) => void;
  /** Gets the identity of the cluster that has admitted the member. */
  readonly onAdmitted?: (cluster: string) => void;
}

/** One run of a member's process. */
export interface Life {
  readonly name: string;
  readonly clock: NodeClock;
  readonly thresholds: Thresholds;
  running: Incarnations | null;
  /** Null until the member's parts have started. */
  member: Offer['member'] | null;
  /** Null unless the member accepts calls. */
  offer: Offer | null;
  /** Whether the member has joined its cluster. */
  isReady: boolean;
  isStopping: boolean;
  /** Whether the member has logged that it cannot start for lack of space. */
  awaitsSpace: boolean;
  /** The functions that close its clients' connections. */
  readonly closers: Set<() => void>;
  /** Whether a disk error or the member's shutdown explains a failure. */
  readonly isTroubled: () => boolean;
  /** Counts installed snapshots, and the modes that exemptions depend on. */
  readonly counts: Record<'snapshots' | 'largeRevisions' | 'measurements' | 'hastyCopies', number>;
}

export const peerUrlOf = (name: string): string => `http://${name}:2380`;

/** The delay before a member that has exited is restarted, in milliseconds. */
const restartMs = 500;

export class Machine {
  readonly name: string;
  peerUrl: string;
  readonly #options: MachineOptions;
  readonly #dice: Dice;
  readonly volume: Volume;
  readonly thresholds: Thresholds;
  /** More flags for the member's next starts. */
  ownFlags: readonly string[] = [];
  life: Life | null = null;
  readonly health: Health;
  /** Whether the member should be a voter. */
  isVoter = true;
  onSetAside: () => void = () => {};
  /** Called while the member cannot write for lack of space. */
  onNoSpace: () => void = () => {};
  sideFault: SideFault | null = null;
  isBusy = true;
  /** True keeps the member from starting. */
  isHeld = false;
  /** When the member last dropped a message for lack of disk space. */
  ignoredMs: number = Number.NEGATIVE_INFINITY;
  /** How often the member has stopped leading in order to wait for its disk. */
  haltsAsLeader = 0;
  /** A member counts as faulty in `ActiveFaults` until it has joined its cluster. */
  #endTrouble: () => void;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#dice = new Dice(options.seed);
    this.name = options.name;
    this.thresholds = { ...defaultThresholds, ...options.thresholds };
    this.#endTrouble = options.troubles.begin(options.name);
    this.peerUrl = peerUrlOf(options.name);
    const { name, world, diskMs } = options;
    this.health = new Health(name, world);
    this.volume = new Volume(`/nonexistent/${name}`, {
      clock: world.clock,
      random: this.#dice.random,
      faults: { diskMs, diskFailure: 0, syncFailure: 0, lostWrites: 0.4, looseSectors: 0.3 },
    });
  }

  get address(): string {
    return dialled(this.peerUrl);
  }

  get conditions(): readonly OpenProblem[] {
    return this.life?.running?.running.problems.open ?? [];
  }

  /** Whether the member serves clients, has its intended role in the membership, and knows of no corruption. */
  get isInItsRole(): boolean {
    const member = this.life?.offer?.member;
    if (!this.life?.isReady || !member?.takesPart || member.isCorrupt()) return false;
    const { voters, outgoing, learners } = member.replica.status().membership;
    const peers: readonly string[] = this.isVoter ? voters : learners;
    return outgoing.length === 0 && peers.includes(member.node);
  }

  /** Whether the member reports that it lags or cannot write for lack of space. */
  get asksForSpace(): boolean {
    return this.life?.awaitsSpace || this.conditions.some(({ key }) => key === 'space');
  }

  get keepsGarbage(): boolean {
    return this.conditions.some(({ key }) => key === 'space:garbage');
  }

  get hasAlarm(): boolean {
    return this.conditions.some(({ key }) => key === 'nospace');
  }

  start(): void {
    if (this.life !== null || this.isHeld) return;
    const { name, world } = this.#options;
    world.tell(`${name} starts`);
    const life: Life = {
      name,
      clock: new NodeClock({ clock: world.clock, rate: 1, deferMs: this.#dice.one([0, 0.05]) }),
      thresholds: {
        ...this.thresholds,
        onMode: (mode) => {
          if (mode === 'a revision is too large for a watch') life.counts.largeRevisions++;
          if (mode === 'the size is measured') life.counts.measurements++;
          if (mode === 'a message finds no space') this.ignoredMs = world.clock.now();
          if (mode === 'the member waits for space') this.onNoSpace();
          if (/^rewritten keys|finds no place/.test(mode)) life.counts.hastyCopies++;
          if (mode === 'a scrub finds all files intact') this.health.noteScrub();
          world.reach(mode);
        },
      },
      running: null,
      member: null,
      offer: null,
      isReady: false,
      isStopping: false,
      awaitsSpace: false,
      closers: new Set(),
      isTroubled: () =>
        this.life !== life ||
        life.isStopping ||
        this.volume.hasFailedWrite ||
        this.volume.hasFailedRead,
      counts: { snapshots: 0, largeRevisions: 0, measurements: 0, hastyCopies: 0 },
    };
    this.life = life;
    this.#run(life).then(
      (failure) => this.#noteEnd(life, failure),
      (error) => this.#noteEnd(life, `${messageOf(error)}`),
    );
  }

  /** Resolves when the member has exited, with the reason if it was a failure. */
  async #run(life: Life): Promise<string | null> {
    const { name, world, hosts } = this.#options;
    const { address, volume } = this;
    const dice = new Dice(this.#dice.seed());
    const host = simulatedHost({
      address,
      volume,
      hosts,
      clock: life.clock,
      dice,
      threads: new Threads(
        life.clock,
        () => this.sideFault,
        (what) =>
          world.break(
            'hung background I/O does not delay unrelated I/O',
            `${name} waits for ${what}`,
          ),
      ),
      isBusy: () => this.isBusy,
      timeOfDayMs: () => world.timeOfDayMs,
      followHealing: (settingAside) => {
        this.onSetAside();
        world.reach(
          life.running?.running.next.kind === 'setAside'
            ? 'a running member heals'
            : 'a member heals at its start',
        );
        return this.health.follow(settingAside);
      },
    });
    const args = [
      `--name=${name}`,
      `--data-dir=${volume.dataDir}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
    ];
    const parsed = parseMemberFlags([...args, ...this.#options.flags, ...this.ownFlags], {});
    const flags = { ...parsed, thresholds: life.thresholds };
    const log: Log = (...line) => this.#noteLine(life, ...line);
    life.running = await startIncarnations({
      flags,
      host,
      log,
      start: (callers) => this.#incarnate(life, { flags, host, log }, callers),
      readPeerTls: async () => null,
      discard: () => {
        for (const file of storeFilesAmong(volume.namesIn(volume.dataDir)))
          volume.remove(join(volume.dataDir, file));
      },
    });
    return await life.running.ended;
  }

  async #incarnate(
    life: Life,
    { flags, host, log }: Pick<Setup, 'flags' | 'host' | 'log'>,
    callers: readonly string[],
  ): Promise<Running> {
    const { name, world, onEffects } = this.#options;
    let isOpen = true;
    return await startMember({
      flags,
      host,
      log,
      bootstrap: await findBootstrap(flags, null, host, log, callers),
      registry: new Registry(),
      maxFiles: 10_000,
      peerTls: null,
      signedTokens: null,
      auditFile: null,
      onReady: () => {
        life.isReady = true;
        if (this.life === life) this.#endTrouble();
      },
      observer: {
        onDrain(effects) {
          onEffects(effects);
          if (!effects.some(({ kind }) => kind === 'restore')) return;
          life.counts.snapshots++;
          world.reach('a member installs a snapshot');
        },
      },
      front: {
        open: async (offer) => {
          life.member = offer.member;
          life.awaitsSpace = false;
          void offer.ready.then(() => {
            if (this.life === life && isOpen && !life.isStopping) life.offer = offer;
          });
          return [`http://${name}:2379`];
        },
        close: async () => {
          isOpen = false;
          closeFront(life);
        },
      },
    });
  }

  #noteLine(life: Life, ...[level, message, fields]: Parameters<Log>): void {
    const { name, world } = this.#options;
    if (this.life !== life) return;
    const isFailure = /has failed|cannot be read|malformed/.test(message);
    if (isFailure && life.isTroubled()) world.excuse('troubled');
    else if (isFailure)
      world.break('no task of a member fails', `${name}: ${message}: ${JSON.stringify(fields)}`);
    if (message === 'this member has replaced its previous incarnation')
      world.reach('a member replaces its previous incarnation');
    const leads = life.member !== null && life.member.replica.leader === life.member.node;
    if (message === 'the member waits for its disk' && leads) this.haltsAsLeader++;
    if (message === 'the member waits for disk space') {
      life.awaitsSpace = true;
      this.onNoSpace();
    }
    if (/quarantined files to free disk space/.test(message))
      world.reach('files that were set aside make room');
    if (message === 'deleted the quarantined files of earlier repairs') world.reach(message);
    if (message === 'this member is admitted to its cluster')
      this.#options.onAdmitted?.(`${fields?.['identity']}`);
    if (/member is damaged|damaged file is/.test(message))
      this.health.noteReport(`${message}: ${fields?.['cause']}`);
    if (/damaged.*written again/.test(message)) world.reach('a member writes a damaged file again');
    if (/do not prove that it belongs/.test(`${fields?.['cause']}`) && !this.health.hasJoined)
      world.clock.defer(() => this.#startAfresh(life));
    if (level !== 'info' || /elected|the keys/.test(message))
      world.tell(
        `  ${name} logs: ${message} ${level === 'info' ? show(fields ?? {}) : (fields?.['cause'] ?? fields?.['reason'] ?? '')}`,
      );
  }

  /** The operator's remedy for a new member that is corrupted before the cluster knows its directory. */
  #startAfresh(life: Life): void {
    if (this.life !== life) return;
    this.#options.world.tell(`an operator moves the directory of ${this.name} away`);
    this.#options.world.excuse('unknownDirectory');
    this.wipe();
    this.start();
  }

  #noteEnd(life: Life, failure: string | null): void {
    const { world } = this.#options;
    if (this.life !== life) return;
    if (failure !== null) this.#judgeFailure(life, failure);
    // After a failed sync, the page cache may have data that the disk lacks, until the machine restarts.
    this.kill(failure !== null);
    this.volume.repair();
    world.clock.after(restartMs, () => this.start());
  }

  #judgeFailure(life: Life, failure: string): void {
    const { name, world } = this.#options;
    world.tell(`  ${name} fails: ${failure}`);
    if (/ is damaged/.test(failure)) this.health.noteReport(failure);
    else if (/ENOSPC/.test(failure))
      world.break('no member exits for lack of space', `${name}: ${failure}`);
    else if (this.volume.hasFailedWrite) world.excuse('failedWrite');
    else if (life.running === null && this.volume.hasFailedRead) world.excuse('failedRead');
    else world.break('a running member exits only after a failed write', `${name}: ${failure}`);
  }

  /** Stops the member as SIGTERM does. The machine then restarts it. */
  stop(): void {
    const { name, life } = this;
    if (!life?.isReady) return;
    this.#options.world.tell(`${name} receives SIGTERM`);
    life.isStopping = true;
    life.closers.add(this.#options.troubles.begin(name));
    life.clock.perform(() => void life.running?.stop());
  }

  kill(isPowerCut: boolean): void {
    const { life } = this;
    if (life === null) return;
    const { name, world, hosts, troubles } = this.#options;
    world.tell(`${name} ${isPowerCut ? 'loses power' : 'exits'}`);
    this.life = null;
    this.#endTrouble();
    this.#endTrouble = troubles.begin(name);
    life.clock.end();
    life.offer = null;
    for (const close of life.closers) close();
    hosts.leave(this.address, isPowerCut);
    this.volume.kill(isPowerCut);
  }

  /** Wipes the data directory, and adds `--rejoin` for the next start. */
  loseDirectory(): void {
    this.wipe();
    this.#options.world.tell(`${this.name} gets an empty directory`);
    this.ownFlags = [...this.ownFlags, '--rejoin'];
  }

  wipe(): void {
    this.kill(false);
    this.volume.remove(this.volume.dataDir);
    this.health.noteWipe();
  }
}

function closeFront(life: Life): void {
  life.member = null;
  life.offer = null;
  life.isReady = false;
  for (const close of life.closers) close();
}

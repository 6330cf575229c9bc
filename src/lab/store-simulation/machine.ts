/** The machine of a member: its directory, and the process that runs on it. That process is the code of `serve`. */

import { messageOf } from '../../common/message-of.ts';
import { Registry } from '../../observe/metrics/index.ts';
import type { Effect } from '../../raft/index.ts';
import { findBootstrap } from '../../store/server/cluster/bootstrap.ts';
import { parseMemberFlags } from '../../store/server/config/flags.ts';
import { dialled } from '../../store/server/config/urls.ts';
import type { Log } from '../../store/server/log/logger.ts';
import { type Running, startMember } from '../../store/server/start/running.ts';
import type { Offer } from '../../store/server/start/setup.ts';
import { defaultThresholds, type Thresholds } from '../../store/tuning/thresholds.ts';
import type { Hosts } from '../simulation/hosts.ts';
import { NodeClock } from '../simulation/node-clock.ts';
import { SimulatedDisk } from '../simulation/simulated-disk.ts';
import { Dice } from './dice.ts';
import { type Directory, simulatedHost } from './host.ts';
import type { DrawnThresholds } from './thresholds.ts';
import type { Troubles } from './troubles.ts';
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
  /** Sees what the replica is about to do. */
  readonly onEffects: (effects: readonly Effect<unknown>[]) => void;
}

/** One run of a member's process. */
export interface Life {
  readonly name: string;
  readonly clock: NodeClock;
  readonly thresholds: Thresholds;
  running: Running | null;
  /** Null unless it takes calls. */
  offer: Offer | null;
  /** Whether it has joined its cluster. */
  isReady: boolean;
  isStopping: boolean;
  /** What closes the connections of its clients. */
  readonly closers: Set<() => void>;
  /** Whether an error of its disks, or its end, explains a failure. */
  readonly isTroubled: () => boolean;
  /** How often it has installed a snapshot, and has ended a watch for a revision that is too large. */
  readonly counts: { snapshots: number; largeRevisions: number };
}

export const peerUrlOf = (name: string): string => `http://${name}:2380`;

/** How soon a member that has ended by itself is started again, in milliseconds. */
const restartMs = 500;

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #options: MachineOptions;
  readonly #dice: Dice;
  directory: Directory;
  /** More flags for its next starts. */
  ownFlags: readonly string[] = [];
  life: Life | null = null;
  isBusy = true;
  /** A member has a trouble until it has joined its cluster. */
  #endTrouble: () => void;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#dice = new Dice(options.seed);
    this.name = options.name;
    this.#endTrouble = options.troubles.begin(options.name);
    this.address = dialled(peerUrlOf(options.name));
    this.directory = this.#newDirectory();
  }

  #newDirectory(): Directory {
    const { world, diskMs } = this.#options;
    const faults = { diskMs, diskFailure: 0, syncFailure: 0, lostWrites: 0.4, looseSectors: 0.3 };
    const disk = () => new SimulatedDisk({ clock: world.clock, random: this.#dice.random, faults });
    return {
      path: `/nonexistent/${this.name}`,
      log: disk(),
      tables: disk(),
      reads: { chance: 0, hasFailed: false },
      texts: new Map(),
    };
  }

  get #disks(): readonly SimulatedDisk[] {
    return [this.directory.log, this.directory.tables];
  }

  get #hasDiskFailed(): boolean {
    return this.directory.reads.hasFailed || this.#disks.some(({ hasFailed }) => hasFailed);
  }

  start(): void {
    if (this.life !== null) return;
    const { name, world, thresholds } = this.#options;
    world.tell(`${name} starts`);
    const life: Life = {
      name,
      clock: new NodeClock({ clock: world.clock, rate: 1, deferMs: this.#dice.one([0, 0.05]) }),
      thresholds: {
        ...defaultThresholds,
        ...thresholds,
        onMode: (mode) => {
          if (mode === 'a revision is too large for a watch') life.counts.largeRevisions++;
          world.reach(mode);
        },
      },
      running: null,
      offer: null,
      isReady: false,
      isStopping: false,
      closers: new Set(),
      isTroubled: () => this.life !== life || life.isStopping || this.#hasDiskFailed,
      counts: { snapshots: 0, largeRevisions: 0 },
    };
    this.life = life;
    this.#run(life).then(
      (failure) => this.#noteEnd(life, failure),
      (error) => this.#noteEnd(life, `${messageOf(error)}`),
    );
  }

  /** Resolves when the member has ended, with the reason if it was a failure. */
  async #run(life: Life): Promise<string | null> {
    const { name, world, hosts, onEffects } = this.#options;
    const { address, directory } = this;
    const dice = new Dice(this.#dice.seed());
    const host = simulatedHost({
      address,
      directory,
      hosts,
      clock: life.clock,
      dice,
      isBusy: () => this.isBusy,
    });
    const args = [
      `--name=${name}`,
      `--data-dir=${directory.path}`,
      `--initial-advertise-peer-urls=${peerUrlOf(name)}`,
      `--listen-peer-urls=${peerUrlOf(name)}`,
    ];
    const parsed = parseMemberFlags([...args, ...this.#options.flags, ...this.ownFlags], {});
    const flags = { ...parsed, thresholds: life.thresholds };
    const log: Log = (...line) => this.#noteLine(life, ...line);
    const running = await startMember({
      flags,
      host,
      log,
      bootstrap: await findBootstrap(flags, null, host, log),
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
          void offer.ready.then(() => {
            if (this.life === life && !life.isStopping) life.offer = offer;
          });
          return [`http://${name}:2379`];
        },
        close: async () => closeFront(life),
      },
    });
    life.running = running;
    return await running.ended;
  }

  #noteLine(life: Life, ...[level, message, fields]: Parameters<Log>): void {
    const { name, world } = this.#options;
    if (this.life !== life) return;
    const isFailure = /has failed|cannot be read|malformed/.test(message) && !life.isTroubled();
    if (isFailure)
      world.break('no task of a member fails', `${name}: ${message}: ${JSON.stringify(fields)}`);
    if (message === 'this member has replaced its previous incarnation')
      world.reach('a member replaces its previous incarnation');
    if (level !== 'info' || /elected|the keys/.test(message))
      world.tell(`  ${name} logs: ${message} ${level === 'info' ? show(fields ?? {}) : ''}`);
  }

  #noteEnd(life: Life, failure: string | null): void {
    const { name, world } = this.#options;
    if (this.life !== life) return;
    if (failure !== null && !this.#hasDiskFailed)
      world.break('only its disk ends a member', `${name}: ${failure}`);
    if (failure !== null) world.reach('a failing disk ends a member');
    // After a failed sync, the system's cache may have data that the disk lacks, until the machine restarts.
    this.kill(failure !== null);
    if (life.running?.wrongCluster) this.directory = this.#newDirectory();
    this.repairDisks();
    world.clock.after(restartMs, () => this.start());
  }

  kill(isPowerCut: boolean): void {
    const { life } = this;
    if (life === null) return;
    const { name, world, hosts, troubles } = this.#options;
    world.tell(`${name} ${isPowerCut ? 'loses power' : 'ends'}`);
    this.life = null;
    this.#endTrouble();
    this.#endTrouble = troubles.begin(name);
    life.clock.end();
    life.offer = null;
    for (const close of life.closers) close();
    hosts.leave(this.address, isPowerCut);
    this.directory.reads.hasFailed = false;
    for (const disk of this.#disks) {
      if (isPowerCut) disk.crash();
      else disk.kill();
    }
  }

  wipe(): void {
    this.kill(false);
    this.directory = this.#newDirectory();
  }

  repairDisks(): void {
    this.directory.reads.chance = 0;
    for (const disk of this.#disks) {
      disk.faults = { ...disk.faults, diskFailure: 0, syncFailure: 0 };
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    }
  }
}

function closeFront(life: Life): void {
  life.offer = null;
  life.isReady = false;
  for (const close of life.closers) close();
}

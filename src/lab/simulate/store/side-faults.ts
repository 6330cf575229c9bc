/**
 * Simulates a hanging side volume and unanswered DNS lookups. A simulated member has no backups or log files, so
 * stand-ins make their calls: through the real budget, into a model of Node.js's thread pool that the member's log also
 * needs.
 */

import { Lookups } from '../../../common/host-names.ts';
import { SideVolume } from '../../../common/side-volume.ts';
import { briefLane, SideWork } from '../../../common/side-work.ts';
import type { Clock } from '../../../replica/index.ts';
import { wait } from '../../../store/server/pauses.ts';

export type SideFault = 'a hanging side volume' | 'silent names';

export const isSideFault = (kind: string): boolean =>
  kind === 'a hanging side volume' || kind === 'silent names';

const sideFiles = ['backup', 'draft', 'log', 'audit', 'certificate'].map((name) => `/side/${name}`);

/** The names of members that are gone. */
const silentNames = ['gone1', 'gone2', 'gone3'];

/** How long glibc waits for a name server, in milliseconds. */
const silenceMs = 10_000;

/** How often the stand-ins work, and the limit for work that the fault must not delay. In milliseconds. */
const roundMs = 1000;

/** A thread pool with one queue. */
class Pool {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(threads: number) {
    this.#free = threads;
  }

  /** Runs a call that takes no time, as soon as a thread is free. */
  whenFree(call: () => void): void {
    if (this.#free > 0) call();
    else this.#waiting.push(call);
  }

  run(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve) =>
      this.whenFree(async () => {
        this.#free--;
        resolve(await work());
        this.#free++;
        while (this.#free > 0 && this.#waiting.length > 0) this.#waiting.shift()?.();
      }),
    );
  }
}

/** The threads of one process. */
export class Threads {
  readonly budget: SideWork;
  readonly #pool = new Pool(4);
  /** libuv gives lookups half of its threads. */
  readonly #forLookups = new Pool(2);
  readonly #lookups: Lookups;
  readonly #clock: Clock;
  readonly #fault: () => SideFault | null;

  /** @param onDelay called with the work that an unrelated fault has delayed */
  constructor(clock: Clock, fault: () => SideFault | null, onDelay: (what: string) => void) {
    this.budget = new SideWork(clock);
    this.#lookups = new Lookups(this.budget, clock);
    this.#clock = clock;
    this.#fault = fault;
    const demand = (what: string, work: Promise<unknown>): void =>
      void work.then(clock.after(roundMs, () => onDelay(what)));
    let hadFault = false;
    const round = (): void => {
      if (hadFault && fault() === null)
        demand('a volume that answers again', this.#write('/side/log'));
      hadFault = fault() !== null;
      if (!hadFault) return;
      for (const path of sideFiles) void this.#write(path);
      for (const name of silentNames) void this.#find(name);
      demand('another volume', this.#write('/sound/log'));
      demand('another name', this.#find('near'));
      demand(
        'a password',
        this.budget.run(briefLane, () => this.#pool.run(() => wait(clock, 50))),
      );
    };
    round();
    clock.every(roundMs, round);
  }

  /** A write of the log needs a thread. */
  whenFree(write: () => void): void {
    this.#pool.whenFree(write);
  }

  /** Without a fault, a lookup takes no time. */
  afterLookup(name: string, connect: () => void): void {
    if (this.#fault() === null) connect();
    else void this.#find(name).then(connect);
  }

  #find(name: string): Promise<unknown> {
    const isSilent = (): boolean => this.#fault() === 'silent names' && silentNames.includes(name);
    const ask = () => wait(this.#clock, isSilent() ? silenceMs : 1);
    const answer = async () => (isSilent() ? Promise.reject(new Error('EAI_AGAIN')) : [name]);
    const system = () => this.#forLookups.run(() => this.#pool.run(ask)).then(answer);
    return this.#lookups.find(name, system, () => ask().then(answer)).catch(() => {});
  }

  #write(path: string): Promise<void> {
    const [clock, isSide] = [this.#clock, sideFiles.includes(path)];
    const volume = new SideVolume(path, {
      clock,
      budget: this.budget,
      deviceOf: async () => Number(isSide),
    });
    const call = async (): Promise<void> => {
      while (isSide && this.#fault() === 'a hanging side volume') await wait(clock, 100);
    };
    return volume.run(() => this.#pool.run(call));
  }
}

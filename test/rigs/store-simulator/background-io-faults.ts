/**
 * Simulates faults of background I/O: a hung volume for backups and log files, and unanswered DNS lookups. A simulated
 * member has no backups or log files, so stubs issue that I/O. It goes through the real concurrency limiter into a
 * model of Node.js's thread pool, which the member's WAL also needs.
 */

import { AuxiliaryVolume } from '../../../src/common/auxiliary-volume.ts';
import { BackgroundIo, shortTaskLane } from '../../../src/common/background-io.ts';
import { HostResolver } from '../../../src/common/host-names.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { wait } from '../../../src/store/server/pauses.ts';

export type BackgroundIoFault = 'a hung backup volume' | 'DNS timeouts';

export const isBackgroundIoFault = (kind: string): boolean =>
  kind === 'a hung backup volume' || kind === 'DNS timeouts';

const auxiliaryFiles = ['backup', 'draft', 'log', 'audit', 'certificate'].map(
  (name) => `/side/${name}`,
);

/** The host names of removed members, whose DNS lookups time out. */
const unresolvableNames = ['gone1', 'gone2', 'gone3'];

/** How long glibc waits for a name server, in milliseconds. */
const dnsTimeoutMs = 10_000;

/** How often background I/O is issued during a fault. Unaffected I/O must also complete within this time. */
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

/** A model of the libuv thread pool of one member process. */
export class ThreadPoolModel {
  readonly budget: BackgroundIo;
  readonly #pool = new Pool(4);
  /** Limits DNS lookups to half of the thread pool, as libuv does. */
  readonly #lookupPool = new Pool(2);
  readonly #lookups: HostResolver;
  readonly #clock: Clock;
  readonly #fault: () => BackgroundIoFault | null;

  /** @param onDelay called with the name of an I/O operation that the fault should not have delayed, but did */
  constructor(
    clock: Clock,
    fault: () => BackgroundIoFault | null,
    onDelay: (what: string) => void,
  ) {
    this.budget = new BackgroundIo(clock);
    this.#lookups = new HostResolver(this.budget, clock);
    this.#clock = clock;
    this.#fault = fault;
    const expectInTime = (what: string, work: Promise<unknown>): void =>
      void work.then(clock.after(roundMs, () => onDelay(what)));
    let hadFault = false;
    const round = (): void => {
      if (hadFault && fault() === null)
        expectInTime('a write to a volume that has recovered', this.#write('/side/log'));
      hadFault = fault() !== null;
      if (!hadFault) return;
      for (const path of auxiliaryFiles) void this.#write(path);
      for (const name of unresolvableNames) void this.#lookUp(name);
      expectInTime('a write to a healthy volume', this.#write('/sound/log'));
      expectInTime('the DNS lookup of a resolvable name', this.#lookUp('near'));
      expectInTime(
        'a password hash',
        this.budget.run(shortTaskLane, () => this.#pool.run(() => wait(clock, 50))),
      );
    };
    round();
    clock.every(roundMs, round);
  }

  /** Runs a WAL write as soon as a thread is free. */
  whenFree(write: () => void): void {
    this.#pool.whenFree(write);
  }

  /** Calls `connect` after a simulated DNS lookup, which completes immediately unless a fault is active. */
  afterLookup(name: string, connect: () => void): void {
    if (this.#fault() === null) connect();
    else void this.#lookUp(name).then(connect);
  }

  #lookUp(name: string): Promise<unknown> {
    const isSilent = (): boolean =>
      this.#fault() === 'DNS timeouts' && unresolvableNames.includes(name);
    const ask = () => wait(this.#clock, isSilent() ? dnsTimeoutMs : 1);
    const answer = async () => (isSilent() ? Promise.reject(new Error('EAI_AGAIN')) : [name]);
    const system = () => this.#lookupPool.run(() => this.#pool.run(ask)).then(answer);
    return this.#lookups.find(name, system, () => ask().then(answer)).catch(() => {});
  }

  #write(path: string): Promise<void> {
    const [clock, isAuxiliary] = [this.#clock, auxiliaryFiles.includes(path)];
    const volume = new AuxiliaryVolume(path, {
      clock,
      budget: this.budget,
      deviceOf: async () => Number(isAuxiliary),
    });
    const call = async (): Promise<void> => {
      while (isAuxiliary && this.#fault() === 'a hung backup volume') await wait(clock, 100);
    };
    return volume.run(() => this.#pool.run(call));
  }
}

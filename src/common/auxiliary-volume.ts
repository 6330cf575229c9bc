/** A volume that holds backups, a log file or a certificate. It may be a network mount that hangs indefinitely. */

import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type BackgroundIo, backgroundIo, type Lane, volumeLane } from './background-io.ts';
import { systemTimers, type Timers } from './system-timers.ts';

/** A file system call has timed out. */
export class VolumeTimeoutError extends Error {
  override readonly name: string = 'VolumeTimeoutError';
}

export interface AuxiliaryVolumeOptions {
  /** The deadline of `call`, in milliseconds. */
  readonly limitMs: number;
  readonly clock: Timers;
  readonly budget: BackgroundIo;
  readonly deviceOf: (path: string) => Promise<number>;
}

/** How long a path's device ID is cached, in milliseconds. The ID changes if a volume is mounted there later. */
const deviceCacheMs = 10_000;

/** Returns the ID of the device that holds `path`, or its nearest ancestor if `path` does not exist yet. */
async function deviceOf(path: string): Promise<number> {
  const found = await stat(path).catch(() => null);
  return found?.dev ?? (dirname(path) === path ? 0 : deviceOf(dirname(path)));
}

const laneOf = (name: string | number): Lane =>
  volumeLane(hash('sha256', `${name}`, 'buffer').readUInt32BE() || 1);

export class AuxiliaryVolume {
  readonly path: string;
  readonly #options: AuxiliaryVolumeOptions;
  /** The background I/O queue for this path. Paths on the same device share a queue once their device is known. */
  #lane: Lane;
  #locating: Promise<void> | null = null;
  #locatedMs = Number.NEGATIVE_INFINITY;
  #overdueCalls = 0;

  constructor(path: string, options: Partial<AuxiliaryVolumeOptions> = {}) {
    this.path = path;
    this.#options = {
      limitMs: 3000,
      clock: systemTimers,
      budget: backgroundIo,
      deviceOf,
      ...options,
    };
    this.#lane = laneOf(path);
  }

  /** Queues work, without a deadline: see `BackgroundIo.run`. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    const { budget, clock, deviceOf } = this.#options;
    if (clock.now() - this.#locatedMs >= deviceCacheMs) {
      this.#locating ??= budget.run(this.#lane, async () => {
        this.#lane = laneOf(await deviceOf(this.path));
        this.#locatedMs = clock.now();
        this.#locating = null;
      });
      await this.#locating;
    }
    return budget.run(this.#lane, work);
  }

  /**
   * Queues file system work with a deadline. Work still queued at the deadline is not started.
   *
   * @throws VolumeTimeoutError
   */
  call<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.withDeadline(() =>
      this.run(() => (this.#overdueCalls > 0 ? Promise.reject(this.timeoutError()) : work())),
    );
  }

  /**
   * Applies the deadline to work queued with `run`.
   *
   * @throws VolumeTimeoutError after the deadline, or immediately while earlier work is overdue
   */
  async withDeadline<Result>(begin: () => Promise<Result>): Promise<Result> {
    if (this.#overdueCalls > 0) throw this.timeoutError();
    const running = begin();
    return new Promise((resolve, reject) => {
      const cancel = this.#options.clock.after(this.#options.limitMs, () => {
        this.#overdueCalls++;
        void Promise.allSettled([running]).then(() => this.#overdueCalls--);
        reject(this.timeoutError());
      });
      running.finally(cancel).then(resolve, reject);
    });
  }

  /** Builds the timeout error, which says whether this volume or another one is hanging. */
  timeoutError(): VolumeTimeoutError {
    const { budget, limitMs } = this.#options;
    const what =
      budget.heldBy(this.#lane) > 0
        ? `the volume of ${this.path} has not responded`
        : `I/O on ${this.path} has been blocked by other unresponsive volumes`;
    return new VolumeTimeoutError(`${what} for more than ${limitMs / 1000} seconds`);
  }
}

/**
 * Reads all files of a running node periodically, so that corruption is found before the data is needed, and while the
 * other nodes still have it. (ZFS calls this a scrub.)
 */

import { type BackgroundIo, backgroundIo } from '../../common/background-io.ts';
import {
  corruptionOf,
  type FileCorruption,
  type ScrubStep,
} from '../../persistence/integrity/file-corruption.ts';
import type { Clock } from '../../replica/index.ts';

export interface ScrubPace {
  /** The approximate number of bytes that the scrub reads at a time. */
  readonly scrubStepBytes: number;
  /** The maximum read rate of a background scrub. */
  readonly scrubBytesPerSecond: number;
  /** The minimum pause between two background scrubs. The first scrub starts after a tenth of this time. */
  readonly scrubPauseMs: number;
}

const defaultScrubPace: ScrubPace = {
  scrubStepBytes: 512 * 1024,
  scrubBytesPerSecond: 16 * 1024 * 1024,
  scrubPauseMs: 10_000,
};

/** Verifies a set of files, reading about `stepBytes` per iteration. Throws on the first corruption. */
export type FileCheck = (stepBytes: number) => AsyncIterable<ScrubStep>;

export interface ScrubOptions {
  readonly clock: Clock;
  /** The scheduler that limits the scrub's use of the thread pool. Defaults to the process-wide one. */
  readonly budget?: BackgroundIo;
  readonly pace?: ScrubPace;
  /** Called whenever a scrub finds corruption. */
  readonly onCorruption: (corruption: FileCorruption) => void;
  /** Called when the scrub has repaired a corrupt file by rewriting it from memory. */
  readonly onRepaired: (corruption: FileCorruption) => void;
  /** Called when a scrub has found all files intact, with the time at which that scrub began. */
  readonly onIntact?: (beganMs: number) => void;
  /** Called when a scrub fails for a reason other than corruption, such as an I/O error. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * After each step of `scrubStepBytes`, a background scrub sleeps for at least the step's duration times this factor, so
 * that it puts less load on a slow host.
 */
const stepPauseFactor = 9;

/**
 * Caps the step duration that is multiplied by `stepPauseFactor`. A step that takes longer has probably spent most of
 * that time queued behind other work.
 */
const maxStepMs = 20;

/** The pause between scrubs is this factor times the duration of one rate-limited scrub, but at most an hour. */
const passPauseFactor = 3;
const maxPauseMs = 3600_000;

export class Scrubber {
  readonly #options: ScrubOptions;
  readonly #pace: ScrubPace;
  /** The callers of `checkNow` that are waiting for the next scrub to finish. */
  readonly #waiters: (() => void)[] = [];
  #running: Promise<void> | null = null;
  #isStopped = false;
  #wake = (): void => {};
  #readBytes = 0;
  #passes = 0;
  #lastPassMs: number | null = null;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#pace = options.pace ?? defaultScrubPace;
  }

  /** The total number of bytes read by all scrubs. */
  get readBytes(): number {
    return this.#readBytes;
  }

  /** The number of completed scrubs that found all files intact. */
  get passes(): number {
    return this.#passes;
  }

  /** When the last scrub that found all files intact finished, or null if none has yet. */
  get lastPassMs(): number | null {
    return this.#lastPassMs;
  }

  /**
   * Starts scrubbing. Call it once all files are open.
   *
   * @param checks the file checks that each scrub runs in order, stopping at the first error
   */
  begin(checks: readonly FileCheck[]): void {
    this.#running ??= this.#run(checks);
  }

  /**
   * Starts an unthrottled scrub, and resolves once it has either verified all files or reported corruption. A scrub
   * that fails for any other reason is retried. After `stop`, the promise never resolves.
   */
  checkNow(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
      this.#wake();
    });
  }

  /** Stops scrubbing, and resolves once no read is in progress. Call it before closing the files. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#wake();
    await this.#running;
  }

  async #run(checks: readonly FileCheck[]): Promise<void> {
    const { scrubPauseMs } = this.#pace;
    if (this.#waiters.length === 0) await this.#pause(scrubPauseMs / 10);
    while (!this.#isStopped) {
      const waiters = this.#waiters.splice(0);
      const bytesBefore = this.#readBytes;
      const hasResult = await this.#pass(checks, waiters.length > 0);
      if (hasResult) for (const resolve of waiters.splice(0)) resolve();
      if (waiters.length > 0) {
        this.#waiters.push(...waiters);
        await this.#pause(scrubPauseMs / 10);
      } else if (this.#waiters.length === 0) {
        const pauseMs = Math.min(
          maxPauseMs,
          passPauseFactor * this.#msFor(this.#readBytes - bytesBefore),
        );
        await this.#pause(Math.max(scrubPauseMs, pauseMs));
      }
    }
  }

  /** Runs one scrub. Returns true if it was conclusive, that is, it verified all files or found corruption. */
  async #pass(checks: readonly FileCheck[], isUnthrottled: boolean): Promise<boolean> {
    const { clock, budget = backgroundIo, onCorruption, onRepaired, onFailure } = this.#options;
    const { scrubStepBytes } = this.#pace;
    const isOver = (): boolean => this.#isStopped || (!isUnthrottled && this.#waiters.length > 0);
    const beganMs = clock.now();
    let lastPause = { atMs: beganMs, atBytes: this.#readBytes };
    try {
      for (const check of checks) {
        for await (const { bytes, repaired } of budget.steps(check(scrubStepBytes))) {
          this.#readBytes += bytes;
          if (repaired !== undefined) onRepaired(repaired);
          // Sleep only after `scrubStepBytes` have been read in total, not after every small file.
          const stepBytes = this.#readBytes - lastPause.atBytes;
          if (!isUnthrottled && !isOver() && stepBytes >= scrubStepBytes) {
            const tookMs = Math.min(clock.now() - lastPause.atMs, maxStepMs);
            await this.#pause(Math.max(stepPauseFactor * tookMs, this.#msFor(stepBytes)));
            lastPause = { atMs: clock.now(), atBytes: this.#readBytes };
          }
          if (isOver()) return false;
        }
      }
      this.#passes++;
      this.#lastPassMs = clock.now();
      this.#options.onIntact?.(beganMs);
      return true;
    } catch (error) {
      if (this.#isStopped) return false;
      const corruption = corruptionOf(error);
      if (corruption === null) onFailure(error);
      else onCorruption(corruption);
      return corruption !== null;
    }
  }

  #msFor(bytes: number): number {
    return (1000 * bytes) / this.#pace.scrubBytesPerSecond;
  }

  /** Sleeps for `ms`, or until `checkNow` or `stop` is called. */
  async #pause(ms: number): Promise<void> {
    if (this.#isStopped) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.clock.after(ms, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}

/**
 * Reads all files of a running node periodically, so that corruption is found before the data is needed, and while the
 * other nodes still have it. (ZFS calls this a scrub.)
 */

import { type BackgroundIo, backgroundIo } from '../common/background-io.ts';
import { damageOf, type FileDamage, type ScrubStep } from '../persistence/file-damage.ts';
import type { Clock } from '../replica/index.ts';

export interface ScrubPace {
  /** About how many bytes one step reads. */
  readonly scrubStepBytes: number;
  /** The rate limit of a background pass. */
  readonly scrubBytesPerSecond: number;
  /** The minimum pause between two background passes. The first pass begins after a tenth of it. */
  readonly scrubPauseMs: number;
}

const defaultScrubPace: ScrubPace = {
  scrubStepBytes: 512 * 1024,
  scrubBytesPerSecond: 16 * 1024 * 1024,
  scrubPauseMs: 10_000,
};

/** Reads some files, and throws at the first corruption. */
export type FileCheck = (stepBytes: number) => AsyncIterable<ScrubStep>;

export interface ScrubOptions {
  readonly clock: Clock;
  /** Default: the process-wide background I/O budget. */
  readonly budget?: BackgroundIo;
  readonly pace?: ScrubPace;
  /** Called in each pass that finds corruption. */
  readonly onDamage: (damage: FileDamage) => void;
  /** A damaged file was written again from memory. */
  readonly onRepaired: (damage: FileDamage) => void;
  /** A pass has found all files intact. */
  readonly onIntact?: (beganMs: number) => void;
  /** A pass has failed for a reason other than corruption, such as an I/O error. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * In a background pass, the pause after a step is this multiple of its duration, so a busy or slow machine scrubs less.
 */
const stepPauseFactor = 9;

/** The cap on a step's measured duration. A longer step has mostly waited for other work. */
const maxStepMs = 20;

/** The pause after a pass is this multiple of the pass's duration at the rate limit, but at most an hour. */
const passPauseFactor = 3;
const maxPauseMs = 3600_000;

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #pace: ScrubPace;
  /** The callers of `checkNow` that wait for the next pass. */
  readonly #callers: (() => void)[] = [];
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

  /** How many bytes all passes have read. */
  get readBytes(): number {
    return this.#readBytes;
  }

  /** How many passes have found all files intact. */
  get passes(): number {
    return this.#passes;
  }

  /** The end time of the last pass that found all files intact. Null before the first. */
  get lastPassMs(): number | null {
    return this.#lastPassMs;
  }

  /**
   * Starts scrubbing. Call it once all files are open.
   *
   * @param checks a pass runs them in this order, and ends at the first error
   */
  begin(checks: readonly FileCheck[]): void {
    this.#running ??= this.#run(checks);
  }

  /**
   * Starts a new pass at full speed, and resolves once it has ended and reported its result. A failed pass is repeated,
   * so this never resolves with unread files. After `stop`, it does not resolve at all.
   */
  checkNow(): Promise<void> {
    return new Promise((resolve) => {
      this.#callers.push(resolve);
      this.#wake();
    });
  }

  /** Resolves when no file is in use. Call it before the files are closed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#wake();
    await this.#running;
  }

  async #run(checks: readonly FileCheck[]): Promise<void> {
    const { scrubPauseMs } = this.#pace;
    if (this.#callers.length === 0) await this.#pause(scrubPauseMs / 10);
    while (!this.#isStopped) {
      const callers = this.#callers.splice(0);
      const bytesBefore = this.#readBytes;
      const hasResult = await this.#pass(checks, callers.length > 0);
      if (hasResult) for (const resolve of callers.splice(0)) resolve();
      if (callers.length > 0) {
        this.#callers.push(...callers);
        await this.#pause(scrubPauseMs / 10);
      } else if (this.#callers.length === 0) {
        const pauseMs = Math.min(
          maxPauseMs,
          passPauseFactor * this.#msFor(this.#readBytes - bytesBefore),
        );
        await this.#pause(Math.max(scrubPauseMs, pauseMs));
      }
    }
  }

  /** @returns whether the pass has read all files, or found corruption */
  async #pass(checks: readonly FileCheck[], isQuick: boolean): Promise<boolean> {
    const { clock, budget = backgroundIo, onDamage, onRepaired, onFailure } = this.#options;
    const { scrubStepBytes } = this.#pace;
    const isOver = (): boolean => this.#isStopped || (!isQuick && this.#callers.length > 0);
    const beganMs = clock.now();
    let lastPause = { atMs: beganMs, atBytes: this.#readBytes };
    try {
      for (const check of checks) {
        for await (const { bytes, repaired } of budget.steps(check(scrubStepBytes))) {
          this.#readBytes += bytes;
          if (repaired !== undefined) onRepaired(repaired);
          // Small files share a step.
          const stepBytes = this.#readBytes - lastPause.atBytes;
          if (!isQuick && !isOver() && stepBytes >= scrubStepBytes) {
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
      const damage = damageOf(error);
      if (damage === null) onFailure(error);
      else onDamage(damage);
      return damage !== null;
    }
  }

  #msFor(bytes: number): number {
    return (1000 * bytes) / this.#pace.scrubBytesPerSecond;
  }

  /** Pauses. `checkNow` and `stop` end the pause early. */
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

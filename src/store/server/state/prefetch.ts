/**
 * Loads the keys that the next commands read, if they are on disk. Each short command is then applied in one step, as
 * in memory.
 */

import { LoadTooLarge } from '../../../lsm/index.ts';
import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import { needsOf } from '../../mvcc/needs.ts';
import type { LoadedVersions } from '../../mvcc/versions.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { commandsIn } from '../machine/batch.ts';
import { pauses } from '../pauses.ts';
import { countKeys } from './long-commands.ts';
import { type Outline, outlineOf } from './outline.ts';

export class Prefetch {
  readonly #thresholds: Thresholds;
  /** See `KeyStorage`. */
  isUnprepared = false;
  #loaded: LoadedVersions | null = null;
  /** The prepared commands that will be applied in steps. */
  #long: readonly Uint8Array[] = [];
  /** How many keys the short commands since the last long one have touched. */
  #touchedKeys = 0;
  /** How many of the prepared commands are not applied yet. */
  #waitingCommands = 0;
  readonly pause: () => Promise<void> | null;

  /** Short commands touch at most `shortKeys` without a pause, and load at most `cacheBytes` together. */
  constructor(thresholds: Thresholds, loop: EventLoop) {
    this.#thresholds = thresholds;
    this.pause = pauses(loop);
  }

  /** Loads the keys that the next commands of the log read. Returns null if no wait is needed. */
  prepare(keyspace: Keyspace, logged: readonly Uint8Array[]): Promise<void> | null {
    const commands = logged.flatMap(commandsIn);
    this.#waitingCommands = commands.length;
    if (commands.length === 0) return null;
    const outlines = commands.map(outlineOf);
    const load = (counts: readonly number[]): Promise<void> | null => {
      this.#touchedKeys = 0;
      this.isUnprepared = false;
      const areLong = counts.map((count) => !this.#fits(count));
      this.#long = commands.filter((_, at) => areLong[at]);
      const short = outlines.filter((_, at) => !areLong[at]);
      const long = outlines.filter((_, at) => areLong[at]);
      const loading = this.#load(keyspace, short, long, this.#thresholds.cacheBytes);
      return loading?.catch((error: unknown) => loadLess(error) ?? undefined) ?? null;
    };
    /** Several writes are prepared one by one, and a single one is applied in steps. */
    const loadLess = (error: unknown): Promise<void> | null => {
      if (!(error instanceof LoadTooLarge)) throw error;
      this.#thresholds.onMode?.('a load is too large');
      this.isUnprepared = commands.length > 1;
      if (this.isUnprepared) return null;
      this.#long = commands;
      return this.#load(keyspace, [], outlines, Number.POSITIVE_INFINITY);
    };
    const counts = outlines.map((outline) => countKeys(keyspace, outline));
    if (counts.every((count) => typeof count === 'number')) return load(counts);
    return Promise.all(counts).then((known) => load(known) ?? undefined);
  }

  /** Adds a command's keys to `#touchedKeys`. Returns false instead if that would exceed the limit. */
  #fits(keys: number): boolean {
    if (this.#touchedKeys + keys > this.#thresholds.shortKeys) return false;
    this.#touchedKeys += keys;
    return true;
  }

  #load(
    { versions, leases }: Keyspace,
    short: readonly Outline[],
    long: readonly Outline[],
    maxBytes: number,
  ): Promise<void> | null {
    if (versions.load === undefined) return null;
    // If an earlier one of these commands attaches a key to such a lease, that command already loads the key.
    const leased = short
      .flatMap(({ endedLeases = [] }) => endedLeases)
      .flatMap((id) => [...(leases.get(id)?.keys ?? [])]);
    const loading = versions.load(needsOf(short, leased, long), maxBytes);
    if (loading instanceof Promise) return loading.then((loaded) => this.#take(loaded));
    this.#take(loading);
    return null;
  }

  /** Begins a command that must be applied in steps. Returns false for all other commands. */
  beginLong(keyspace: Keyspace, command: Uint8Array): boolean {
    // In memory, keys are counted at once, and nothing is prepared.
    if (!keyspace.isOnDisk) {
      if (this.#fits(countKeys(keyspace, outlineOf(command)) as number)) return false;
      this.#touchedKeys = 0;
      return true;
    }
    if (!this.#long.some((long) => Buffer.compare(long, command) === 0)) return false;
    // Loaded versions retain every later write, so release them unless a put may need them. The following commands
    // are prepared again.
    const { requestTxn, requestPut } = outlineOf(command);
    if (requestTxn !== undefined || requestPut !== undefined) return true;
    this.release();
    return true;
  }

  /**
   * Called after each command. Otherwise the loaded versions would keep every later write of background work in memory.
   */
  leave(): void {
    if (--this.#waitingCommands === 0) this.release();
  }

  /** Forgets what is loaded. */
  release(): void {
    this.#loaded?.release();
    this.#loaded = null;
  }

  #take(loaded: LoadedVersions): void {
    this.#loaded?.release();
    this.#loaded = loaded;
  }

  /** Makes the maps read from the loaded versions. A read may have switched them since the last command. */
  enter(): void {
    this.#loaded?.enter();
  }
}

/**
 * The `space` fault: some members have a small disk for the whole test. Clients repeatedly fill it, and then delete
 * keys and compact, as the store's warning advises. Sometimes another (simulated) program takes the remaining space.
 * A member with a full disk can fall behind the majority. If it logs that it cannot catch up, the disks are enlarged.
 */

import { randomBytes } from 'node:crypto';
import { randomTarget } from '../../../src/lab/model/faults/targets.ts';
import { ballastPrefix } from './ballast.ts';
import { usedBytes } from './disk-limit.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { deletePrefix, isNoSpace, putLarge, revisionOf } from './gateway.ts';
import { until } from './sleep.ts';

const mebibyte = 2 ** 20;

/** The size of a small disk, in MiB. */
const sizeMebibytes = { min: 16, max: 32 } as const;

const valueBytes = 256 * 1024;

/** Several clients write at once, so that writes are in flight when the disk becomes full. */
const clientCount = 3;

/** Compacts up to a revision. Resolves to whether the compaction succeeded. */
export type Compact = (revision: number) => Promise<boolean>;

export class SmallDisks {
  readonly #context: FaultContext;
  readonly #names: readonly string[];
  #sizeBytes: number;
  #keyCount = 0;

  /** Gives a random subset of the members a small disk. Must be called before the members start. */
  constructor(context: FaultContext) {
    const { members, rng } = context;
    this.#context = context;
    this.#names = randomTarget(members.names, rng).nodes;
    this.#sizeBytes = mebibyte * rng.integer(sizeMebibytes.min, sizeMebibytes.max + 1);
    this.#limit(false);
  }

  /** Fills the small disks, and frees space again. Resolves when their members accept writes. */
  async fill(compact: Compact, { pause, isOver }: FaultTiming): Promise<void> {
    const context = this.#context;
    const isTaken = context.rng.pick([true, false]);
    const disks = `the ${this.#sizeBytes / mebibyte} MiB disks of ${this.#names.join(', ')}`;
    const other = isTaken ? ', and another program uses the remaining space' : '';
    const recordEnd = context.recordFault('space', `clients fill ${disks}${other}`, []);
    let isLate = false;
    // Limit the time spent filling the disks. Otherwise, if other faults slow down the writes, filling could take the
    // rest of the test.
    if (!context.isOnly('space')) {
      void pause()
        .then(pause)
        .then(pause)
        .then(() => {
          isLate = true;
        });
    }
    const filled = await this.#write(() => isLate || isOver());
    this.#limit(isTaken);
    await pause();
    const freeing = this.#free(compact);
    // If other faults are enabled, deleting keys may be impossible until a lagging member has the space to catch up. So
    // wait only a limited time for the deletion, and then release the space that another (simulated) program occupies.
    await (context.isOnly('space') ? freeing : Promise.race([freeing, pause()]));
    this.#limit(false);
    await freeing;
    // The cluster must accept writes again before any disk is enlarged.
    const anyAcceptsWrites = () => context.acceptsWrites(context.rng.pick(context.members.names));
    await until(context.clock, anyAcceptsWrites, context.isStopped);
    let enlarged = '';
    for (const name of this.#names) {
      const hasRecovered = async (): Promise<boolean> => {
        if (await context.acceptsWrites(name)) return true;
        if (enlarged === '' && this.#staysBehind(name)) {
          enlarged = `; ${name} lagged until its disk was enlarged`;
          this.#sizeBytes *= 2;
          this.#limit(false);
        }
        return false;
      };
      if (!(await until(context.clock, hasRecovered, context.isStopped))) return;
    }
    recordEnd(`${filled}, and writes resumed after a deletion and a compaction${enlarged}`);
  }

  /** Whether a member has warned that it lacks the space to catch up, and has not logged its recovery since. */
  #staysBehind(name: string): boolean {
    const lines = this.#context.members.logs.linesOf(name);
    const last = lines.findLast((line) => /and (stays behind|cannot catch up)/.test(line));
    return last?.includes('"level":"warn"') ?? false;
  }

  /**
   * Applies the size limit to the small disks. With `isTaken`, another (simulated) program occupies all space that is
   * currently free.
   */
  #limit(isTaken: boolean): void {
    const { members } = this.#context;
    const sizeBytes = this.#sizeBytes;
    for (const name of this.#names) {
      const directory = members.dataDirOf(name);
      const takenBytes = isTaken ? sizeBytes - usedBytes(directory) : 0;
      members.limitDisk(name, { directory, sizeBytes, takenBytes });
    }
  }

  /**
   * Writes until the store returns NOSPACE, or has accepted more data than fits on a small disk. The latter is allowed
   * if only a minority of the members has small disks. Returns a description of the outcome.
   */
  async #write(isOver: FaultTiming['isOver']): Promise<string> {
    const context = this.#context;
    let bytes = 0;
    let isRefused = false;
    const writeOne = async (): Promise<boolean> => {
      const key = `${ballastPrefix}${this.#keyCount++}`;
      // Random bytes cannot be compressed.
      const value = randomBytes((valueBytes * 3) / 4).toString('base64');
      const error = await putLarge(context.rng.pick(context.members.endpoints), key, value).catch(
        String,
      );
      if (isNoSpace(error)) isRefused = true;
      // A put that has timed out may take space, too.
      else if (error === undefined || /timed out|timeout/.test(error)) bytes += valueBytes;
      return isRefused || bytes > this.#sizeBytes;
    };
    const write = (): Promise<boolean> => until(context.clock, writeOne, isOver);
    await Promise.all(Array.from({ length: clientCount }, write));
    return `${isRefused ? 'NOSPACE was returned' : 'the clients stopped'} after about ${Math.round(bytes / mebibyte)} MiB`;
  }

  async #free(compact: Compact): Promise<void> {
    const context = this.#context;
    let revision: number | null = null;
    const attempt = async (): Promise<boolean> => {
      const endpoint = context.rng.pick(context.members.endpoints);
      revision ??= await deletePrefix(endpoint, ballastPrefix).catch(async (error) => {
        // An earlier deletion that timed out may have used up the remaining space. Compact, as the error message
        // advises, and retry.
        if (String(error).includes('Compact the history'))
          await revisionOf(endpoint).then(compact, () => {});
        return null;
      });
      return revision !== null && (await compact(revision));
    };
    await until(context.clock, attempt, context.isStopped);
  }
}

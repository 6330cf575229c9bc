/** A simulated disk with what the engine uses besides: hard links, and reads that take time or fail. */

import type { Clock } from '../../replica/index.ts';
import type { Disk, ReadableFile } from '../../storage/disk.ts';
import { mountDisk } from '../simulation/mounted-disk.ts';
import type { SimulatedDisk } from '../simulation/simulated-disk.ts';
import type { Dice } from './dice.ts';

export interface ReadFaults {
  /** The chance that a read fails. */
  chance: number;
  /** Whether one has, in the present life of the process. */
  hasFailed: boolean;
}

/**
 * @param clock of the process, so that nothing ends after it
 * @param turnMs a read takes some turns of the event loop
 */
export function mountTableDisk(
  disk: SimulatedDisk,
  faults: ReadFaults,
  clock: Clock,
  dice: Dice,
  turnMs: () => number,
): Disk {
  const mounted = mountDisk(disk);
  /** The chance that the system's cache has what is read. */
  const cachedChance = dice.one([0, 0.7, 1]);
  const openToRead = async (name: string): Promise<ReadableFile> => {
    // As on Linux, an open file stays readable without its name.
    const file = disk.file(name);
    let isClosed = false;
    const readNow = (offset: number, length: number, into?: Uint8Array): Uint8Array => {
      if (isClosed) throw new Error(`EBADF: ${name} is closed`);
      if (faults.chance > 0 && dice.chance(faults.chance)) {
        faults.hasFailed = true;
        throw Object.assign(new Error('EIO: read failed'), { code: 'EIO' });
      }
      const bytes = file.read(offset, length);
      into?.set(bytes);
      return into?.subarray(0, bytes.length) ?? bytes;
    };
    return {
      async read(offset, length, into) {
        const bytes = readNow(offset, length, into);
        await new Promise<void>((resolve) => clock.after(turnMs() * dice.below(6), resolve));
        return bytes;
      },
      readAtOnce: (...read) =>
        faults.chance === 0 && dice.chance(cachedChance) && !isClosed ? readNow(...read) : null,
      async close() {
        isClosed = true;
      },
    };
  };
  const link = async (from: string, to: string): Promise<void> =>
    disk.changeNames([to, disk.file(from)]);
  return Object.assign(mounted, { openToRead }, dice.chance(0.8) && { link });
}

/**
 * A simulated disk with the extra features that a member uses: hard links, sync latency metrics, and reads that take
 * time or fail.
 */

import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import type { Disk, DiskFile, ReadableFile } from '../../../src/persistence/disk/disk.ts';
import type { DiskObserver } from '../../../src/persistence/index.ts';
import type { Clock } from '../../../src/replica/index.ts';
import type { ThreadPoolModel } from './background-io-faults.ts';
import type { Volume } from './volume.ts';

export interface Mount {
  readonly volume: Volume;
  /** The process's clock. It stops at a crash, so no disk operation completes afterwards. */
  readonly clock: Clock;
  readonly threads: ThreadPoolModel;
  readonly rng: Rng;
  /** The duration of one event loop turn. An SSTable read takes several turns. */
  readonly turnMs: () => number;
}

export function mountFolder(
  { volume, clock, threads }: Mount,
  path: string,
  observer?: DiskObserver,
): Disk {
  const folder = volume.folder(path);
  const reliable = mountDisk(folder);
  const timed = (file: DiskFile): DiskFile => {
    const persist = file.persist.bind(file);
    file.persist = (data, position, done) => {
      const startMs = clock.now();
      threads.whenFree(() =>
        persist(data, position, (failure) => {
          if (failure === null) observer?.onPersisted?.(data.length, 0, clock.now() - startMs);
          done(failure);
        }),
      );
    };
    return file;
  };
  return Object.assign(mountDisk(folder), {
    path,
    list: () => reliable.list().then((names) => volume.read(names, path)),
    read: (...part) => reliable.read(...part).then((bytes) => volume.read(bytes)),
    open: (name) => reliable.open(name).then(timed),
  } satisfies Partial<Disk>);
}

export function mountTables(mount: Mount, path: string): Disk {
  const { volume, clock, rng, turnMs } = mount;
  const disk = volume.folder(path);
  /** The chance that a read hits the page cache. */
  const cachedChance = rng.pick([0, 0.7, 1]);
  const openToRead = async (name: string): Promise<ReadableFile> => {
    // As on Linux, an open file stays readable after it is unlinked.
    const file = disk.file(name);
    let isClosed = false;
    const readNow = (offset: number, length: number, into?: Uint8Array): Uint8Array => {
      if (isClosed) throw new Error(`EBADF: ${name} is closed`);
      const bytes = volume.read(file.read(offset, length));
      into?.set(bytes);
      return into?.subarray(0, bytes.length) ?? bytes;
    };
    return {
      async read(offset, length, into) {
        const bytes = readNow(offset, length, into);
        volume.hungReads++;
        await new Promise<void>((resolve) =>
          volume.clock.perform(() => {
            volume.hungReads--;
            clock.after(turnMs() * rng.below(6), resolve);
          }),
        );
        return bytes;
      },
      readAtOnce: (...read) =>
        volume.readFailure === 0 && rng.chance(cachedChance) && !isClosed ? readNow(...read) : null,
      async close() {
        isClosed = true;
      },
    };
  };
  const link = async (from: string, to: string): Promise<void> =>
    disk.changeNames([to, disk.file(from)]);
  return Object.assign(mountFolder(mount, path), { openToRead }, rng.chance(0.8) && { link });
}

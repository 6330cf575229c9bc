/** A simulated `Host`, which provides the file system, wall clock and random IDs of one process. */

import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import type { Host } from '../../../src/library/host.ts';
import type { Volume } from '../store-simulator/volume.ts';
import type { World } from './world.ts';

/**
 * A low minimum snapshot interval, so that a short run can reach the log size limit, which is derived from this
 * interval.
 */
export const minSnapshotInterval = { snapshotEntries: 100, snapshotBytes: 0 };

/** The wall clock runs this much faster, so that a node never reaches its daily limit of automatic repairs. */
const timeOfDayRate = 100_000;

/** @param isAlive false when the process has crashed. Its disk operations then never complete */
export function simulatedHost(
  { clock, rng, plan }: World,
  volume: Volume,
  isAlive: () => boolean,
  warn: Host['warn'],
): Host {
  const act = <Value>(action: () => Value): Promise<Value> =>
    new Promise((resolve) => isAlive() && resolve(action()));
  return {
    warn,
    minSnapshotInterval,
    heap: () => ({ usedBytes: 0, maxBytes: plan.heapBytes }),
    createId: () => rng.bytes(16).toString('hex'),
    timeOfDayMs: () => timeOfDayRate * clock.now(),
    disk: (path) => Object.assign(mountDisk(volume.folder(path), isAlive), { path }),
    namesIn: (folder) => act(() => volume.namesIn(folder)),
    create: (folder) => act(() => volume.folder(folder)),
    rename: (from, to) => act(() => volume.rename(from, to)),
    remove: (path) => act(() => volume.remove(path)),
    isFolder: (path) => act(() => volume.namesIn(path).length > 0),
    // No process holds the directory lock, because the simulation stops a node before restoring from its files.
    lockHolderOf: async () => null,
    async openFile(path) {
      const file = volume.file(path);
      if (file === undefined) throw new Error(`${path} is not a file`);
      return {
        stat: async () => ({ size: file.length }),
        async read(buffer, offset, length, position) {
          const bytes = file.read(position, length);
          buffer.set(bytes, offset);
          return { bytesRead: bytes.length };
        },
        async close() {},
      };
    },
  };
}

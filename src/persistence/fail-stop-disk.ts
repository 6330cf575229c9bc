/**
 * A disk that refuses all operations after `syncNames` has failed once. A later sync that succeeds
 * does not make up for the failed one, and it is unknown which names were lost. The segment that is
 * written next may be among them. (Rebello and others, "Can Applications Recover from fsync
 * Failures?", 2020)
 */

import { type Disk, type DiskFile, pathIn } from './disk.ts';

export function failStopDisk(disk: Disk): Disk {
  const openToRead = disk.openToRead?.bind(disk);
  const link = disk.link?.bind(disk);
  let failure: Error | null = null;
  const check = (): void => {
    if (failure !== null) throw failure;
  };
  return {
    path: disk.path,
    pathOf: (name) => pathIn(disk, name),
    acquire: () => disk.acquire(),
    checkLock: () => disk.checkLock?.() ?? null,
    release: () => disk.release(),
    list: () => disk.list(),
    read: (...where) => disk.read(...where),
    ...(openToRead && { openToRead }),
    ...(link && { link }),
    async open(name) {
      check();
      return failStopFile(await disk.open(name), () => failure);
    },
    async rename(from, to) {
      check();
      await disk.rename(from, to);
    },
    async remove(name) {
      check();
      await disk.remove(name);
    },
    async syncNames() {
      check();
      await disk.syncNames().catch((error) => {
        failure ??= error as Error;
      });
      // Another sync may have failed meanwhile, so this one may have lost names too.
      check();
    },
  };
}

function failStopFile(file: DiskFile, failureOf: () => Error | null): DiskFile {
  const check = (): void => {
    const failure = failureOf();
    if (failure !== null) throw failure;
  };
  return {
    persist(data, position, done) {
      const failure = failureOf();
      if (failure === null) file.persist(data, position, done);
      else done(failure);
    },
    async write(data, position) {
      check();
      await file.write(data, position);
    },
    async sync() {
      check();
      await file.sync();
    },
    close: () => file.close(),
  };
}

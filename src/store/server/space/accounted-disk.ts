/** A disk that tells its account how its files grow, and that takes space from the reserve when there is no other. */

import { isDiskFull } from '../../../storage/disk.ts';
import type { Disk, DiskFile } from '../../../storage/index.ts';
import type { SpaceAccount } from './account.ts';

type Account = Pick<SpaceAccount, 'prepareFor' | 'noteGrowth' | 'makeRoom'>;

export function accountedDisk(disk: Disk, account: SpaceAccount): Disk {
  const forTables: Account = {
    prepareFor: (bytes) => account.prepareFor(bytes),
    noteGrowth: (bytes) => account.noteGrowth(bytes),
    makeRoom: (bytes) => account.makeRoom(bytes, true),
  };
  const own: Partial<Disk> = {
    acquire: () => withReserve(account, 0, () => disk.acquire()),
    async open(name) {
      const file = await withReserve(account, 0, () => disk.open(name));
      return accountedFile(file, name.endsWith('.table') ? forTables : account);
    },
    rename: (from, to) => withReserve(account, 0, () => disk.rename(from, to)),
    remove: (name) => disk.remove(name).then(() => account.lookSoon()),
  };
  return new Proxy(disk, {
    get(target, name) {
      const member: unknown = Reflect.get(own, name) ?? Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

/** A failed sync may have dropped data, so it is never repeated. A write is repeated as a whole. */
const mayRepeat = (error: unknown): boolean =>
  isDiskFull(error) && !/sync/.test((error as NodeJS.ErrnoException).syscall ?? '');

async function withReserve<Result>(
  account: Account,
  bytes: number,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!mayRepeat(error) || !(await account.makeRoom(bytes))) throw error;
    }
  }
}

function accountedFile(file: DiskFile, account: Account): DiskFile {
  /** The file has at least this length. */
  let knownBytes = 0;
  const growthBy = ({ length }: Uint8Array, position: number): number =>
    Math.max(0, Math.min(length, position + length - knownBytes));
  const note = (data: Uint8Array, position: number): void => {
    const growth = growthBy(data, position);
    if (growth === 0) return;
    knownBytes = position + data.length;
    account.noteGrowth(growth);
  };
  const persist: DiskFile['persist'] = (data, position, done) =>
    file.persist(data, position, (failure) => {
      if (failure === null) note(data, position);
      if (failure === null || !mayRepeat(failure)) return done(failure);
      void account
        .makeRoom(data.length)
        .then((hasRoom) => (hasRoom ? persist(data, position, done) : done(failure)));
    });
  return {
    persist(data, position, done) {
      // A segment that was opened again may have zeros beyond what is known.
      const growth = knownBytes > position ? growthBy(data, position) : 0;
      const preparing = account.prepareFor(growth);
      if (preparing === null) persist(data, position, done);
      else void preparing.then(() => persist(data, position, done));
    },
    async write(data, position) {
      const preparing = account.prepareFor(growthBy(data, position));
      if (preparing !== null) await preparing;
      await withReserve(account, data.length, () => file.write(data, position));
      note(data, position);
    },
    sync: () => file.sync(),
    close: () => file.close(),
  };
}

/** A disk that tells its account how its files grow, and that takes space from the reserve when there is no other. */

import { isDiskFull } from '../../../storage/disk.ts';
import type { Disk, DiskFile } from '../../../storage/index.ts';
import type { RefusedWrite, SpaceAccount } from './account.ts';

export function accountedDisk(disk: Disk, account: SpaceAccount): Disk {
  const withoutBytes = <Result>(attempt: () => Promise<Result>): Promise<Result> =>
    withReserve(account, { bytes: 0, isForTable: false }, attempt);
  const own: Partial<Disk> = {
    acquire: () => withoutBytes(() => disk.acquire()),
    open: async (name) =>
      accountedFile(await withoutBytes(() => disk.open(name)), account, name.endsWith('.table')),
    rename: (from, to) => withoutBytes(() => disk.rename(from, to)),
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
  account: SpaceAccount,
  write: RefusedWrite,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!mayRepeat(error) || !(await account.makeRoom(write))) throw error;
    }
  }
}

function accountedFile(file: DiskFile, account: SpaceAccount, isForTable: boolean): DiskFile {
  /** The file has at least this length, unless a write has failed. */
  let knownBytes = 0;
  const growthBy = ({ length }: Uint8Array, position: number): number => {
    const growth = Math.max(0, Math.min(length, position + length - knownBytes));
    knownBytes = Math.max(knownBytes, position + length);
    return growth;
  };
  return {
    persist(data, position, done) {
      const write = { bytes: data.length, isForTable };
      // A segment that was opened again may have zeros beyond what is known.
      const growth = knownBytes > position ? growthBy(data, position) : 0;
      const end = (failure: Error | null): void => {
        account.endWrite(growth);
        done(failure);
      };
      const attempt = (): void =>
        file.persist(data, position, (failure) => {
          if (failure === null || !mayRepeat(failure)) return end(failure);
          void account.makeRoom(write).then((hasRoom) => (hasRoom ? attempt() : end(failure)));
        });
      const preparing = account.beginWrite(growth);
      if (preparing === null) attempt();
      else void preparing.then(attempt);
    },
    async write(data, position) {
      const growth = growthBy(data, position);
      try {
        const preparing = account.beginWrite(growth);
        if (preparing !== null) await preparing;
        const write = { bytes: data.length, isForTable };
        await withReserve(account, write, () => file.write(data, position));
      } finally {
        account.endWrite(growth);
      }
    },
    sync: () => file.sync(),
    close: () => file.close(),
  };
}

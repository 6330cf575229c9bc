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
  return {
    persist(data, position, done) {
      const write = { bytes: data.length, isForTable };
      const attempt = (): void =>
        file.persist(data, position, (failure) => {
          if (failure === null) note(data, position);
          if (failure === null || !mayRepeat(failure)) return done(failure);
          void account.makeRoom(write).then((hasRoom) => (hasRoom ? attempt() : done(failure)));
        });
      // A segment that was opened again may have zeros beyond what is known.
      const preparing = account.prepareFor(knownBytes > position ? growthBy(data, position) : 0);
      if (preparing === null) attempt();
      else void preparing.then(attempt);
    },
    async write(data, position) {
      const preparing = account.prepareFor(growthBy(data, position));
      if (preparing !== null) await preparing;
      const write = { bytes: data.length, isForTable };
      await withReserve(account, write, () => file.write(data, position));
      note(data, position);
    },
    sync: () => file.sync(),
    close: () => file.close(),
  };
}

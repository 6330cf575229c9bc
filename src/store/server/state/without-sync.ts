/** A disk that skips every sync. Only for tests, because a power failure loses data. */

import type { Disk, DiskFile } from '../../../persistence/index.ts';

export function withoutSync(disk: Disk): Disk {
  const file = (inner: DiskFile): DiskFile => ({
    persist: (data, position, done) =>
      void inner.write(data, position).then(
        () => done(null),
        (error) => done(error),
      ),
    write: (data, position) => inner.write(data, position),
    sync: async () => {},
    close: () => inner.close(),
  });
  return new Proxy(disk, {
    get(target, name) {
      if (name === 'open') return async (path: string) => file(await target.open(path));
      if (name === 'syncNames') return async () => {};
      const member: unknown = Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

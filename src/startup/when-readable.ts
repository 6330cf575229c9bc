/** Examines a file again after a read of it has failed. */

import { basename, dirname } from 'node:path';
import { systemCodeOf } from '../common/system-remedy.ts';
import type { Disk } from '../persistence/disk.ts';
import type { Cancel, Clock } from '../replica/index.ts';

const stepBytes = 512 * 1024;

/** The pause before an attempt. It is longer by `perStep` for each step that the last one has read. */
const pauseMs = { least: 1000, perStep: 30 };

/** Calls `done` as soon as the whole file can be read, or is gone. A directory only gets the first pause. */
export function whenReadable(
  path: string,
  { clock, diskOf }: { readonly clock: Clock; readonly diskOf: (folder: string) => Disk },
  done: () => void,
): Cancel {
  let isCancelled = false;
  const attempt = async (): Promise<void> => {
    let steps = 0;
    try {
      const disk = diskOf(dirname(path));
      while ((await disk.read(basename(path), steps * stepBytes, stepBytes)).length > 0) steps++;
    } catch (error) {
      if (!['ENOENT', 'EISDIR'].includes(systemCodeOf(error) ?? '') && !isCancelled) {
        cancel = clock.after(pauseMs.least + steps * pauseMs.perStep, attempt);
        return;
      }
    }
    if (!isCancelled) done();
  };
  let cancel = clock.after(pauseMs.least, attempt);
  return () => {
    isCancelled = true;
    cancel();
  };
}

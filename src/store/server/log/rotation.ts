/** Rotates a log file. Rotated files are named as in etcd: etcd-2026-01-31T23-59-59.999.log.gz. */

import { appendFile, chmod, open, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, parse } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { AuxiliaryVolume } from '../../../common/auxiliary-volume.ts';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';

export interface Rotation {
  readonly maxBytes: number;
  /** Rotated files are deleted at this age, in milliseconds. May be infinite. */
  readonly maxAgeMs: number;
  /** How many rotated files are kept. May be infinite. */
  readonly maxBackups: number;
  /** Whether names have the local time instead of UTC. */
  readonly isLocalTime: boolean;
  readonly isCompressed: boolean;
}

const partBytes = 64 * 1024;

const stampPattern = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

export class Rotator {
  readonly #path: string;
  readonly #volume: AuxiliaryVolume;
  readonly #rotation: Rotation;
  readonly #nowMs: () => number;
  #rotatedMs = 0;
  /** Resolves when rotated files have been pruned and compressed. Never rejects. */
  cleanedUp: Promise<void> = Promise.resolve();
  /** Why the last pruning or compression failed, or null. */
  fault: string | null = null;

  /** @param nowMs the time of day */
  constructor(path: string, rotation: Rotation, nowMs: () => number = timeOfDayMs) {
    this.#path = path;
    this.#volume = new AuxiliaryVolume(path);
    this.#rotation = rotation;
    this.#nowMs = nowMs;
    this.#cleanUpLater();
  }

  /** Rotates the file if `bytes` exceeds its size limit. The caller must be running in the volume's queue. */
  readonly beforeGrowth = async (bytes: number): Promise<void> => {
    if (bytes <= this.#rotation.maxBytes) return;
    const { dir, name, ext } = parse(this.#path);
    const { mode } = await stat(this.#path);
    // Two rotations within one millisecond must not produce the same name.
    this.#rotatedMs = Math.max(this.#nowMs(), this.#rotatedMs + 1);
    await rename(this.#path, join(dir, `${name}-${this.#stampOf(this.#rotatedMs)}${ext}`));
    // Start pruning before creating the new file, because it may free space on a full disk.
    this.#cleanUpLater();
    await writeFile(this.#path, '', { flag: 'a' });
    await chmod(this.#path, mode);
  };

  #stampOf(ms: number): string {
    const offsetMs = this.#rotation.isLocalTime ? new Date(ms).getTimezoneOffset() * 60_000 : 0;
    return new Date(ms - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
  }

  #cleanUpLater(): void {
    this.cleanedUp = this.cleanedUp.then(async () => {
      this.fault = await this.#cleanUp().then(
        () => null,
        (error: unknown) => `cannot compress or delete rotated files: ${messageOf(error)}`,
      );
    });
  }

  async #cleanUp(): Promise<void> {
    const { maxAgeMs, maxBackups, isCompressed } = this.#rotation;
    const { dir, name, ext } = parse(this.#path);
    const nameOf = (stamp: string): string => `${name}-${stamp}${ext}`;
    const files = await this.#volume.run(() => readdir(dir));
    const stamps = files.flatMap((file) => {
      const stamp = file.slice(name.length + 1, name.length + 24);
      const isRotatedFile = file === nameOf(stamp) || file === `${nameOf(stamp)}.gz`;
      return isRotatedFile && stampPattern.test(stamp) ? [stamp] : [];
    });
    const oldest = this.#stampOf(Math.max(0, this.#nowMs() - maxAgeMs));
    const newestFirst = [...new Set(stamps)].sort().reverse();
    const kept = newestFirst.slice(0, maxBackups).filter((stamp) => stamp >= oldest);
    for (const stamp of newestFirst.slice(kept.length)) {
      for (const end of ['', '.gz'])
        await this.#volume.run(() => rm(join(dir, nameOf(stamp) + end), { force: true }));
    }
    for (const file of kept.map(nameOf)) {
      if (isCompressed && files.includes(file)) await compress(this.#volume, join(dir, file));
    }
  }
}

/** Replaces a file with its gzip. If a crash leaves both files, the next start repeats the compression. */
async function compress(volume: AuxiliaryVolume, path: string): Promise<void> {
  const { mode } = await volume.run(() => stat(path));
  await volume.run(() => writeFile(`${path}.gz`, '', { mode }));
  await pipeline(partsOf(volume, path), createGzip({ chunkSize: partBytes }), async (packed) => {
    for await (const part of packed) await volume.run(() => appendFile(`${path}.gz`, part));
  });
  await volume.run(() => chmod(`${path}.gz`, mode).then(() => rm(path)));
}

/** Reads a file in chunks. Each read is queued separately, so that log writes can run in between. */
async function* partsOf(volume: AuxiliaryVolume, path: string): AsyncIterable<Buffer> {
  const file = await volume.run(() => open(path));
  const read = () => volume.run(() => file.read(Buffer.allocUnsafe(partBytes), 0, partBytes));
  try {
    for (let part = await read(); part.bytesRead > 0; part = await read())
      yield part.buffer.subarray(0, part.bytesRead);
  } finally {
    await volume.run(() => file.close());
  }
}

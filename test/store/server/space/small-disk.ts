/** A real file system of limited size: a tmpfs in a mount namespace, which other processes reach through /proc. */

import { spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { Child } from '../../../support/process.ts';

const unshare = ['--map-root-user', '--mount'];

const canMount =
  spawnSync('unshare', [...unshare, 'mount', '-t', 'tmpfs', 'none', tmpdir()]).status === 0;

/** The options of a test that needs a small disk. */
export const needsSmallDisk: { readonly skip: string | false } = {
  skip: !canMount && 'it needs root or user namespaces, to mount a tmpfs',
};

/** Mounts the file system, and then resizes it to each size read from stdin. */
const script = `mount -t tmpfs -o size=$1,mode=700 none "$0" && echo mounted &&
  while read size; do mount -o remount,size=$size "$0" && echo resized || exit; done`;

export class SmallDisk {
  readonly path: string;
  readonly #holder: Child;

  private constructor(holder: Child, mountPoint: string) {
    this.#holder = holder;
    this.path = `/proc/${holder.process.pid}/root${mountPoint}`;
  }

  static async mount(megabytes: number): Promise<SmallDisk> {
    const mountPoint = mkdtempSync(join(tmpdir(), 'disk-'));
    const holder = new Child('unshare', [
      ...unshare,
      'sh',
      '-c',
      script,
      mountPoint,
      `${megabytes}m`,
    ]);
    after(async () => {
      holder.process.stdin.end();
      await holder.ended;
      rmSync(mountPoint, { recursive: true });
    });
    await holder.until(({ lines }) => lines.length > 0);
    return new SmallDisk(holder, mountPoint);
  }

  get freeBytes(): number {
    const { bavail, frsize } = statfsSync(this.path);
    return bavail * frsize;
  }

  get usedBytes(): number {
    const { blocks, bfree, frsize } = statfsSync(this.path);
    return (blocks - bfree) * frsize;
  }

  async resize(bytes: number): Promise<void> {
    const { length } = this.#holder.lines;
    this.#holder.write(`${Math.ceil(bytes)}\n`);
    await this.#holder.until(({ lines }) => lines.length > length);
  }

  /** Fills all free space with a file, as another program might. */
  fillFreeSpace(): void {
    const file = openSync(join(this.path, 'other'), 'a');
    try {
      for (const chunk = Buffer.alloc(2 ** 20); ;) writeSync(file, chunk);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Frees the space that `fillFreeSpace` filled. */
  release(): void {
    rmSync(join(this.path, 'other'));
  }
}

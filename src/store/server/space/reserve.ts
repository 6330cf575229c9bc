/** The reserve: ballast files that hold disk space so that other programs cannot use it. */

import type { Disk } from '../../../persistence/index.ts';
import type { Host } from '../host.ts';

/** A ballast file's name consists of a random number and the file's size. */
const ballastName = /^\d+-(\d+)$/;

const tempName = 'next';
const chunkBytes = 256 * 1024;

export class Reserve {
  bytes = 0;
  readonly #disk: Disk;
  readonly #host: Pick<Host, 'files' | 'randomBytes'>;
  /** The size of each ballast file, by name. */
  readonly #ballastFiles = new Map<string, number>();

  constructor(disk: Disk, host: Pick<Host, 'files' | 'randomBytes'>) {
    this.#disk = disk;
    this.#host = host;
  }

  /** The size of the file that `releaseBallast` deletes next, or 0. */
  get oldestBytes(): number {
    return this.#ballastFiles.values().next().value ?? 0;
  }

  #set(name: string, bytes: number): void {
    this.bytes += bytes - (this.#ballastFiles.get(name) ?? 0);
    if (bytes > 0) this.#ballastFiles.set(name, bytes);
    else this.#ballastFiles.delete(name);
  }

  /** Rescans the ballast files, because an operator may have deleted some. */
  async load(): Promise<void> {
    const { size } = this.#ballastFiles;
    const names = await this.#disk.list().catch(({ code }) => (code === 'ENOENT' ? [] : null));
    if (names === null || names.length === size || this.#ballastFiles.size !== size) return;
    for (const name of this.#ballastFiles.keys()) this.#set(name, 0);
    for (const name of names) this.#set(name, Number(ballastName.exec(name)?.[1] ?? 0));
  }

  /** Adds a ballast file. Calls must not overlap. @throws the disk's error */
  async grow(bytes: number): Promise<void> {
    const { files, randomBytes } = this.#host;
    const name = `${randomBytes(4).readUInt32BE()}-${bytes}`;
    await files.createDirectory(this.#disk.path);
    const file = await this.#disk.open(tempName);
    try {
      // Write random bytes, because zeros would use no space on a compressing file system.
      for (let at = 0; at < bytes; at += chunkBytes)
        await file.write(randomBytes(Math.min(chunkBytes, bytes - at)), at);
      await file.sync();
      await this.#disk.rename(tempName, name);
    } catch (error) {
      await this.#disk.remove(tempName);
      throw error;
    } finally {
      await file.close();
    }
    this.#set(name, bytes);
  }

  /** Deletes one ballast file. `bytes` decreases immediately, before the file is gone. */
  async releaseBallast(): Promise<void> {
    const [name] = this.#ballastFiles.keys();
    if (name === undefined) return;
    this.#set(name, 0);
    await this.#disk.remove(name).catch(() => {});
  }
}

/** The reserve: ballast files that hold disk space so that other programs cannot use it. */

import type { Disk } from '../../../persistence/index.ts';
import type { Host } from '../host.ts';

/** A ballast file's name consists of a random number and the file's size. */
const pieceName = /^\d+-(\d+)$/;

const draft = 'next';
const chunkBytes = 256 * 1024;

export class Reserve {
  bytes = 0;
  readonly #disk: Disk;
  readonly #host: Pick<Host, 'files' | 'randomBytes'>;
  /** The size of each ballast file, by name. */
  readonly #pieces = new Map<string, number>();

  constructor(disk: Disk, host: Pick<Host, 'files' | 'randomBytes'>) {
    this.#disk = disk;
    this.#host = host;
  }

  #set(name: string, bytes: number): void {
    this.bytes += bytes - (this.#pieces.get(name) ?? 0);
    if (bytes > 0) this.#pieces.set(name, bytes);
    else this.#pieces.delete(name);
  }

  /** Rescans the ballast files, because an operator may have deleted some. */
  async load(): Promise<void> {
    const { size } = this.#pieces;
    const names = await this.#disk.list().catch(({ code }) => (code === 'ENOENT' ? [] : null));
    if (names === null || names.length === size || this.#pieces.size !== size) return;
    for (const name of this.#pieces.keys()) this.#set(name, 0);
    for (const name of names) this.#set(name, Number(pieceName.exec(name)?.[1] ?? 0));
  }

  /** Adds a ballast file. Calls must not overlap. @throws the disk's error */
  async grow(bytes: number): Promise<void> {
    const { files, randomBytes } = this.#host;
    const name = `${randomBytes(4).readUInt32BE()}-${bytes}`;
    await files.createDirectory(this.#disk.path);
    const file = await this.#disk.open(draft);
    try {
      // Write random bytes, because zeros would use no space on a compressing file system.
      for (let at = 0; at < bytes; at += chunkBytes)
        await file.write(randomBytes(Math.min(chunkBytes, bytes - at)), at);
      await file.sync();
      await this.#disk.rename(draft, name);
    } catch (error) {
      await this.#disk.remove(draft);
      throw error;
    } finally {
      await file.close();
    }
    this.#set(name, bytes);
  }

  /** Deletes one ballast file. `bytes` decreases immediately, before the file is gone. */
  async releasePiece(): Promise<void> {
    const [name] = this.#pieces.keys();
    if (name === undefined) return;
    this.#set(name, 0);
    await this.#disk.remove(name).catch(() => {});
  }
}

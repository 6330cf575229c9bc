/** The reserve: files without meaning, which keep blocks of a file system from other programs. */

import type { Disk } from '../../../storage/index.ts';
import type { Host } from '../host.ts';

/** The name of a piece has a number, and its length. */
const pieceName = /^\d+-\d+$/;
const lengthOf = (name: string): number => Number(name.split('-')[1]);

const draft = 'next';
const chunkBytes = 256 * 1024;

export class Reserve {
  bytes = 0;
  readonly #disk: Disk;
  readonly #host: Pick<Host, 'files' | 'randomBytes'>;
  /** The smallest first. */
  #pieces: readonly string[] = [];

  constructor(disk: Disk, host: Pick<Host, 'files' | 'randomBytes'>) {
    this.#disk = disk;
    this.#host = host;
  }

  #set(pieces: readonly string[]): void {
    this.#pieces = pieces.toSorted((a, b) => lengthOf(a) - lengthOf(b));
    this.bytes = pieces.reduce((sum, name) => sum + lengthOf(name), 0);
  }

  /** Finds the pieces, which a person may have deleted. */
  async load(): Promise<void> {
    const known = this.#pieces;
    const names = await this.#disk.list().catch(({ code }) => (code === 'ENOENT' ? [] : known));
    if (this.#pieces === known) this.#set(names.filter((name) => pieceName.test(name)));
  }

  /** Adds a piece. Only one call may be under way. @throws the disk's error */
  async grow(bytes: number): Promise<void> {
    const { files, randomBytes } = this.#host;
    const name = `${randomBytes(4).readUInt32BE()}-${bytes}`;
    await files.createDirectory(this.#disk.path);
    const file = await this.#disk.open(draft);
    try {
      // Zeros would take no blocks on a file system that compresses.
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
    this.#set([...this.#pieces, name]);
  }

  /** Deletes the smallest piece. `bytes` falls at once. */
  async giveUp(): Promise<void> {
    const [piece, ...others] = this.#pieces;
    this.#set(others);
    if (piece !== undefined) await this.#disk.remove(piece).catch(() => {});
  }
}

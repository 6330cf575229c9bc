/**
 * The reserve: files without meaning, which keep blocks of a file system for this member. Another program cannot take
 * them. The member gives up one piece at a time, and only when a write needs it.
 */

import type { Disk } from '../../../storage/index.ts';

interface Piece {
  readonly name: string;
  readonly bytes: number;
}

/** A name has a number, and the length that the piece has when it is complete. */
const pieceName = /^(\d+)-(\d+)$/;

const chunkBytes = 256 * 1024;

export interface ReserveOptions {
  readonly disk: Disk;
  readonly createDirectory: () => Promise<void>;
  readonly randomBytes: (length: number) => Uint8Array;
}

export class Reserve {
  readonly #options: ReserveOptions;
  /** The smallest first. */
  #pieces: Piece[] = [];
  /** Their size, for which each write asks. */
  #piecesBytes = 0;
  /** What has been written of the next piece. */
  #growingBytes = 0;
  #nextNumber = 1;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  get bytes(): number {
    return this.#piecesBytes + this.#growingBytes;
  }

  #setPieces(pieces: Piece[]): void {
    this.#pieces = pieces.sort((a, b) => a.bytes - b.bytes);
    this.#piecesBytes = pieces.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /**
   * Finds the pieces on the disk. None may be growing.
   *
   * @param mayDelete whether to delete those that are cut off
   */
  async load(mayDelete: boolean): Promise<void> {
    const { disk } = this.#options;
    const known = this.#pieces;
    const found: Piece[] = [];
    for (const name of await disk.list().catch(() => [])) {
      const [, number, bytes] = pieceName.exec(name)?.map(Number) ?? [];
      if (number === undefined || bytes === undefined) continue;
      this.#nextNumber = Math.max(this.#nextNumber, number + 1);
      const last = await disk.read(name, bytes - 1, 1).catch(() => []);
      if (last.length === 1) found.push({ name, bytes });
      else if (mayDelete) await disk.remove(name).catch(() => {});
    }
    // Otherwise a piece was given up meanwhile.
    if (this.#pieces === known) this.#setPieces(found);
  }

  /**
   * Adds a piece. Only one call may be under way.
   *
   * @param onWritten the piece has grown by this many bytes
   * @throws the disk's error
   */
  async grow(bytes: number, onWritten: (bytes: number) => void): Promise<void> {
    const { disk, createDirectory, randomBytes } = this.#options;
    const name = `${this.#nextNumber++}-${bytes}`;
    await createDirectory();
    const file = await disk.open(name);
    try {
      while (this.#growingBytes < bytes) {
        // Zeros would take no blocks on a file system that compresses.
        const chunk = randomBytes(Math.min(chunkBytes, bytes - this.#growingBytes));
        await file.write(chunk, this.#growingBytes);
        this.#growingBytes += chunk.length;
        onWritten(chunk.length);
      }
      await file.sync();
      this.#setPieces([...this.#pieces, { name, bytes }]);
    } catch (error) {
      await disk.remove(name).catch(() => {});
      throw error;
    } finally {
      this.#growingBytes = 0;
      await file.close();
    }
  }

  /** Deletes the smallest piece. Resolves to its length, or 0 if there is none. */
  async giveUp(): Promise<number> {
    const [piece, ...others] = this.#pieces;
    if (piece === undefined) return 0;
    this.#setPieces(others);
    // If it is gone already, the caller's next attempt takes the next one.
    await this.#options.disk.remove(piece.name).catch(() => {});
    return piece.bytes;
  }
}

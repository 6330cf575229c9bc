/**
 * A snapshot file: the data, followed by a footer. The footer describes the snapshot, and has a
 * checksum for each 64 KiB of data, so that any part can be read and checked without the rest.
 *
 * The footer is JSON. After it come its length and its CRC-32C (u32 each, little-endian) and the
 * eight bytes "rwsnap01". The log record that refers to the snapshot contains the same CRC.
 */

import type { SnapshotMeta } from '../../raft/index.ts';
import type { DiskFile, ReadOnlyDisk } from '../disk/disk.ts';
import { crc32c } from '../integrity/crc32c.ts';
import type { SnapshotReference } from '../log/log-record.ts';
import { isSystemError, readRequiredFile } from '../refusal.ts';

export const snapshotFileSuffix = '.snapshot';

/** Whether the name matches the store's own snapshot files. Others, such as `may.snapshot`, belong to the user. */
export function isSnapshotFile(name: string): boolean {
  return /^[0-9]{10,}\.snapshot$/.test(name);
}

/** How much to read or write at once when a whole snapshot is processed. */
export const partBytes: number = 1024 * 1024;

const blockBytes = 64 * 1024;
const magic = 'rwsnap01';
const tailBytes = 8 + magic.length;

interface Footer {
  readonly store: string;
  readonly meta: SnapshotMeta;
  readonly bytes: number;
  readonly blockBytes: number;
  readonly checksums: readonly number[];
}

/** Writes a snapshot file in chunks. The snapshot takes effect only after `finish`, once a log record references it. */
export class SnapshotWriter {
  readonly #file: DiskFile;
  readonly #checksums: number[] = [];
  #bytes = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** The number of bytes written so far. */
  get bytes(): number {
    return this.#bytes;
  }

  async append(data: Uint8Array): Promise<void> {
    this.#addChecksums(data);
    const position = this.#bytes;
    this.#bytes += data.length;
    await this.#file.write(data, position);
  }

  #addChecksums(data: Uint8Array): void {
    for (let at = 0; at < data.length;) {
      const inBlock = (this.#bytes + at) % blockBytes;
      const end = Math.min(data.length, at + blockBytes - inBlock);
      const before = inBlock === 0 ? 0 : (this.#checksums.pop() ?? 0);
      this.#checksums.push(crc32c(data, at, end, before));
      at = end;
    }
  }

  /** Writes the footer, makes the file durable, and closes it. */
  async finish(
    store: string,
    meta: SnapshotMeta,
  ): Promise<Pick<SnapshotReference, 'bytes' | 'checksum'>> {
    const bytes = this.#bytes;
    const footer: Footer = { store, meta, bytes, blockBytes, checksums: this.#checksums };
    const json = Buffer.from(JSON.stringify(footer));
    const checksum = crc32c(json);
    const tail = Buffer.alloc(tailBytes);
    tail.writeUInt32LE(json.length, 0);
    tail.writeUInt32LE(checksum, 4);
    tail.write(magic, 8);
    await this.#file.write(Buffer.concat([json, tail]), bytes);
    await this.#file.sync();
    await this.#file.close();
    return { bytes, checksum };
  }

  /** Closes the file without finishing it. */
  async abandon(): Promise<void> {
    await this.#file.close();
  }
}

/** Reads a snapshot file, and checks all data against its checksums. */
export class SnapshotReader {
  readonly reference: SnapshotReference;
  readonly #disk: ReadOnlyDisk;
  readonly #footer: Footer;

  private constructor(disk: ReadOnlyDisk, reference: SnapshotReference, footer: Footer) {
    this.#disk = disk;
    this.reference = reference;
    this.#footer = footer;
  }

  /** @throws Error saying how the file differs from the snapshot that the log refers to */
  static async open(disk: ReadOnlyDisk, reference: SnapshotReference): Promise<SnapshotReader> {
    const { file, bytes, checksum } = reference;
    const json = extractFooter(Buffer.from(await readRequiredFile(disk, file, bytes)));
    if (json === null) throw new Error('the snapshot footer cannot be read');
    if (crc32c(json) !== checksum)
      throw new Error('the file is not the snapshot that the log refers to');
    return new SnapshotReader(disk, reference, JSON.parse(json.toString()) as Footer);
  }

  /** @throws Error when any of the data has changed */
  async verify(): Promise<void> {
    for (let at = 0; at < this.#footer.bytes; at += partBytes) await this.read(at, partBytes);
  }

  /** @throws Error when the data has changed */
  async read(offset: number, maxBytes: number): Promise<Uint8Array> {
    const { bytes, checksums } = this.#footer;
    const start = Math.min(offset, bytes);
    const end = Math.min(bytes, start + maxBytes);
    const firstBlock = Math.floor(start / blockBytes);
    const from = firstBlock * blockBytes;
    const to = Math.min(bytes, Math.ceil(end / blockBytes) * blockBytes);
    const data = await readRequiredFile(this.#disk, this.reference.file, from, to - from);
    if (data.length !== to - from)
      throw new Error('the file is shorter than the length in its footer');
    for (let block = firstBlock, at = 0; at < data.length; block++, at += blockBytes) {
      const blockEnd = Math.min(data.length, at + blockBytes);
      if (crc32c(data, at, blockEnd) !== checksums[block]) {
        throw new Error(`checksum mismatch in the 64 KiB block at byte ${from + at}`);
      }
    }
    return data.subarray(start - from, end - from);
  }
}

/** Validates the bytes that follow a snapshot's data. Returns the footer's JSON, or null if they are not a footer. */
function extractFooter(end: Buffer): Buffer | null {
  const tail = end.subarray(-tailBytes);
  const json = end.subarray(0, -tailBytes);
  const isIntact =
    end.length > tailBytes &&
    tail.toString('latin1', 8) === magic &&
    tail.readUInt32LE(0) === json.length &&
    tail.readUInt32LE(4) === crc32c(json);
  return isIntact ? json : null;
}

/** Determines a file's length by reading it in chunks, because the whole file may not fit in memory. */
export async function lengthOf(disk: ReadOnlyDisk, file: string): Promise<number> {
  for (let length = 0; ; length += partBytes) {
    const part = await disk.read(file, length, partBytes);
    if (part.length < partBytes) return length + part.length;
  }
}

/** Verifies a snapshot file and reads its metadata, without using the log. Null if it is corrupt or another store's. */
export async function findSnapshot(
  disk: ReadOnlyDisk,
  file: string,
  store: string,
): Promise<SnapshotReference | null> {
  try {
    const fileBytes = await lengthOf(disk, file);
    const tail = Buffer.from(await disk.read(file, fileBytes - tailBytes));
    const bytes = fileBytes - tailBytes - tail.readUInt32LE(0);
    const json = extractFooter(Buffer.from(await disk.read(file, Math.max(0, bytes))));
    if (json === null) return null;
    const footer = JSON.parse(json.toString()) as Footer;
    if (footer.store !== store || footer.bytes !== bytes) return null;
    const reference = { file, meta: footer.meta, bytes, checksum: crc32c(json) };
    await (await SnapshotReader.open(disk, reference)).verify();
    return reference;
  } catch (error) {
    if (isSystemError(error)) throw error;
    return null;
  }
}

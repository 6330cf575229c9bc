/**
 * Splits a snapshot arriving from the leader. Its files go to the state machine. The remaining data goes to the log
 * store with the last chunk, so that a single store record commits the whole snapshot.
 */

import type { MachineFiles, ReceivingFiles, StateFile } from '../../machine/machine.ts';
import type { LogIndex, SnapshotChunk } from '../../raft/index.ts';
import { dataBytesIn, headerBytes, partsOf, trailerOf } from './files-format.ts';

/** A byte range of a snapshot that this node already has, so the leader can skip it. */
export interface KnownBytes {
  readonly index: LogIndex;
  readonly from: number;
  readonly to: number;
}

export class IncomingSnapshot {
  /** An upcoming byte range of the snapshot that holds files which this node already has. The leader can skip it. */
  known: KnownBytes | null = null;
  readonly #files: MachineFiles;
  /** The size of the state, manifest and trailer, or null if the incoming snapshot has no files. */
  #dataBytes: number | null = null;
  /** The bytes received so far that precede the files: header, state and manifest. */
  #prefix: Uint8Array = new Uint8Array(0);
  #state: Uint8Array = new Uint8Array(0);
  #receiving: ReceivingFiles | null = null;
  /** The files not fully received yet. The first may be partly received. */
  #remainingFiles: StateFile[] = [];
  #receivedFileBytes = 0;
  /** The end offset of the latest chunk. */
  #offset = 0;
  /** The names of the snapshot's files that this node lacks. It has the other files from an earlier transfer. */
  #missingNames: ReadonlySet<string> = new Set();
  /** The log index of the most recent incoming snapshot. */
  #index = 0;
  #discarding: Promise<void> | undefined;

  constructor(files: MachineFiles) {
    this.#files = files;
  }

  /**
   * Processes a snapshot chunk from the leader, and returns the chunk to write to the log store. Chunks of a snapshot
   * without files are returned unchanged. Otherwise the result is null until the last chunk, for which it contains all
   * of the snapshot's non-file data.
   */
  async receiveChunk(chunk: SnapshotChunk): Promise<SnapshotChunk | null> {
    this.known = null;
    this.#index = chunk.snapshot.index;
    if (chunk.offset === 0) {
      await this.#discarding;
      await this.close();
      this.#dataBytes = dataBytesIn(chunk.data);
    }
    if (this.#dataBytes === null) return chunk;
    this.#skipTo(chunk.offset);
    this.#offset += chunk.data.length;
    let rest = chunk.data;
    if (this.#receiving === null) rest = await this.#consumeData(rest, this.#dataBytes);
    while (rest.length > 0) rest = await this.#consumeFile(rest);
    this.known = this.#skippableRange(chunk.snapshot.index);
    if (!chunk.isLast) return null;
    if (this.#receiving === null || this.#remainingFiles.length > 0) {
      throw new Error('invalid snapshot from the leader: it ends before its last file');
    }
    const tail = trailerOf(await this.#receiving.keep());
    const data = Buffer.concat([this.#state, tail]);
    await this.close();
    return { ...chunk, offset: 0, data };
  }

  /**
   * If this node already has the next files of the snapshot, returns their byte range, and otherwise null. The last
   * file is never skipped, because its final chunk marks the end of the snapshot.
   */
  #skippableRange(index: LogIndex): KnownBytes | null {
    let to = this.#offset - this.#receivedFileBytes;
    for (const { name, bytes } of this.#remainingFiles.slice(0, -1)) {
      if (this.#missingNames.has(name)) break;
      to += bytes;
    }
    return to > this.#offset ? { index, from: this.#offset, to } : null;
  }

  #skipTo(offset: number): void {
    while (this.#offset !== offset) {
      const file = this.#remainingFiles.shift();
      if (file === undefined || this.#missingNames.has(file.name))
        throw new Error('invalid snapshot from the leader: a chunk is missing');
      this.#offset += file.bytes - this.#receivedFileBytes;
      this.#receivedFileBytes = 0;
    }
  }

  /** Consumes the state and the manifest, and returns the remaining bytes. */
  async #consumeData(part: Uint8Array, dataBytes: number): Promise<Uint8Array> {
    const end = headerBytes + dataBytes;
    const taken = part.subarray(0, end - this.#prefix.length);
    this.#prefix = Buffer.concat([this.#prefix, taken]);
    if (this.#prefix.length < end) return part.subarray(taken.length);
    const data = this.#prefix.subarray(headerBytes);
    const read = async (at: number, bytes: number): Promise<Uint8Array> =>
      data.subarray(at, at + bytes);
    const { stateBytes, manifest } = await partsOf({ bytes: data.length, read });
    if (manifest === null) throw new Error('invalid snapshot from the leader: no file manifest');
    this.#state = data.subarray(0, stateBytes);
    this.#receiving = await this.#files.receive(manifest);
    this.#remainingFiles = [...this.#receiving.files];
    this.#missingNames = new Set(this.#receiving.missing.map(({ name }) => name));
    return part.subarray(taken.length);
  }

  /** Consumes the bytes that belong to the current file, and returns the remaining bytes. */
  async #consumeFile(part: Uint8Array): Promise<Uint8Array> {
    const [file] = this.#remainingFiles;
    if (file === undefined)
      throw new Error('invalid snapshot from the leader: data after its last file');
    const { name, bytes } = file;
    const data = part.subarray(0, bytes - this.#receivedFileBytes);
    if (this.#missingNames.has(name))
      await this.#receiving?.write(name, this.#receivedFileBytes, data);
    this.#receivedFileBytes += data.length;
    if (this.#receivedFileBytes === bytes) {
      this.#remainingFiles.shift();
      this.#receivedFileBytes = 0;
    }
    return part.subarray(data.length);
  }

  /** Discards a partly received snapshot if a local snapshot at `index` has made it obsolete. */
  discardUpTo(index: LogIndex): void {
    const receiving = this.#receiving;
    if (receiving === null || this.#index > index) return;
    // Ignore errors: files that cannot be deleted only waste space.
    this.#discarding = this.close()
      .then(() => receiving.discard?.())
      .catch(() => {});
  }

  /** Closes the current transfer, whether or not it is complete. */
  async close(): Promise<void> {
    const receiving = this.#receiving;
    this.#receiving = null;
    this.#remainingFiles = [];
    this.#receivedFileBytes = 0;
    this.#offset = 0;
    this.#prefix = new Uint8Array(0);
    this.#state = new Uint8Array(0);
    await receiving?.close();
  }
}

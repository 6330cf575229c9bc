/**
 * Takes a leader's snapshot apart: its files go to the machine, and the rest goes to the store with
 * the last part. So the store's one record makes the whole snapshot valid.
 */

import type { MachineFiles, ReceivingFiles, StateFile } from '../machine/machine.ts';
import type { LogIndex, SnapshotChunk } from '../raft/index.ts';
import { dataBytesIn, headBytes, partsOf, tailOf } from './files-format.ts';

/** Bytes of a snapshot that need not be sent. */
export interface KnownBytes {
  readonly index: LogIndex;
  readonly from: number;
  readonly to: number;
}

export class ArrivingFiles {
  /** The files behind the last part that are here already. */
  known: KnownBytes | null = null;
  readonly #files: MachineFiles;
  /** Null while a snapshot without files arrives. */
  #dataBytes: number | null = null;
  /** What has arrived of the head and the data. */
  #beginning: Uint8Array = new Uint8Array(0);
  #state: Uint8Array = new Uint8Array(0);
  #receiving: ReceivingFiles | null = null;
  /** The files that are still to come. The first may have begun. */
  #expected: StateFile[] = [];
  #received = 0;
  /** Where the last part has ended. */
  #offset = 0;
  /** The names of files that are needed. Others are here from an earlier attempt. */
  #needed: ReadonlySet<string> = new Set();
  /** The index of the snapshot that has last been arriving. */
  #index = 0;
  #discarding: Promise<void> | undefined;

  constructor(files: MachineFiles) {
    this.#files = files;
  }

  /** Returns what the store has to write: null, or the whole rest when this was the last part. */
  async take(chunk: SnapshotChunk): Promise<SnapshotChunk | null> {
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
    if (this.#receiving === null) rest = await this.#takeData(rest, this.#dataBytes);
    while (rest.length > 0) rest = await this.#takeFile(rest);
    this.known = this.#knownIn(chunk.snapshot.index);
    if (!chunk.isLast) return null;
    if (this.#receiving === null || this.#expected.length > 0) {
      throw new Error('a snapshot from the leader ends before its last file');
    }
    const tail = tailOf(await this.#receiving.keep());
    const data = Buffer.concat([this.#state, tail]);
    await this.close();
    return { ...chunk, offset: 0, data };
  }

  /** The last file always comes, because its last part ends the snapshot. */
  #knownIn(index: LogIndex): KnownBytes | null {
    let to = this.#offset - this.#received;
    for (const { name, bytes } of this.#expected.slice(0, -1)) {
      if (this.#needed.has(name)) break;
      to += bytes;
    }
    return to > this.#offset ? { index, from: this.#offset, to } : null;
  }

  #skipTo(offset: number): void {
    while (this.#offset !== offset) {
      const file = this.#expected.shift();
      if (file === undefined || this.#needed.has(file.name))
        throw new Error('a part of a snapshot from the leader is missing');
      this.#offset += file.bytes - this.#received;
      this.#received = 0;
    }
  }

  /** Takes the state and the manifest, and returns what comes after them. */
  async #takeData(part: Uint8Array, dataBytes: number): Promise<Uint8Array> {
    const end = headBytes + dataBytes;
    const taken = part.subarray(0, end - this.#beginning.length);
    this.#beginning = Buffer.concat([this.#beginning, taken]);
    if (this.#beginning.length < end) return part.subarray(taken.length);
    const data = this.#beginning.subarray(headBytes);
    const read = async (at: number, bytes: number): Promise<Uint8Array> =>
      data.subarray(at, at + bytes);
    const { stateBytes, manifest } = await partsOf({ bytes: data.length, read });
    if (manifest === null) throw new Error('a snapshot from the leader does not name its files');
    this.#state = data.subarray(0, stateBytes);
    this.#receiving = await this.#files.receive(manifest);
    this.#expected = [...this.#receiving.files];
    this.#needed = new Set(this.#receiving.missing.map(({ name }) => name));
    return part.subarray(taken.length);
  }

  /** Takes what belongs to the present file, and returns the rest. */
  async #takeFile(part: Uint8Array): Promise<Uint8Array> {
    const [file] = this.#expected;
    if (file === undefined) throw new Error('a snapshot from the leader goes on after its end');
    const { name, bytes } = file;
    const data = part.subarray(0, bytes - this.#received);
    if (this.#needed.has(name)) await this.#receiving?.write(name, this.#received, data);
    this.#received += data.length;
    if (this.#received === bytes) {
      this.#expected.shift();
      this.#received = 0;
    }
    return part.subarray(data.length);
  }

  /** Discards an unfinished snapshot if this node's own snapshot, up to `index`, covers it. */
  discardUpTo(index: LogIndex): void {
    const receiving = this.#receiving;
    if (receiving === null || this.#index > index) return;
    // Files that cannot be removed only use space.
    this.#discarding = this.close()
      .then(() => receiving.discard?.())
      .catch(() => {});
  }

  /** Ends the work on a snapshot, complete or not. */
  async close(): Promise<void> {
    const receiving = this.#receiving;
    this.#receiving = null;
    this.#expected = [];
    this.#received = 0;
    this.#offset = 0;
    this.#beginning = new Uint8Array(0);
    this.#state = new Uint8Array(0);
    await receiving?.close();
  }
}

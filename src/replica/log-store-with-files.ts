/**
 * Any store, for a machine that keeps most of its state in files: see `MachineFiles`.
 *
 * The store only sees small snapshots: what the machine has besides its files, and their manifest.
 * The files stay where the machine uses them. So to take a snapshot copies nothing, and the store's
 * own record says which files count after a crash. Followers get both as one snapshot.
 */

import type { MachineFiles, StateFiles } from '../machine/machine.ts';
import type {
  LogStore,
  OpenSnapshot,
  SnapshotPart,
  StoredLog,
  StoredState,
  StoreWrite,
} from '../persistence/log-store.ts';
import type { LogIndex, SnapshotMeta } from '../raft/index.ts';
import { ArrivingFiles, type KnownBytes } from './arriving-files.ts';
import { headBytes, headOf, partsOf, tailOf } from './files-format.ts';

type Done = (failure: Error | null) => void;

/** A snapshot that can be restored and sent. */
interface Current {
  readonly index: LogIndex;
  /** The length of what is in the store. */
  readonly dataBytes: number;
  /** Null for a snapshot without files. */
  readonly files: StateFiles | null;
}

/** A snapshot of the store, perhaps with files that belong to it. */
export interface RestorableSnapshot extends OpenSnapshot {
  /** Lets the machine open the files. Call it before the machine restores the rest. */
  openFiles?(): Promise<void>;
}

export class StoreWithFiles<Command> implements LogStore<Command> {
  readonly #store: LogStore<Command>;
  readonly #files: MachineFiles;
  readonly #arriving: ArrivingFiles;
  #current: Current | null = null;
  /** The files of complete snapshots whose save has failed. A restart may still find one, as after a failed sync. */
  readonly #doubtful: StateFiles[] = [];
  /** Writes that wait until the part before them is with the machine. */
  #waiting: (() => void)[] | null = null;
  #failure: Error | null = null;

  constructor(store: LogStore<Command>, files: MachineFiles) {
    this.#store = store;
    this.#files = files;
    this.#arriving = new ArrivingFiles(files);
  }

  /** See `ArrivingFiles`. */
  get known(): KnownBytes | null {
    return this.#arriving.known;
  }

  async load(): Promise<StoredState<Command>> {
    throw new Error('a machine with files needs restoreParts, as a SessionMachine has it');
  }

  async loadLog(): Promise<StoredLog<Command>> {
    const log = await this.#loadLog();
    if (log.snapshot === null) (await this.#files.open(null)).release();
    return log;
  }

  async #loadLog(): Promise<StoredLog<Command>> {
    if (this.#store.loadLog !== undefined) return this.#store.loadLog();
    const { snapshot, ...log } = await this.#store.load();
    return { ...log, snapshot: snapshot?.meta ?? null };
  }

  async openSnapshot(index: LogIndex): Promise<RestorableSnapshot | null> {
    const stored = await this.#openStored(index);
    if (stored === null) return null;
    const { stateBytes, manifest } = await partsOf(stored);
    return {
      bytes: stateBytes,
      read: (offset, maxBytes) =>
        stored.read(offset, Math.max(0, Math.min(maxBytes, stateBytes - offset))),
      close: () => stored.close(),
      openFiles: async () => {
        const files = await this.#files.open(manifest);
        this.#show({ index, dataBytes: stored.bytes, files: manifest && files });
        if (manifest === null) files.release();
      },
    };
  }

  async #openStored(index: LogIndex): Promise<OpenSnapshot | null> {
    if (this.#store.openSnapshot !== undefined) return this.#store.openSnapshot(index);
    const whole = await new Promise<SnapshotPart | null>((resolve) =>
      this.#store.readSnapshot(index, 0, Number.POSITIVE_INFINITY, resolve),
    );
    if (whole === null) return null;
    const read = async (at: number, bytes: number): Promise<Uint8Array> =>
      whole.data.subarray(at, at + bytes);
    return { bytes: whole.data.length, read, close: () => {} };
  }

  #show(next: Current): void {
    this.#current?.files?.release();
    for (const files of this.#doubtful.splice(0)) files.release();
    this.#current = next;
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    this.saveSnapshotParts(meta, [data], done);
  }

  saveSnapshotParts(meta: SnapshotMeta, parts: Iterable<Uint8Array>, done: Done): void {
    // The machine's files are to be as they are now.
    this.#files.save().then((files) => {
      let dataBytes = 0;
      let isWhole = false;
      const counted = function* (): Iterable<Uint8Array> {
        for (const part of parts) {
          dataBytes += part.length;
          yield part;
        }
        if (files === null) return;
        const tail = tailOf(files.manifest);
        dataBytes += tail.length;
        yield tail;
        isWhole = true;
      };
      this.#save(meta, counted(), (failure) => {
        const { index } = meta;
        const isNewer = index > (this.#current?.index ?? 0);
        if (failure === null && isNewer) this.#show({ index, dataBytes, files });
        else if (files !== null && isWhole && isNewer) this.#doubtful.push(files);
        else files?.release();
        this.#arriving.discardUpTo(index);
        done(failure);
      });
    }, done);
  }

  #save(meta: SnapshotMeta, parts: Iterable<Uint8Array>, done: Done): void {
    const store = this.#store;
    if (store.saveSnapshotParts !== undefined) return store.saveSnapshotParts(meta, parts, done);
    try {
      store.saveSnapshot(meta, Buffer.concat([...parts]), done);
    } catch (error) {
      done(error as Error);
    }
  }

  readSnapshot(
    index: LogIndex,
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    const current = this.#current;
    // A snapshot that was received can be sent when the machine has it.
    if (current?.index !== index) return done(null);
    const { dataBytes, files } = current;
    if (files === null) return this.#store.readSnapshot(index, offset, maxBytes, done);
    if (offset < headBytes)
      return done({ data: headOf(dataBytes).subarray(offset), isLast: false });
    const inData = offset - headBytes;
    const hasFiles = files.files.length > 0;
    if (inData < dataBytes || !hasFiles) {
      return this.#store.readSnapshot(index, inData, maxBytes, (part) =>
        done(part && { ...part, isLast: part.isLast && !hasFiles }),
      );
    }
    readFile(files, inData - dataBytes, maxBytes).then(done, (error) => {
      // If a newer snapshot has come meanwhile, the files of this one may be gone.
      if (this.#current === current) this.#failure ??= error;
      done(null);
    });
  }

  write(write: StoreWrite<Command>, done: Done): void {
    if (this.#waiting !== null) {
      this.#waiting.push(() => this.write(write, done));
      return;
    }
    if (this.#failure !== null) return done(this.#failure);
    const { snapshotChunk } = write;
    if (snapshotChunk === null) return this.#store.write(write, done);
    this.#waiting = [];
    this.#arriving.take(snapshotChunk).then(
      (rest) => this.#goOn(() => this.#store.write({ ...write, snapshotChunk: rest }, done)),
      (error) => {
        this.#failure ??= error;
        this.#goOn(() => done(error));
      },
    );
  }

  #goOn(first: () => void): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    first();
    for (const next of waiting) next();
  }

  compact(index: LogIndex): void {
    this.#store.compact(index);
  }
}

/** Reads from files that follow each other. */
async function readFile(
  files: StateFiles,
  offset: number,
  maxBytes: number,
): Promise<SnapshotPart | null> {
  let start = 0;
  for (const file of files.files) {
    const end = start + file.bytes;
    if (offset < end) {
      const length = Math.min(maxBytes, end - offset);
      const data = await files.read(file.name, offset - start, length);
      return { data, isLast: file === files.files.at(-1) && offset + data.length === end };
    }
    start = end;
  }
  return null;
}

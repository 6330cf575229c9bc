/**
 * Wraps a log store for a state machine that keeps most of its state in files: see `MachineFiles`.
 *
 * The wrapped store holds only small snapshots: the state outside the files, and the file manifest. The files stay in
 * place, so taking a snapshot copies none of them, and the stored manifest determines which files are valid after a
 * crash. Followers receive the stored data and the files as one snapshot.
 */

import type { MachineFiles, StateFiles } from '../../machine/machine.ts';
import type {
  LogStore,
  OpenSnapshot,
  SnapshotPart,
  StoredLog,
  StoredState,
  StoreWrite,
} from '../../persistence/log-store.ts';
import type { LogIndex, SnapshotMeta } from '../../raft/index.ts';
import type { RestorableSnapshot } from '../../replica/restoring.ts';
import { headerBytes, headerOf, partsOf, trailerOf } from './files-format.ts';
import { IncomingSnapshot, type KnownBytes } from './incoming-snapshot.ts';

type Done = (failure: Error | null) => void;

/** A snapshot that can be restored and sent. */
interface CurrentSnapshot {
  readonly index: LogIndex;
  /** The size of the data in the wrapped store, in bytes. */
  readonly dataBytes: number;
  /** Null for a snapshot without files. */
  readonly files: StateFiles | null;
}

export class StoreWithFiles<Command> implements LogStore<Command> {
  readonly #store: LogStore<Command>;
  readonly #files: MachineFiles;
  readonly #incoming: IncomingSnapshot;
  #current: CurrentSnapshot | null = null;
  /**
   * The files of snapshots whose save failed after all data had been written. These files must be retained, because
   * such a snapshot may have reached the disk despite a failed fsync, and would then be loaded after a restart.
   */
  readonly #possiblySaved: StateFiles[] = [];
  /** Writes queued until the preceding snapshot chunk has been passed to the state machine. */
  #queuedWrites: (() => void)[] | null = null;
  #failure: Error | null = null;
  /** Called before a chunk is reported as written, if this node already has a range of the incoming snapshot. */
  onKnown: (known: KnownBytes) => void = () => {};

  constructor(store: LogStore<Command>, files: MachineFiles) {
    this.#store = store;
    this.#files = files;
    this.#incoming = new IncomingSnapshot(files);
  }

  async load(): Promise<StoredState<Command>> {
    throw new Error('a machine with files must implement restoreParts, as SessionMachine does');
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
        this.#setCurrent({ index, dataBytes: stored.bytes, files: manifest && files });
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

  #setCurrent(next: CurrentSnapshot): void {
    this.#current?.files?.release();
    for (const files of this.#possiblySaved.splice(0)) files.release();
    this.#current = next;
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    this.saveSnapshotParts(meta, [data], done);
  }

  saveSnapshotParts(meta: SnapshotMeta, parts: Iterable<Uint8Array>, done: Done): void {
    // Call `save` synchronously, so that it captures the files as of this snapshot.
    this.#files.save().then((files) => {
      let dataBytes = 0;
      let isComplete = false;
      const counted = function* (): Iterable<Uint8Array> {
        for (const part of parts) {
          dataBytes += part.length;
          yield part;
        }
        if (files === null) return;
        const tail = trailerOf(files.manifest);
        dataBytes += tail.length;
        yield tail;
        isComplete = true;
      };
      this.#save(meta, counted(), (failure) => {
        const { index } = meta;
        const isNewer = index > (this.#current?.index ?? 0);
        if (failure === null && isNewer) this.#setCurrent({ index, dataBytes, files });
        else if (files !== null && isComplete && isNewer) this.#possiblySaved.push(files);
        else files?.release();
        this.#incoming.discardUpTo(index);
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
    // A snapshot received from a leader can be served to other nodes only once the state machine has opened its files.
    if (current?.index !== index) return done(null);
    const { dataBytes, files } = current;
    if (files === null) return this.#store.readSnapshot(index, offset, maxBytes, done);
    if (offset < headerBytes)
      return done({ data: headerOf(dataBytes).subarray(offset), isLast: false });
    const dataOffset = offset - headerBytes;
    const hasFiles = files.files.length > 0;
    if (dataOffset < dataBytes || !hasFiles) {
      return this.#store.readSnapshot(index, dataOffset, maxBytes, (part) =>
        done(part && { ...part, isLast: part.isLast && !hasFiles }),
      );
    }
    readFile(files, dataOffset - dataBytes, maxBytes).then(done, (error) => {
      // Ignore the error if a newer snapshot has replaced this one, because the old files may have been deleted.
      if (this.#current === current) this.#failure ??= error;
      done(null);
    });
  }

  write(write: StoreWrite<Command>, done: Done): void {
    if (this.#queuedWrites !== null) {
      this.#queuedWrites.push(() => this.write(write, done));
      return;
    }
    if (this.#failure !== null) return done(this.#failure);
    const { snapshotChunk } = write;
    if (snapshotChunk === null) return this.#store.write(write, done);
    const onWritten: Done = (failure) => {
      const { known } = this.#incoming;
      if (failure === null && known !== null) this.onKnown(known);
      done(failure);
    };
    this.#queuedWrites = [];
    this.#incoming.receiveChunk(snapshotChunk).then(
      (rest) =>
        this.#resumeWrites(() => this.#store.write({ ...write, snapshotChunk: rest }, onWritten)),
      (error) => {
        this.#failure ??= error;
        this.#resumeWrites(() => done(error));
      },
    );
  }

  #resumeWrites(first: () => void): void {
    const waiting = this.#queuedWrites ?? [];
    this.#queuedWrites = null;
    first();
    for (const next of waiting) next();
  }

  compact(index: LogIndex): void {
    this.#store.compact(index);
  }

  checkOwnership(): void {
    this.#store.checkOwnership?.();
  }
}

/** Reads a chunk at an offset into the concatenation of the files. */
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

/** Wraps the store in a `StoreWithFiles` if the machine keeps state in files. */
export function withFiles<
  Command,
  Options extends {
    readonly store: LogStore<Command>;
    readonly machine: { readonly files?: MachineFiles };
  },
>(options: Options): Options {
  const { store, machine } = options;
  const { files } = machine;
  return files === undefined ? options : { ...options, store: new StoreWithFiles(store, files) };
}

/**
 * The log store of a node in a test run. It survives a kill, because the kernel has the data as soon as a write returns,
 * but not a host crash, because it never calls fsync. It keeps its contents in memory, and records them in one file:
 *
 *     a line of JSON   the format, the owner, the term and vote, and the snapshot's metadata and size
 *     bytes            the snapshot's data
 *     lines of JSON    one for each later write: its term and vote, truncation and entries
 *
 * Each new snapshot and each start replace the file. A kill can tear only the last line, which was not acknowledged.
 */

import { closeSync, existsSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { messageOf } from '../common/message-of.ts';
import { parseJson } from '../machine/json.ts';
import { privateFileMode } from '../persistence/disk/private-files.ts';
import { renameSync } from '../persistence/disk/windows-files.ts';
import type { LogStore, SnapshotPart, StoredState, StoreWrite } from '../persistence/log-store.ts';
import { StoredContents } from '../persistence/stored-contents.ts';
import type { Entry, HardState, LogIndex, SnapshotMeta } from '../raft/index.ts';

const format = 1;
const newline = 0x0a;

interface Header {
  readonly format: number;
  readonly owner: string;
  readonly hardState: HardState;
  readonly snapshot: { readonly meta: SnapshotMeta; readonly bytes: number } | null;
}

type Done = (failure: Error | null) => void;

export interface JournalOptions<Command> {
  readonly file: string;
  /** Identifies the node, its cluster and its state machine. The file of another owner is refused. */
  readonly owner: string;
  readonly parseCommand: (value: unknown) => Command;
}

export class Journal<Command> implements LogStore<Command> {
  readonly #options: JournalOptions<Command>;
  readonly #contents = new StoredContents<Command>();
  #fd: number | null = null;
  #failure: Error | null = null;

  /**
   * Reads the file, or creates it. No other process may be using it.
   *
   * @throws Error if the file is corrupt, has another owner, or cannot be written
   */
  constructor(options: JournalOptions<Command>) {
    this.#options = options;
    try {
      if (existsSync(options.file)) this.#replay(readFileSync(options.file));
    } catch (cause) {
      throw new Error(`cannot read ${options.file}: ${messageOf(cause)}`, { cause });
    }
    this.#replaceFile(this.#contents.snapshot);
  }

  async load(): Promise<StoredState<Command>> {
    const { hardState, snapshot, entries } = this.#contents;
    return { hardState, snapshot, entries: [...entries] };
  }

  write(write: StoreWrite<Command>, done: Done): void {
    if (this.#failure !== null) return done(this.#failure);
    const { hardState, snapshotChunk, truncateFrom, entries } = write;
    try {
      this.#contents.write(write);
      if (snapshotChunk?.isLast) this.#replaceFile(this.#contents.snapshot);
      else this.#append(lineOf({ hardState, truncateFrom, entries }));
    } catch (error) {
      this.#failure = error as Error;
    }
    done(this.#failure);
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    if (this.#failure !== null) return done(this.#failure);
    if (meta.index <= (this.#contents.snapshot?.meta.index ?? 0)) return done(null);
    try {
      this.#replaceFile({ meta, data });
    } catch (error) {
      return done(error as Error);
    }
    this.#contents.saveSnapshot(meta, data);
    done(null);
  }

  readSnapshot(
    index: LogIndex,
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    done(this.#contents.readSnapshot(index, offset, maxBytes));
  }

  compact(index: LogIndex): void {
    this.#contents.compact(index);
  }

  /** Closes the file. Later writes fail. */
  close(): void {
    this.#failure ??= new Error(`${this.#options.file} is closed`);
    this.#closeFile();
  }

  #append(line: string): void {
    this.#fd ??= openSync(this.#options.file, 'a', privateFileMode);
    // `writeFileSync` continues after a short write, but spends more time on its options than on the write.
    const written = writeSync(this.#fd, line);
    if (written < Buffer.byteLength(line))
      writeFileSync(this.#fd, Buffer.from(line).subarray(written));
  }

  #closeFile(): void {
    if (this.#fd !== null) closeSync(this.#fd);
    this.#fd = null;
  }

  /** Atomically replaces the file by one with this snapshot, and the entries after it. */
  #replaceFile(snapshot: StoredState<Command>['snapshot']): void {
    const { file, owner } = this.#options;
    const { hardState, entries } = this.#contents;
    const size = snapshot && { meta: snapshot.meta, bytes: snapshot.data.length };
    const header: Header = { format, owner, hardState, snapshot: size };
    const fd = openSync(`${file}.tmp`, 'w', privateFileMode);
    try {
      writeFileSync(fd, lineOf(header));
      if (snapshot !== null) writeFileSync(fd, snapshot.data);
      const later = entries.filter(({ index }) => index > (snapshot?.meta.index ?? 0));
      writeFileSync(fd, lineOf({ hardState: null, truncateFrom: null, entries: later }));
    } finally {
      closeSync(fd);
    }
    // Windows cannot replace a file that is open.
    this.#closeFile();
    renameSync(`${file}.tmp`, file);
  }

  #replay(bytes: Buffer): void {
    const { owner, parseCommand } = this.#options;
    let start = bytes.indexOf(newline) + 1;
    const header: Header = JSON.parse(bytes.toString('utf8', 0, start));
    if (header.format !== format) throw new Error(`unknown format ${header.format}`);
    if (header.owner !== owner) throw new Error(`it belongs to ${header.owner}, not ${owner}`);
    this.#contents.hardState = header.hardState;
    if (header.snapshot !== null) {
      const end = start + header.snapshot.bytes;
      if (end > bytes.length) throw new Error('the snapshot is truncated');
      this.#contents.saveSnapshot(header.snapshot.meta, new Uint8Array(bytes.subarray(start, end)));
      start = end;
    }
    const parseEntry = (entry: Entry<Command>): Entry<Command> =>
      entry.kind === 'command' ? { ...entry, command: parseCommand(entry.command) } : entry;
    for (let end = bytes.indexOf(newline, start); end >= 0; end = bytes.indexOf(newline, start)) {
      const write = parseJson(bytes.toString('utf8', start, end)) as unknown as StoreWrite<Command>;
      this.#contents.write({
        ...write,
        snapshotChunk: null,
        entries: write.entries.map(parseEntry),
      });
      start = end + 1;
    }
  }
}

const lineOf = (record: object): string => `${JSON.stringify(record)}\n`;

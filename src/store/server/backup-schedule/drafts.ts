/**
 * A draft is a backup file that is still being written. Drafts also provide mutual exclusion without a lock: a member
 * creates its draft first, and proceeds only if the directory contains no other draft. If two members start at the same
 * time, at most one proceeds.
 */

import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Clock } from '../../../replica/index.ts';
import { type AvailableSpace, checkFits, spaceCheckIntervalBytes } from '../backup/free-space.ts';
import { type Draft, newDraftName } from '../backup/names.ts';
import type { SendBlob } from '../backup/send-file.ts';
import type { BackupDirectory } from './backup-directory.ts';
import type { BackupSource } from './source.ts';

/** How often a member touches the backup file that it is writing, to show that the file is not abandoned. */
const touchIntervalMs = 500;

/**
 * An unfinished backup file (draft) counts as abandoned if it has not changed for this long. The timeout is longer if
 * the member that writes the file is still connected.
 */
const abandonedAfterMs = { connected: 120_000, disconnected: 3000 } as const;

export interface DraftsOptions {
  readonly directory: BackupDirectory;
  readonly source: Pick<BackupSource, 'author' | 'isConnectedTo'>;
  readonly clock: Clock;
  readonly availableSpace: AvailableSpace;
}

export class Drafts {
  readonly #options: DraftsOptions;
  /**
   * Other members' unfinished backup files, and when each was last seen to change. The time is taken from the local
   * clock, because the clocks of other hosts may be wrong.
   */
  #watched = new Map<string, { readonly fingerprint: string; readonly sinceMs: number }>();

  constructor(options: DraftsOptions) {
    this.#options = options;
  }

  /**
   * Deletes abandoned drafts (unfinished backup files), and returns whether any draft remains. Must not be called while
   * this member is writing a draft.
   */
  async sweep(drafts: readonly Draft[]): Promise<boolean> {
    const { directory, source, clock } = this.#options;
    const before = this.#watched;
    this.#watched = new Map();
    for (const { name, author } of drafts) {
      const fingerprint = await directory.fingerprint(name);
      if (fingerprint === null) continue;
      const known = before.get(name);
      const sinceMs = known?.fingerprint === fingerprint ? known.sinceMs : clock.now();
      const limitMs = source.isConnectedTo(author)
        ? abandonedAfterMs.connected
        : abandonedAfterMs.disconnected;
      if (author === source.author || clock.now() - sinceMs >= limitMs)
        await directory.remove(name);
      else this.#watched.set(name, { fingerprint, sinceMs });
    }
    return this.#watched.size > 0;
  }

  /** Creates a temporary backup file (draft), and calls `use`. Then deletes the file, unless `use` has renamed it. */
  async withNewDraft<Result>(
    cluster: string,
    use: (name: string, send: SendBlob) => Promise<Result>,
  ): Promise<Result> {
    const { directory, source } = this.#options;
    const name = newDraftName(cluster, source.author);
    try {
      return await directory.withFile(join(directory.path, name), 'wx', (file) =>
        use(name, this.#writerOf(file)).finally(this.#keepTouching(file)),
      );
    } finally {
      // Ignore a failure to delete the file, because the next `sweep` tries again.
      await directory.remove(name).catch(() => {});
    }
  }

  /** Touches the file periodically. Returns a function that stops the timer. */
  #keepTouching(file: FileHandle): () => void {
    const { clock, directory } = this.#options;
    return clock.every(touchIntervalMs, () => {
      const seconds = timeOfDayMs() / 1000;
      return directory.call(() => file.utimes(seconds, seconds)).catch(() => {});
    });
  }

  /** Returns a function that appends backup chunks to `file`, and fsyncs the file after the last chunk. */
  #writerOf(file: FileHandle): SendBlob {
    const { directory, availableSpace } = this.#options;
    let [writtenBytes, checkedUntil] = [0, 0];
    return async (blob, remainingBytes) => {
      if (writtenBytes >= checkedUntil) {
        // Sync periodically: one large fsync at the end would delay the fsyncs of a WAL on the same disk.
        await directory.call(() => file.datasync());
        const availableBytes = await directory.call(() => availableSpace(directory.path));
        checkFits(directory.path, blob.length + remainingBytes, availableBytes);
        checkedUntil = writtenBytes + spaceCheckIntervalBytes;
      }
      await directory.call(() => file.writeFile(blob));
      writtenBytes += blob.length;
      if (remainingBytes === 0) await directory.call(() => file.sync());
    };
  }
}

/**
 * The environment of a running member: time, randomness, files and the peer network. The member uses nothing else, so
 * that a simulation can run it. Listeners, certificates, backups and the audit log are not covered.
 */

import { randomBytes } from 'node:crypto';
import { stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Network, TcpNetwork, type TcpNetworkOptions } from '../../cluster/transport/index.ts';
import { discoverMembers } from '../../cluster/transport/tcp/discovery.ts';
import { type BackgroundIo, backgroundIo } from '../../common/background-io.ts';
import { effectsPhase } from '../../common/end-of-turn.ts';
import { type Disk, type DiskObserver, nodeDisk } from '../../persistence/index.ts';
import { type EventLoop, realLoop } from '../../replica/event-loop.ts';
import { type Clock, realClock } from '../../replica/index.ts';
import { corruptFilesOf } from './directory/corrupt-files.ts';
import { realFiles, type TextFiles } from './directory/text-files.ts';
import { hashPassword, isPassword } from './passwords/passwords.ts';

export type PeerNetwork = Network &
  Pick<TcpNetwork, 'addNode' | 'moveNode' | 'removeNode' | 'renewTls'>;

export interface Host {
  /**
   * The clock. Its `defer` method batches work, so that a busy member first handles all pending client requests, and
   * then writes to disk and sends to its peers once for all of them.
   */
  readonly clock: Clock;
  readonly loop: EventLoop;
  readonly backgroundIo: BackgroundIo;
  readonly randomBytes: (length: number) => Buffer;
  /** Hashing and checking a password are slow, but do not block the event loop. */
  readonly hashPassword: typeof hashPassword;
  readonly isPassword: typeof isPassword;
  readonly files: TextFiles;
  readonly corruptFiles: typeof corruptFilesOf;
  /** @param neverWaits if true, even fast reads and fsyncs must not block this thread */
  disk(path: string, observer: DiskObserver | undefined, neverWaits: boolean): Disk;
  /** The size of a file system, in blocks. Paths on one file system have the same `device`. */
  statfs(
    path: string,
  ): Promise<{ frsize: number; blocks: number; bavail: number; device?: number }>;
  /**
   * The observed disk quota of each directory: the member's usage when a write failed although the file system reported
   * free space. Kept across in-process restarts.
   */
  readonly diskLimits: Map<string, { readonly bytes: number; readonly untilMs: number }>;
  network(options: TcpNetworkOptions): PeerNetwork;
  readonly ask: typeof discoverMembers;
}

/** Returns the file system statistics for a path, or for its nearest existing ancestor. */
async function fileSystemOf(path: string): ReturnType<Host['statfs']> {
  try {
    return { ...(await statfs(path)), device: (await stat(path)).dev };
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (!isMissing || dirname(path) === path) throw error;
    return fileSystemOf(dirname(path));
  }
}

export const realHost: Host = {
  clock: { ...realClock, defer: effectsPhase.add },
  loop: realLoop,
  backgroundIo,
  randomBytes,
  hashPassword,
  isPassword,
  files: realFiles,
  corruptFiles: corruptFilesOf,
  disk: (path, observer, neverWaits) => nodeDisk(path, observer, { neverWaits }),
  statfs: fileSystemOf,
  diskLimits: new Map(),
  network: (options) => new TcpNetwork(options),
  ask: discoverMembers,
};

/**
 * A Unix socket beside a file, on which a process listens as long as it lives. Every process on the
 * same host can see that, in any namespace: the kernel finds the listener by the socket's inode,
 * and refuses connections as soon as the process has ended for any reason. A stopped (SIGSTOP)
 * process still counts as alive, because the kernel accepts connections for it.
 *
 * On Windows, Node.js has named pipes instead, which are not files. An empty file then stands for the socket.
 */

import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, openSync, statSync } from 'node:fs';
import { realpath, symlink, unlink, writeFile } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { basename, dirname } from 'node:path';
import { isWindows } from '../common/is-windows.ts';

export class LivenessSocket {
  readonly #path: string;
  readonly #server: Server;

  private constructor(path: string, server: Server) {
    this.#path = path;
    this.#server = server;
  }

  /** Opens the socket. Null when the file system does not support sockets. */
  static async open(path: string): Promise<LivenessSocket | null> {
    const server = createServer((connection) => connection.destroy());
    const isOpen = await withShortPath(
      path,
      (short) =>
        new Promise<boolean>((resolve) => {
          server.on('error', () => resolve(false));
          // Exclusive, because a worker of node:cluster would otherwise share its parent's socket.
          server.listen({ path: short, exclusive: true }, () => resolve(true));
        }),
    );
    server.unref();
    // Only the repair of a lock needs the file, so a full disk does not matter.
    if (isOpen === true && isWindows()) await writeFile(path, '').catch(() => {});
    return isOpen === true ? new LivenessSocket(path, server) : null;
  }

  async close(): Promise<void> {
    await removeSocket(this.#path);
    this.#server.close();
  }
}

/** Whether a process listens on the socket. Null when there is no socket, so that it is unknown. */
export function isListening(path: string): Promise<boolean | null> {
  return withShortPath(
    path,
    (short) =>
      new Promise<boolean | null>((resolve) => {
        const connection = connect({ path: short }, () => {
          connection.destroy();
          resolve(true);
        });
        connection.on('error', ({ code }: NodeJS.ErrnoException) => {
          // A pipe disappears with its process. A busy pipe, or another user's, fails with a different code.
          if (isWindows()) resolve(code !== 'ENOENT');
          else if (code === 'ECONNREFUSED') resolve(false);
          // EAGAIN: the queue of connections is full, because the process is stopped. It is still
          // alive.
          else resolve(code === 'EAGAIN' ? true : null);
        });
      }),
  );
}

export async function removeSocket(path: string): Promise<void> {
  await unlink(path).catch(() => {});
}

/** The longest socket address on every system, in bytes. (unix(7): 108 with the final zero) */
const maxPathBytes = 103;

/** Gives `action` a path to the same file that fits into an address; null when there is none. */
async function withShortPath<Result>(
  path: string,
  action: (short: string) => Promise<Result>,
): Promise<Result | null> {
  if (isWindows()) return await action(pipeFor(path));
  if (Buffer.byteLength(path) <= maxPathBytes) return await action(path);
  if (!existsSync('/proc/self/fd')) return await withSymlink(path, action);
  const directory = openSync(dirname(path), 'r');
  try {
    return await action(`/proc/self/fd/${directory}/${basename(path)}`);
  } finally {
    closeSync(directory);
  }
}

/** Reaches the file through a temporary symlink to its directory. Null if /tmp is not writable. */
async function withSymlink<Result>(
  path: string,
  action: (short: string) => Promise<Result>,
): Promise<Result | null> {
  // Not in TMPDIR, which may be too long itself.
  const link = `/tmp/raftwright-${randomUUID()}`;
  try {
    await symlink(await realpath(dirname(path)), link);
  } catch {
    return null;
  }
  try {
    return await action(`${link}/${basename(path)}`);
  } finally {
    await unlink(link).catch(() => {});
  }
}

/** The name of the pipe. It is the same for all paths to a directory, and differs for a copy. */
function pipeFor(path: string): string {
  const { ino } = statSync(dirname(path), { bigint: true });
  return `\\\\.\\pipe\\raftwright-${ino}-${basename(path)}`;
}

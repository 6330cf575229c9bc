/**
 * Maelstrom neither provides nor removes data directories. So each node creates its own, TMPDIR/raftwright-UID/RUN/NODE,
 * where the run's directory RUN is one of:
 *
 *     PID-LABEL      belongs to a process, such as Maelstrom or the harness, and is removed when that process is gone
 *     named/NAME     the run that RAFTWRIGHT_RUN names. Only the user removes it
 *     unnamed/HASH   shared by all unnamed runs with the same workload and node IDs. Only the user removes it
 */

import { lstatSync, mkdirSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import { isWindows } from '../../common/is-windows.ts';
import { processExists } from '../../persistence/disk/directory-lock.ts';

/** Names a run's directory that is kept as long as the process `pid` exists. */
export function directoryOfProcess(pid: number, label: string): string {
  return `${pid}${pidNamespace()}-${label}`;
}

/** @throws Error when the temporary directory cannot be used */
export function nodeDirectory(runDirectory: string, node: string): string {
  return join(privateRoot(), runDirectory, fileName(node));
}

/** Removes the directories of all processes that have exited. A paused process counts as running. */
export function removeEndedRuns(): void {
  const ownNamespace = pidNamespace();
  for (const name of readdirSync(privateRoot())) {
    const [, pid, namespace = ''] = /^(\d+)(@\d+)?(-|$)/.exec(name) ?? [];
    const isOver = pid !== undefined && namespace === ownNamespace && !processExists(Number(pid));
    if (isOver) removeRun(name);
  }
}

/** Removes a run's directory. Errors are ignored: leftovers only waste space, and other nodes may be removing it too. */
export function removeRun(runDirectory: string): void {
  try {
    rmSync(join(privateRoot(), runDirectory), { recursive: true, force: true });
  } catch {}
}

/**
 * Creates and returns this user's directory under TMPDIR. Checks its owner and mode, because in a shared /tmp another
 * user could have created it first, to read or replace the data. Windows has neither, but gives each user a temporary
 * directory of their own.
 */
function privateRoot(): string {
  const uid = process.geteuid?.() ?? 0;
  const root = resolve(tmpdir(), `raftwright-${uid}`);
  try {
    mkdirSync(root, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const found = lstatSync(root);
  const isPrivate = isWindows() || (found.uid === uid && (found.mode & 0o022) === 0);
  if (found.isDirectory() && isPrivate) return root;
  throw new Error(`${root} must be a directory that only this user can change`);
}

/** The inode of the host's PID namespace, on every Linux. (PROC_PID_INIT_INO in proc_ns.h) */
const hostNamespace = '4026531836';

/**
 * Returns a directory name suffix that identifies the PID namespace, or an empty string on the host. Containers may
 * share /tmp while using the same PIDs.
 */
function pidNamespace(): string {
  try {
    const namespace = readlinkSync('/proc/self/ns/pid').replace(/\D/g, '');
    return namespace === hostNamespace ? '' : `@${namespace}`;
  } catch {
    return '';
  }
}

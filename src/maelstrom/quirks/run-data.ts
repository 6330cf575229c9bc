/**
 * Maelstrom neither provides nor removes data directories. So nodes create their own, and remove
 * those of runs that have ended:
 *
 *     TMPDIR/raftwright-UID/LAUNCHER[-RUN]/NODE/TEST-PID
 *
 * LAUNCHER is the PID of the process that starts the nodes, such as Maelstrom, and RUN is the run's name, if any. TEST
 * numbers the tests that this process runs, and PID is the node's PID when it first started in that test. An
 * empty file TEST-PID.ended records that the node's input ended, so that it was not killed.
 */

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import { processExists } from '../../persistence/disk/directory-lock.ts';

export interface Run {
  readonly launcherPid: number;
  /** The run's name as set by the test harness, or an empty string. */
  readonly name: string;
}

/**
 * The directory that the node created in its latest test; null if there is none.
 *
 * @throws Error when the temporary directory cannot be used
 */
export function findNodeData(run: Run, node: string): string | null {
  const directory = join(runDirectory(run), fileName(node));
  const newest = testsIn(directory).at(-1);
  return newest === undefined ? null : join(directory, newest.name);
}

/**
 * Creates an empty data directory for a node's first start in a test. Also removes the node's directories from earlier
 * tests, unless the process that created them is still running.
 *
 * @throws Error when the temporary directory cannot be used
 */
export function createNodeData(run: Run, node: string): string {
  const directory = join(runDirectory(run), fileName(node));
  const earlier = testsIn(directory);
  for (const { name, pid } of earlier) if (!processExists(pid)) removeData(join(directory, name));
  const path = join(directory, `${(earlier.at(-1)?.number ?? 0) + 1}-${process.pid}`);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  return path;
}

const endMarker = (path: string): string => `${path}.ended`;

/** Records that the node with the data directory `path` has reached the end of its input. */
export function markEnded(path: string): void {
  try {
    writeFileSync(endMarker(path), '');
  } catch {
    // Without the marker, the node counts as killed, which keeps its data.
  }
}

/** Records that a node uses the data directory `path` again. */
export function markRunning(path: string): void {
  rmSync(endMarker(path), { force: true });
}

export function hasEnded(path: string): boolean {
  return existsSync(endMarker(path));
}

/** Removes the data of all test runs whose launching process has exited. A paused process counts as running. */
export function removeEndedRuns(): void {
  const root = privateRoot();
  const ownNamespace = pidNamespace();
  for (const name of namesIn(root)) {
    const [, pid, namespace = ''] = /^(\d+)(@\d+)?(-|$)/.exec(name) ?? [];
    const isOver = pid !== undefined && namespace === ownNamespace && !processExists(Number(pid));
    if (isOver) removeData(join(root, name));
  }
}

/** Removes all node data of a test run. The test harness calls this when the run ends. */
export function removeRun(run: Run): void {
  try {
    removeData(runDirectory(run));
  } catch {
    // The temporary directory is unusable, so the nodes stored nothing there that needs removing.
  }
}

/** Removes a directory tree. Errors are ignored: leftovers only waste space, and other nodes may be removing it too. */
export function removeData(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true });
    rmSync(endMarker(path), { force: true });
  } catch {}
}

/** @throws Error when the temporary directory cannot be used */
export function runDirectory({ launcherPid, name }: Run): string {
  const launcher = `${launcherPid}${pidNamespace()}`;
  return join(privateRoot(), name === '' ? launcher : `${launcher}-${fileName(name)}`);
}

/**
 * Creates and returns this user's directory under TMPDIR. Checks its owner and mode, because in a shared /tmp another
 * user could have created it first, to read or replace the data.
 */
function privateRoot(): string {
  const uid = process.geteuid?.();
  const root = resolve(tmpdir(), `raftwright-${uid}`);
  try {
    mkdirSync(root, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const found = lstatSync(root);
  if (found.isDirectory() && found.uid === uid && (found.mode & 0o022) === 0) return root;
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

/** Lists a node's data directories, one for each test, oldest first. */
function testsIn(directory: string): { name: string; number: number; pid: number }[] {
  return namesIn(directory)
    .flatMap((name) => {
      const [, number, pid] = /^(\d+)-(\d+)$/.exec(name) ?? [];
      return pid === undefined ? [] : { name, number: Number(number), pid: Number(pid) };
    })
    .sort((a, b) => a.number - b.number);
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

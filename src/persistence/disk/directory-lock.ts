/**
 * Prevents two processes from using one directory.
 *
 * To lock the directory, a process appends a *claim*, a line with its identity, to the file `lock`, and then reads the
 * file. The first claim whose process is alive holds the lock. Appends are atomic and lines never change, so all
 * processes see the same order. If two processes start at once, exactly one is first.
 *
 * A process counts as alive while it listens on the Unix socket named by its claim (see liveness-socket.ts). This works
 * across containers and threads on one host. If there is no socket, because the file system does not support sockets or
 * version 0.1.0 wrote the claim, liveness is checked by PID and start time, since PIDs are reused.
 *
 * The lock does not exclude processes on other hosts. But a process that takes a directory replaces
 * the lock file before it reads anything else, so the previous owner notices before its next write or
 * read: see `check`.
 */

import { randomInt } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { type FileHandle, open, readFile, rename, stat, unlink, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { FileCorruption } from '../integrity/file-corruption.ts';
import { hasBytesAt } from '../integrity/has-bytes-at.ts';
import { StoreRefusal } from '../refusal.ts';
import { isDiskFull } from './disk.ts';
import { fileVersion } from './file-version.ts';
import { isListening, LivenessSocket, removeSocket } from './liveness-socket.ts';
import { isOnLocalDisk } from './local-disk.ts';
import { privateFileMode } from './private-files.ts';

interface Claim {
  readonly pid: number;
  /** The start time of the process, in the system's own units; empty if it is not known. */
  readonly startTime: string;
  /** A random number that makes the claim unique, even if two containers have the same PID and start time. */
  readonly nonce: number;
}

/** To withdraw its attempt to take the lock, a process appends its line to the lock file again, with this prefix. */
const withdrawnPrefix = '-';

/** The lock file lines of all locks that this process holds or is acquiring. */
const heldClaims = new Set<string>();
const maxNonce = 2 ** 47;

/** The locks that this process has acquired and not released, by the absolute path of their directory. */
const acquiredLocks = new Map<string, DirectoryLock>();

/**
 * Verifies this process's lock on a directory, or on its nearest locked ancestor. Call it before changing a file there.
 * Does nothing if this process has no such lock.
 *
 * @throws see `DirectoryLock.check`
 */
export function checkLockOn(directory: string): void {
  const path = resolve(directory);
  const lock = acquiredLocks.get(path);
  if (lock !== undefined) lock.checkIfChanged();
  else if (dirname(path) !== path) checkLockOn(dirname(path));
}

export class DirectoryLock {
  /** Whether an earlier process had not released the lock. It seems dead, but may be running on another host. */
  readonly isTakenOver: boolean;
  readonly #path: string;
  readonly #claim: Claim;
  readonly #socket: LivenessSocket | null;
  readonly #line: Buffer;
  readonly #isLocal: boolean;
  /** The byte offset of this process's line in the lock file. */
  #position: number;
  #repaired: FileCorruption | null = null;
  /** The version of the lock file that `checkIfChanged` has last verified. */
  #checkedVersion: string | null = null;
  /**
   * Whether another process has taken the lock. The flag stays true after that process exits, because the process may
   * have changed the files.
   */
  #isLost = false;

  private constructor(
    path: string,
    claim: Claim,
    socket: LivenessSocket | null,
    position: number,
    isTakenOver: boolean,
    isLocal: boolean,
  ) {
    this.#isLocal = isLocal;
    this.isTakenOver = isTakenOver;
    this.#path = path;
    this.#claim = claim;
    this.#line = lineOf(claim);
    this.#socket = socket;
    this.#position = position;
  }

  /**
   * @param path the path of the lock's file
   * @throws StoreRefusal when another live process holds the lock
   */
  static async acquire(path: string, directory: string): Promise<DirectoryLock> {
    const { pid } = process;
    const claim = { pid, startTime: startTimeOf(pid) ?? '', nonce: randomInt(maxNonce) };
    const isLocal = await isOnLocalDisk(dirname(path));
    const socket = await LivenessSocket.open(socketPathOf(path, claim));
    heldClaims.add(nameOf(claim));
    try {
      for (;;) {
        const found = await appendClaimAndFindHolder(path, claim);
        // The previous holder has probably exited, and removed the file that we wrote to.
        if (found === null) continue;
        const { holder, text } = found;
        if (nameOf(holder) !== nameOf(claim)) {
          const what = `directory is in use by ${describe(holder)}`;
          throw new StoreRefusal('inUse', directory, what, directory);
        }
        const dead = claimsBefore(claim, text);
        const position = await removeDeadClaims(path, claim, dead, text);
        const lock = new DirectoryLock(path, claim, socket, position, dead.length > 0, isLocal);
        acquiredLocks.set(resolve(dirname(path)), lock);
        return lock;
      }
    } catch (error) {
      heldClaims.delete(nameOf(claim));
      await socket?.close();
      throw error;
    }
  }

  /** Whether this process still holds the lock. False if another host has taken it, or the directory was replaced. */
  isHeld(): boolean {
    return !this.#isLost && hasBytesAt(this.#path, this.#position, this.#line);
  }

  /**
   * Verifies that this process still holds the lock. If its line in the lock file is missing and no other process has
   * claimed the directory, the line is rewritten.
   *
   * @throws StoreRefusal when the directory does not belong to this process any more
   * @throws the system error if the disk is too full to restore the line
   */
  check(): void {
    if (this.isHeld() || this.#repair()) return;
    const directory = dirname(this.#path);
    const what = `this process no longer holds its lock, ${this.#path}`;
    throw new StoreRefusal('replaced', directory, what, directory);
  }

  /** Like `check`, but reads the lock file only if it has changed, because a read could wait for a hung disk. */
  checkIfChanged(): void {
    const version = fileVersion(this.#path, this.#isLocal);
    if (version !== null && version === this.#checkedVersion) return;
    this.check();
    this.#checkedVersion = version;
  }

  /** The corruption that `check` has repaired since the last call, or null. */
  takeRepaired(): FileCorruption | null {
    const repaired = this.#repaired;
    this.#repaired = null;
    return repaired;
  }

  #repair(): boolean {
    const [path, ownClaim] = [this.#path, this.#claim];
    // Do not repair if our liveness socket is gone: the directory was replaced, or another host has taken the lock.
    if (this.#isLost || !existsSync(socketPathOf(path, ownClaim))) return false;
    // Our own line in the lock file may be corrupt. Recognize it by its random number, or by PID and start time.
    const isOtherProcess = (claim: Claim): boolean =>
      claim.nonce !== ownClaim.nonce &&
      (claim.pid !== ownClaim.pid ||
        claim.startTime !== ownClaim.startTime ||
        existsSync(socketPathOf(path, claim)));
    try {
      appendFileSync(path, this.#line, { mode: privateFileMode });
      const text = readFileSync(path, 'latin1');
      if (parseClaims(text).some(isOtherProcess)) {
        this.#isLost = true;
        appendFileSync(path, `\n${withdrawnPrefix}${nameOf(ownClaim)}\n`);
        return false;
      }
      this.#position = text.lastIndexOf(this.#line.toString());
    } catch (error) {
      if (isDiskFull(error) && !this.#isLost) throw error;
      return false;
    }
    this.#repaired = { where: path, what: "this process's lock entry is missing" };
    return true;
  }

  /**
   * Releases the lock. The lock file must be removed before the liveness socket is closed, because
   * `appendClaimAndFindHolder` relies on that order.
   */
  async release(): Promise<void> {
    if (!heldClaims.has(nameOf(this.#claim))) return;
    const directory = resolve(dirname(this.#path));
    if (acquiredLocks.get(directory) === this) acquiredLocks.delete(directory);
    if (this.isHeld()) await unlink(this.#path).catch(() => {});
    heldClaims.delete(nameOf(this.#claim));
    await this.#socket?.close();
  }
}

/**
 * Returns the PID of the live process that holds a directory's lock, or null. This does not take the lock, so the
 * result may already be stale.
 *
 * @param path the path of the lock's file
 */
export async function lockHolder(path: string): Promise<number | null> {
  const text = await readFile(path, 'latin1').catch(() => '');
  return (await findLiveClaim(path, parseClaims(text)))?.pid ?? null;
}

function describe({ pid, startTime }: Claim): string {
  if (pid === process.pid && startTime === (startTimeOf(pid) ?? ''))
    return `process ${pid} (this one)`;
  const isVisible = startTime === '' || startTimeOf(pid) === startTime;
  return `process ${pid}${isVisible ? '' : ' in another container'}`;
}

/** Parses the lock file into claims (attempts to take the lock), omitting those that were withdrawn. */
function parseClaims(text: string): Claim[] {
  const lines = text.split('\n');
  const isWithdrawn = (line: string): boolean => lines.includes(`${withdrawnPrefix}${line}`);
  return lines.filter((line) => !isWithdrawn(line)).flatMap((line) => parseClaim(line) ?? []);
}

async function findLiveClaim(path: string, claims: readonly Claim[]): Promise<Claim | null> {
  for (const claim of claims) if (await isAlive(path, claim)) return claim;
  return null;
}

function nameOf({ pid, startTime, nonce }: Claim): string {
  return `${pid} ${startTime} ${nonce}`;
}

/** Encodes a lock file line. It starts with a newline, in case a full disk truncated the previous line. */
function lineOf(claim: Claim): Buffer {
  return Buffer.from(`\n${nameOf(claim)}\n`);
}

function socketPathOf(path: string, { nonce }: Claim): string {
  return `${path}-${nonce}`;
}

/**
 * Appends our claim to the lock file, and returns the first claim whose process is alive. That is ours unless another
 * process holds the lock. Returns null if the file was removed in the meantime, or if our append was torn.
 */
async function appendClaimAndFindHolder(
  path: string,
  claim: Claim,
): Promise<{ readonly holder: Claim; readonly text: string } | null> {
  const file = await open(path, 'a+', privateFileMode);
  try {
    await file.appendFile(lineOf(claim));
    const text = await readWholeFile(file);
    const holder = await findLiveClaim(path, parseClaims(text));
    if (holder !== null && nameOf(holder) !== nameOf(claim)) {
      await file.appendFile(`\n${withdrawnPrefix}${nameOf(claim)}\n`).catch(() => {});
    }
    const isSameFile = (await stat(path).catch(() => null))?.ino === (await file.stat()).ino;
    return isSameFile && holder !== null ? { holder, text } : null;
  } finally {
    await file.close();
  }
}

function claimsBefore(claim: Claim, text: string): Claim[] {
  const claims = parseClaims(text);
  return claims.slice(
    0,
    claims.findIndex(({ nonce }) => nonce === claim.nonce),
  );
}

/**
 * Removes the lines and sockets of dead processes after the lock is acquired. A process that only seemed dead learns
 * from this that it has lost the lock. Returns the byte offset of our line.
 */
async function removeDeadClaims(
  path: string,
  claim: Claim,
  dead: readonly Claim[],
  text: string,
): Promise<number> {
  let position = text.indexOf(lineOf(claim).toString());
  if (dead.length === 0) return position;
  const tempPath = `${path}.tmp`;
  try {
    await writeFile(tempPath, lineOf(claim), { mode: privateFileMode });
    await rename(tempPath, path);
    position = 0;
  } catch {
    // The disk may be too full for a new file. Overwriting the lines needs no space.
    await unlink(tempPath).catch(() => {});
    await writeFile(path, ' '.repeat(position), { flag: 'r+' });
  }
  for (const other of dead) await removeSocket(socketPathOf(path, other));
  return position;
}

/** Reads the whole file from offset 0, because the append has moved the file position to the end. */
async function readWholeFile(file: FileHandle): Promise<string> {
  const { size } = await file.stat();
  const { buffer } = await file.read(Buffer.alloc(size), 0, size, 0);
  return buffer.toString('latin1');
}

function parseClaim(line: string): Claim | null {
  const match = /^([0-9]+) ([0-9a-f-]*) ([0-9]+)$/.exec(line);
  if (match === null) return null;
  return { pid: Number(match[1]), startTime: match[2] ?? '', nonce: Number(match[3]) };
}

async function isAlive(path: string, claim: Claim): Promise<boolean> {
  if (heldClaims.has(nameOf(claim))) return true;
  return (await isListening(socketPathOf(path, claim))) ?? isRunning(claim);
}

/** Checks by PID and start time whether a lock claimant is running. Used if it has no liveness socket. */
function isRunning({ pid, startTime }: Claim): boolean {
  // The caller did not find this claim in `heldClaims`, so the claim is stale if this process made it.
  if (pid === process.pid && startTime === (startTimeOf(pid) ?? '')) return false;
  const now = startTimeOf(pid);
  return now === null ? processExists(pid) && startTime === '' : now === startTime;
}

/** Whether a process with this id exists, of any user. */
export function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/**
 * When a process was started: the boot id of the system, and the time since boot. Null when the
 * process does not exist, is a zombie, or cannot be examined. (proc(5))
 */
function startTimeOf(pid: number): string | null {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The program's name, in parentheses, may contain any character.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const [state] = fields;
    if (state === 'Z' || state === 'X') return null;
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').slice(0, 8);
    return `${boot}-${fields[19]}`;
  } catch {
    return null;
  }
}

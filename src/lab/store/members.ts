/** The members of a store under test, as processes. */

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Clock } from '../../replica/index.ts';
import { freePort } from '../testbed/free-ports.ts';
import type { DiskReport, DiskState } from './failing-disk.ts';
import { PeerLinks } from './peer-links.ts';
import { happens } from './sleep.ts';

export interface MembersOptions {
  readonly names: readonly string[];
  /** A program that takes etcd's flags; null for this package's own store. */
  readonly bin: string | null;
  /** For the data and logs of the members. */
  readonly directory: string;
  readonly clock: Clock;
}

const ownProgram = fileURLToPath(new URL('../../../../bin/raftwright', import.meta.url));
const jumpingClock = new URL('../../../programs/jumping-clock.js', import.meta.url).href;
const failingDisk = new URL('../../../programs/failing-disk.js', import.meta.url).href;

/** So few that members often restart from a snapshot, or are sent one. */
const snapshotEntries = 50;

/** So few that keys on disk soon fill several levels of tables. */
const memtableBytes = 32 * 1024;

/** When to restart a member that has ended by itself, in milliseconds. */
const restartMs = 1000;

/**
 * Whether a member's last log line names a failure of its disk. The disk may be mended between that
 * failure and the exit.
 */
export const blamesDisk = (line: string): boolean =>
  /^\{"level":"fatal",.*\b(ENOSPC|EIO): /.test(line);

const urlAt = (port: number): string => `http://127.0.0.1:${port}`;

export class StoreMembers {
  readonly links: PeerLinks;
  readonly names: readonly string[];
  readonly #options: MembersOptions;
  readonly #flags = new Map<string, readonly string[]>();
  readonly #processes = new Map<string, ChildProcess>();
  readonly #clientPorts = new Map<string, number>();
  readonly #peerUrls = new Map<string, string>();
  /** Those that are killed, removed, or have a failing disk. */
  readonly #mayEnd = new Set<string>();
  /** Processes whose disk was full or failing at some time. */
  readonly #hadBadDisk = new WeakSet<ChildProcess>();
  /** What members have done as processes that they must not do. */
  readonly faults: string[] = [];
  #noteEnd: () => void = () => {};
  /** Resolves when one has ended by itself for the first time. */
  readonly oneHasEnded: Promise<void> = new Promise((resolve) => {
    this.#noteEnd = resolve;
  });

  private constructor(options: MembersOptions) {
    this.#options = options;
    this.names = options.names;
    this.links = new PeerLinks(options.clock);
  }

  static async start(options: MembersOptions): Promise<StoreMembers> {
    const members = new StoreMembers(options);
    const listening = new Map<string, string>();
    for (const name of options.names) {
      const port = await freePort();
      listening.set(name, urlAt(port));
      members.#peerUrls.set(
        name,
        urlAt(options.bin === null ? await members.links.open(name, port) : port),
      );
      members.#clientPorts.set(name, await freePort());
    }
    for (const name of options.names) {
      const client = urlAt(members.#clientPorts.get(name) ?? 0);
      members.#flags.set(name, [
        ...['--name', name, '--data-dir', members.dataOf(name)],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', listening.get(name) ?? ''],
        ...['--initial-advertise-peer-urls', members.peerUrlOf(name)],
        ...['--initial-cluster', members.#cluster, '--snapshot-count', String(snapshotEntries)],
        // One member has its keys on disk. It must answer like the others.
        ...(options.bin === null && name === options.names[0]
          ? ['--keys-in-memory-bytes', '0', '--memtable-bytes', String(memtableBytes)]
          : []),
      ]);
      members.restart(name);
    }
    return members;
  }

  get #cluster(): string {
    return [...this.#peerUrls].map(([name, url]) => `${name}=${url}`).join();
  }

  get endpoints(): readonly string[] {
    return [...this.#clientPorts.values()].map((port) => `127.0.0.1:${port}`);
  }

  peerUrlOf(name: string): string {
    return this.#peerUrls.get(name) ?? '';
  }

  dataOf(name: string): string {
    return join(this.#options.directory, 'data', name);
  }

  restart(name: string): void {
    const { bin, directory } = this.#options;
    const log = openSync(join(directory, `${name}.log`), 'a');
    const flags = this.#flags.get(name) ?? [];
    const own = ['--import', jumpingClock, '--import', failingDisk, ownProgram, 'serve', ...flags];
    // A terminal sends Ctrl-C to the whole group of this process. Members must go on until all is judged.
    const detached = true;
    const child =
      bin === null
        ? spawn(process.execPath, own, { detached, stdio: ['ignore', log, log, 'ipc'] })
        : spawn(bin, flags, { detached, stdio: ['ignore', log, log] });
    closeSync(log);
    this.#processes.set(name, child);
    this.#mayEnd.delete(name);
    child.once('exit', (status, signal) => {
      if (this.#mayEnd.has(name)) return;
      if (!this.#hadBadDisk.has(child) || !blamesDisk(this.#lastLines(name, 1).join())) {
        this.faults.push(`${name} has ended by itself (${signal ?? status}): see ${name}.log`);
        this.#noteEnd();
      }
      this.#options.clock.after(restartMs, () => {
        if (!this.#mayEnd.has(name) && this.#processes.get(name) === child) this.restart(name);
      });
    });
  }

  /** The last lines that the members have written, of each one. */
  lastWords(): string {
    const words = this.names.flatMap((name) =>
      this.#lastLines(name, 3).map((line) => `  ${name}: ${line}`),
    );
    return words.join('\n') || '  they have written nothing';
  }

  #lastLines(name: string, count: number): readonly string[] {
    const text = readFileSync(join(this.#options.directory, `${name}.log`), 'utf8').trimEnd();
    return text === '' ? [] : text.split('\n').slice(-count);
  }

  /** From now on, it is no fault if the process ends. */
  letEnd(name: string): void {
    this.#mayEnd.add(name);
  }

  /** Resolves when the process has ended. */
  async kill(name: string): Promise<void> {
    this.letEnd(name);
    const child = this.#processes.get(name);
    child?.kill('SIGKILL');
    await endOf(child);
  }

  /** Ends all at once, because this process ends. Also kills those that are paused. */
  abandon(): void {
    for (const child of this.#processes.values()) child.kill('SIGKILL');
    this.#removeData();
  }

  #removeData(): void {
    const retries = { maxRetries: 5, retryDelay: 20 };
    rmSync(join(this.#options.directory, 'data'), { recursive: true, force: true, ...retries });
  }

  /** Sets a member's time of day ahead or back, until it restarts. Only for this package's own store. */
  setClock(name: string, aheadMs: number): void {
    this.#processes.get(name)?.send(aheadMs, () => {});
  }

  /** Makes the disk of a member fail. Only for this package's own store. */
  breakDisk(name: string, state: Exclude<DiskState, 'works'>): void {
    this.letEnd(name);
    const child = this.#processes.get(name);
    if (child && (state === 'full' || state === 'failing')) this.#hadBadDisk.add(child);
    child?.send(state, () => {});
  }

  /** The disk works again. A member for which something has failed must have ended, and is restarted. */
  async mendDisk(name: string): Promise<void> {
    const child = this.#processes.get(name);
    const report = await new Promise<DiskReport | null>((resolve) => {
      void endOf(child).then(() => resolve(null));
      child?.once('message', (message) => resolve(message as DiskReport));
      child?.send('works' satisfies DiskState, () => {});
    });
    if (report?.hasFailed === false) {
      this.#mayEnd.delete(name);
      return;
    }
    if (!(await happens(this.#options.clock, endOf(child)))) {
      this.faults.push(`${name} goes on, although its disk has failed`);
      await this.kill(name);
    }
    this.restart(name);
  }

  signal(name: string, signal: NodeJS.Signals): void {
    this.#processes.get(name)?.kill(signal);
  }

  /** Starts a member without its data, which was added to the cluster again. */
  replace(name: string): void {
    rmSync(this.dataOf(name), { recursive: true, force: true });
    const flags = this.#flags.get(name) ?? [];
    this.#flags.set(name, [...flags, '--initial-cluster-state', 'existing']);
    this.restart(name);
  }

  async close(): Promise<void> {
    await Promise.all(this.names.map((name) => this.kill(name)));
    this.links.close();
    this.#removeData();
  }
}

async function endOf(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  await new Promise((resolve) => child.once('exit', resolve));
}

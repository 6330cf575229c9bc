/** Manages the member processes of a store under test. */

import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../../src/lab/run/process/subprocess.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { freePort } from '../../support/free-ports.ts';
import { type DiskLimit, limitVariable } from './disk-limit.ts';
import { hasCluster, isFatalDiskError, isRejection } from './exits.ts';
import type { DiskReport, DiskState } from './failing-disk.ts';
import { checkMemberLog, logMarkers, MemberLogs } from './member-logs.ts';
import { PeerLinks } from './peer-links.ts';
import { resolvesInTime } from './sleep.ts';

export interface MembersOptions {
  readonly names: readonly string[];
  /** A program that takes etcd's flags; null for this package's own store. */
  readonly bin: string | null;
  /** The directory for the members' data and logs. */
  readonly directory: string;
  readonly clock: Clock;
}

const raftwrightBin = fileURLToPath(new URL('../../../bin/raftwright', import.meta.url));
const preload = new URL('./preload.ts', import.meta.url).href;

/** The members' `--snapshot-count`. It is low, so that they often restart from a snapshot, or receive one. */
const snapshotEntries = 50;

/** A small memtable size, so that the keys soon spread over several SSTable levels. */
const memtableBytes = 32 * 1024;

/** The delay before restarting a member that exited on its own, in milliseconds. */
const restartDelayMs = 1000;

const urlAt = (port: number): string => `http://127.0.0.1:${port}`;

export class StoreMembers {
  readonly links: PeerLinks;
  readonly logs: MemberLogs;
  readonly names: readonly string[];
  readonly #options: MembersOptions;
  readonly #flags = new Map<string, readonly string[]>();
  readonly #processes = new Map<string, Subprocess>();
  readonly #clientPorts = new Map<string, number>();
  readonly #peerUrls = new Map<string, string>();
  /** The members whose exit is expected, because the test has killed or removed them, or made their disk fail. */
  readonly #mayExit = new Set<string>();
  /** Processes whose disk was full or failing at some time. */
  readonly #hadBadDisk = new WeakSet<Subprocess>();
  /** The members whose exit is expected if the cluster rejects them. `#mayBeRejected` holds their processes. */
  readonly #allowedRejections = new Set<{
    readonly name: string;
    readonly when: 'always' | 'ifEmpty';
  }>();
  readonly #mayBeRejected = new WeakSet<Subprocess>();
  /** Processes whose data directory was not bound to a cluster when they started. */
  readonly #startedEmpty = new WeakSet<Subprocess>();
  readonly #rejected = new Set<string>();
  readonly #rejoining = new Set<string>();
  /**
   * Whether members start with --rejoin by default. The flag is omitted if an injected fault should make the cluster
   * reject the member.
   */
  #isSelfRepairEnabled = false;
  readonly #corrupted = new Set<string>();
  readonly #limits = new Map<string, DiskLimit>();
  readonly #incarnations = new Map<string, number>();
  #foreignCluster: StoreMembers | null = null;
  #isClosed = false;
  readonly #violations: string[] = [];
  #signalUnexpectedExit: () => void = () => {};
  /** Resolves at the first unexpected exit of a member. */
  readonly unexpectedExit: Promise<void> = new Promise((resolve) => {
    this.#signalUnexpectedExit = resolve;
  });

  private constructor(options: MembersOptions) {
    this.#options = options;
    this.names = options.names;
    this.links = new PeerLinks(options.clock);
    this.logs = new MemberLogs(options.directory);
  }

  /** Violations by the member processes, such as unexpected exits and false corruption reports. */
  get violations(): readonly string[] {
    const logged = this.names.flatMap((name) => checkMemberLog(name, this.logs.linesOf(name)));
    return [...this.#violations, ...logged];
  }

  static async start(options: MembersOptions): Promise<StoreMembers> {
    const members = await StoreMembers.prepare(options);
    members.startAll();
    return members;
  }

  /** Allocates addresses and builds flags, without starting any process. */
  static async prepare(options: MembersOptions): Promise<StoreMembers> {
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
      const flags = [
        ['--name', name],
        ['--data-dir', members.dataDirOf(name)],
        ['--listen-client-urls', client],
        ['--advertise-client-urls', client],
        ['--listen-peer-urls', listening.get(name) ?? ''],
        ['--initial-advertise-peer-urls', members.peerUrlOf(name)],
        ['--initial-cluster', members.#cluster],
        ['--snapshot-count', String(snapshotEntries)],
      ];
      // Run the first member without a cache and with tiny SSTables. Its responses must match those of the other
      // members.
      if (options.bin === null && name === options.names[0]) {
        flags.push(['--keys-in-memory-bytes', '0'], ['--memtable-bytes', String(memtableBytes)]);
      }
      // Disable --strict-reconfig-check on one member. Otherwise membership changes would rarely succeed during other
      // faults.
      if (options.bin === null && name === options.names.at(-1)) {
        flags.push(['--strict-reconfig-check=false']);
      }
      members.#flags.set(name, flags.flat());
    }
    return members;
  }

  startAll(): void {
    for (const name of this.names) this.restart(name);
  }

  /** Starts a foreign cluster with the same member names and token. It is closed together with this cluster. */
  async startSecondCluster(): Promise<StoreMembers> {
    const directory = join(this.#options.directory, 'stranger');
    mkdirSync(join(directory, 'data'), { recursive: true });
    this.#foreignCluster = await StoreMembers.prepare({ ...this.#options, directory });
    if (this.#isClosed) await this.#foreignCluster.close();
    this.#foreignCluster.startAll();
    return this.#foreignCluster;
  }

  /** Starts a process with a member's name, on a copy of its directory and at other addresses. */
  async addClone(
    name: string,
    path: string,
  ): Promise<{ readonly label: string; readonly endpoint: string }> {
    const label = `${name}-clone`;
    const [client, peer] = [urlAt(await freePort()), urlAt(await freePort())];
    const cluster = this.names.map((it) => `${it}=${it === name ? peer : this.peerUrlOf(it)}`);
    const overrides = [
      ['--data-dir', path],
      ['--initial-cluster', cluster.join()],
      ['--listen-client-urls', client],
      ['--advertise-client-urls', client],
      ['--listen-peer-urls', peer],
      ['--initial-advertise-peer-urls', peer],
    ];
    // If a flag is repeated, the last value wins.
    this.#flags.set(label, [...(this.#flags.get(name) ?? []), ...overrides.flat()]);
    this.restart(label);
    return { label, endpoint: new URL(client).host };
  }

  get #cluster(): string {
    return [...this.#peerUrls].map(([name, url]) => `${name}=${url}`).join();
  }

  get endpoints(): readonly string[] {
    return [...this.#clientPorts.values()].map((port) => `127.0.0.1:${port}`);
  }

  endpointOf(name: string): string {
    return `127.0.0.1:${this.#clientPorts.get(name)}`;
  }

  peerUrlOf(name: string): string {
    return this.#peerUrls.get(name) ?? '';
  }

  dataDirOf(name: string): string {
    return join(this.#options.directory, 'data', name);
  }

  restart(name: string): void {
    if (this.#isClosed) return;
    const { bin } = this.#options;
    const log = openSync(this.logs.pathOf(name), 'a');
    const logStart = this.logs.endOf(name);
    const isEmpty = !hasCluster(this.dataDirOf(name));
    const flags = [
      ...(this.#flags.get(name) ?? []),
      ...(this.#getsRejoin(name, isEmpty) ? ['--rejoin'] : []),
    ];
    const nodeArgs = ['--import', preload, raftwrightBin, 'serve', ...flags];
    const limit = this.#limits.get(name) ?? null;
    const env = { ...process.env, [limitVariable]: JSON.stringify(limit) };
    const child =
      bin === null
        ? new Subprocess({ file: process.execPath, args: nodeArgs, env }, [
            'ignore',
            log,
            log,
            'ipc',
          ])
        : new Subprocess({ file: bin, args: flags }, ['ignore', log, log]);
    closeSync(log);
    this.#processes.set(name, child);
    this.#mayExit.delete(name);
    if (isEmpty) this.#startedEmpty.add(child);
    this.#applyAllowedRejections();
    void child.exited.then(({ status, description }) => {
      if (this.#mayExit.has(name)) return;
      // Search backwards for the fatal log line, because open connections can still log after it.
      const line =
        this.logs.linesOf(name, logStart).findLast((it) => it.includes('"level":"fatal"')) ?? '';
      // A cloned process may also exit because the member that it copies has been removed from the cluster.
      const isClone = !this.names.includes(name);
      const isExpected = isClone
        ? isRejection(line) || status === 0 || /was removed/.test(line)
        : this.#hadBadDisk.has(child) && isFatalDiskError(line);
      if (this.#mayBeRejected.has(child) && status === 1 && isRejection(line))
        this.#rejected.add(name);
      else if (!isExpected) {
        this.#violations.push(`${name} ${description}, which no fault explains: see ${name}.log`);
        this.#signalUnexpectedExit();
      }
      this.#options.clock.after(restartDelayMs, () => {
        if (!this.#mayExit.has(name) && this.#processes.get(name) === child) this.restart(name);
      });
    });
  }

  #getsRejoin(name: string, isEmpty: boolean): boolean {
    if (this.#rejoining.has(name) || this.#corrupted.has(name)) return true;
    const mayBeRejected = [...this.#allowedRejections].some(
      (it) => it.name === name && (it.when === 'always' || isEmpty),
    );
    // A replaced member with an empty directory does not get --rejoin. The foreign cluster (see foreign-cluster.ts) may
    // connect to it, and the member could not tell which of the two clusters to rejoin.
    const isReplaced = isEmpty && this.incarnationOf(name) > 0;
    return this.#isSelfRepairEnabled && this.names.includes(name) && !mayBeRejected && !isReplaced;
  }

  /** Passes --rejoin to members whenever they start from now on, so that they can recover from corruption. */
  enableSelfRepair(): void {
    this.#isSelfRepairEnabled = true;
  }

  /** Whether a member runs with --rejoin. */
  canSelfRepair(name: string): boolean {
    return (
      this.isRunning(name) &&
      this.#processes.get(name)?.child.spawnargs.includes('--rejoin') === true
    );
  }

  /** Records that a member's file is being corrupted. Returns a function to call after the repair. */
  expectCorruption(name: string, file: string): () => void {
    this.#corrupted.add(name);
    this.nextIncarnation(name);
    this.logs.add(name, `${logMarkers.corrupted} ${file}`);
    return () => {
      this.#corrupted.delete(name);
      this.logs.add(name, logMarkers.repaired);
    };
  }

  /**
   * Treats a member's exit as expected if the cluster has rejected that member. Returns a function that cancels this
   * exemption for processes that start afterwards.
   *
   * @param when with `ifEmpty`, applies only to processes whose directory was not bound to a cluster at startup
   */
  allowRejection(name: string, when: 'always' | 'ifEmpty' = 'always'): () => void {
    const allowance = { name, when };
    this.#allowedRejections.add(allowance);
    this.#rejected.delete(name);
    this.#applyAllowedRejections();
    return () => void this.#allowedRejections.delete(allowance);
  }

  #applyAllowedRejections(): void {
    for (const { name, when } of this.#allowedRejections) {
      const child = this.#processes.get(name);
      if (child && (when === 'always' || this.#startedEmpty.has(child)))
        this.#mayBeRejected.add(child);
    }
  }

  /** Whether a member has exited because the cluster rejected it, since the last call of `allowRejection`. */
  wasRejected(name: string): boolean {
    return this.#rejected.has(name);
  }

  isRunning(name: string): boolean {
    return this.#processes.get(name)?.isRunning === true;
  }

  /** Sets whether a member gets --rejoin on subsequent starts. */
  setRejoining(name: string, isRejoining: boolean): void {
    if (!isRejoining) return void this.#rejoining.delete(name);
    this.#rejoining.add(name);
    this.nextIncarnation(name);
  }

  /** Returns a member's incarnation: the number of times it has been replaced. */
  incarnationOf(name: string): number {
    return this.#incarnations.get(name) ?? 0;
  }

  /**
   * Increments a member's incarnation. Call this before the member is replaced. Existing copies of its directory then
   * belong to an old incarnation.
   */
  nextIncarnation(name: string): void {
    this.#incarnations.set(name, this.incarnationOf(name) + 1);
  }

  /** Returns the last log lines of each member. */
  logTails(): string {
    const tails = this.names.flatMap((name) =>
      this.logs
        .linesOf(name)
        .slice(-3)
        .map((line) => `  ${name}: ${line}`),
    );
    return tails.join('\n') || '  (the logs are empty)';
  }

  /** Allows a member's process to exit without that counting as a violation. */
  allowExit(name: string): void {
    this.#mayExit.add(name);
  }

  /** Kills a member with SIGKILL, and resolves when its process has exited. */
  async kill(name: string): Promise<void> {
    this.allowExit(name);
    const child = this.#processes.get(name);
    child?.kill();
    await child?.exited;
  }

  /** Synchronously kills all members, including paused ones, when the test process exits. */
  killAllSync(): void {
    for (const child of this.#processes.values()) child.kill();
    this.#foreignCluster?.killAllSync();
    this.#removeData();
  }

  #removeData(): void {
    const retries = { maxRetries: 5, retryDelay: 20 };
    rmSync(join(this.#options.directory, 'data'), { recursive: true, force: true, ...retries });
  }

  /** Shifts a member's wall clock until the member restarts. Works only with raftwright's store, not with etcd. */
  setClock(name: string, aheadMs: number): void {
    this.#send(name, aheadMs);
  }

  /** Makes the disk of a member fail. Works only with raftwright's store, not with etcd. */
  breakDisk(name: string, state: Exclude<DiskState, 'works'>): void {
    if (state !== 'full') this.allowExit(name);
    const child = this.#processes.get(name);
    if (child && state === 'failing') this.#hadBadDisk.add(child);
    this.#send(name, state);
  }

  /**
   * Limits the size of a member's disk, including after restarts. Works only with raftwright's store, not with etcd.
   */
  limitDisk(name: string, limit: DiskLimit): void {
    this.#limits.set(name, limit);
    this.#send(name, limit);
  }

  /** Ends a disk fault. A member whose log I/O failed must exit, and is then restarted. */
  async repairDisk(name: string): Promise<void> {
    const member = this.#processes.get(name);
    const exited = member?.exited ?? Promise.resolve();
    const report = await new Promise<DiskReport | null>((resolve) => {
      void exited.then(() => resolve(null));
      member?.child.once('message', (message) => resolve(message as DiskReport));
      this.#send(name, 'works');
    });
    if (report?.hasFailed === false) {
      this.#mayExit.delete(name);
      return;
    }
    // A member with corrupted files does not exit after a disk failure, but asks its peers to approve a repair. Kill it
    // instead of waiting.
    if (this.#corrupted.has(name)) await this.kill(name);
    else if (!(await resolvesInTime(this.#options.clock, exited))) {
      this.#violations.push(`${name} kept running after its disk failed`);
      await this.kill(name);
    }
    this.restart(name);
  }

  signal(name: string, signal: NodeJS.Signals): void {
    this.#processes.get(name)?.signal(signal);
  }

  /** Sends a fault to a member's preload.ts. A member that has exited ignores it. */
  #send(name: string, fault: number | DiskState | DiskLimit): void {
    this.#processes.get(name)?.child.send(fault, () => {});
  }

  /** Starts a re-added member with an empty data directory. */
  replace(name: string): void {
    rmSync(this.dataDirOf(name), { recursive: true, force: true });
    const flags = this.#flags.get(name) ?? [];
    this.#flags.set(name, [...flags, '--initial-cluster-state', 'existing']);
    this.restart(name);
  }

  /** Kills all members, and runs `wal verify` on their files. Works only with raftwright's store, not with etcd. */
  async verify(): Promise<void> {
    await Promise.all(this.names.map((name) => this.kill(name)));
    for (const name of this.names) {
      const args = [raftwrightBin, 'wal', 'verify', this.dataDirOf(name)];
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      // The exit status is null if Ctrl-C killed `wal verify`, which is not a violation.
      if (status !== 0 && status !== null)
        this.#violations.push(`wal verify failed for ${name}:\n${stdout}${stderr}`);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#processes.keys()].map((name) => this.kill(name)));
    await this.#foreignCluster?.close();
    this.links.close();
    this.#removeData();
  }
}

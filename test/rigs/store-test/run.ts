/**
 * Runs the store test: starts real member processes, sends client requests, and injects faults. Afterwards, checks all
 * responses, watch events and backups against the store's revision history.
 */

import { mkdirSync } from 'node:fs';
import { Rng } from '../../../src/lab/model/rng.ts';
import { RunDirectory } from '../../../src/lab/run/harness/run-directory.ts';
import { storeCallsName } from '../../../src/lab/run/recorded/files.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { connect, type StoreClient } from '../../../src/store/client/index.ts';
import {
  type Call,
  checkBackups,
  checkCalls,
  checkRevisions,
  checkWatches,
} from './checker/checker.ts';
import { checkRanges } from './checker/ranges.ts';
import { ExpectedWrites } from './expected-writes.ts';
import type { StoreFault } from './fault-kinds.ts';
import { isReadyVoter } from './gateway.ts';
import { HashChecker } from './hash-checker.ts';
import { LeaseTest } from './leases.ts';
import { Load, prefix, rotated } from './load.ts';
import { LocalReadTest } from './local-reads.ts';
import { checkLocks, LockTest } from './locks.ts';
import { MaintenanceTest } from './maintenance.ts';
import { ManyKeys } from './many-keys.ts';
import { StoreMembers } from './members.ts';
import { Nemesis } from './nemesis.ts';
import { writeReport } from './report.ts';
import { resolvesInTime, until } from './sleep.ts';
import { TimeLimit } from './time-limit.ts';
import { UserTest } from './users.ts';
import { historyOf, Watcher } from './watcher.ts';

export interface StoreTestOptions {
  readonly names: readonly string[];
  readonly bin: string | null;
  readonly clients: number;
  readonly rate: number;
  readonly timeLimitSeconds: number;
  readonly faults: readonly StoreFault[];
  readonly nemesisIntervalSeconds: number;
  readonly seed: number;
  /** The directory for results. */
  readonly store: string;
  readonly startedAt: Date;
  readonly clock: Clock;
  readonly print: (line: string) => void;
  /** Ends the test early. The history recorded so far is still checked. */
  readonly interrupt: AbortSignal;
}

export interface StoreTestResult {
  readonly violations: readonly string[];
  readonly calls: readonly Call[];
  readonly revisions: number;
  readonly leases: number;
  /** The number of lock acquisitions. */
  readonly locks: number;
  readonly compactions: number;
  readonly backups: number;
  readonly directory: string;
  /** The lines of the minimal counterexample; empty if there is none. */
  readonly counterexample: readonly string[];
}

const watcherCount = 4;
/**
 * The range of lease TTLs. It includes long TTLs, because only a long lease reveals whether an election makes it expire
 * early.
 */
const leaseTtlSeconds = { min: 2, max: 12 };
const maxRenewedSeconds = 8;
/** The longest time between two new leases, in milliseconds. */
const maxBetweenLeasesMs = 1000;
/** The maximum fault-free period at the end of a run. Many bugs appear only when many requests succeed. */
const maxFaultFreeSeconds = 20;

export async function runStoreTest(options: StoreTestOptions): Promise<StoreTestResult> {
  const directory = new RunDirectory(options.store, 'store', options.startedAt);
  mkdirSync(directory.file('data'));
  const members = await StoreMembers.prepare({ ...options, directory: directory.path });
  const onExit = (): void => members.killAllSync();
  process.once('exit', onExit);
  try {
    return await new StoreTest(options, members, directory).run();
  } finally {
    await members.close();
    process.off('exit', onExit);
  }
}

/** Thrown when the cluster fails to start. */
export class ClusterStartError extends Error {}

class StoreTest {
  readonly #options: StoreTestOptions;
  readonly #members: StoreMembers;
  readonly #directory: RunDirectory;
  readonly #watchers: Watcher[] = [];
  readonly #maintenance: MaintenanceTest;
  readonly #users: UserTest;
  readonly #locks: LockTest;
  readonly #localReads: LocalReadTest;
  readonly #manyKeys: ManyKeys;
  readonly #hashChecker: HashChecker;
  readonly #expectedWrites: ExpectedWrites;
  readonly #nemesis: Nemesis;
  /** `#violationDetected` resolves, and `#violationSignal` is aborted, at the first violation during the run. */
  readonly #violationDetected: Promise<void>;
  readonly #violationSignal: AbortSignal;
  /** Aborted when the test is interrupted or has detected a violation. */
  readonly #stopSignal: AbortSignal;
  readonly #startMs: number;
  /** The violations found before the final checks. */
  readonly #violations: string[] = [];
  /** The client that `#untilWritten` is using, kept here so that `#giveUp` can cancel its retries. */
  #writeClient: StoreClient<string> | null = null;

  constructor(options: StoreTestOptions, members: StoreMembers, directory: RunDirectory) {
    this.#options = options;
    this.#members = members;
    this.#directory = directory;
    this.#expectedWrites = new ExpectedWrites(members, 'own');
    this.#nemesis = new Nemesis(options, members, this.#expectedWrites);
    this.#startMs = options.clock.now();
    const { endpoints } = members;
    this.#users = new UserTest(endpoints, options.seed);
    this.#locks = new LockTest(endpoints, options.clock, options.seed);
    this.#localReads = new LocalReadTest(endpoints, options.seed);
    this.#manyKeys = new ManyKeys(endpoints, options.seed);
    this.#hashChecker = new HashChecker({ ...options, endpoints });
    const broken = new AbortController();
    this.#violationDetected = Promise.race([
      this.#hashChecker.violationDetected,
      this.#nemesis.violationDetected,
    ]);
    this.#violationSignal = broken.signal;
    void this.#violationDetected.then(() => broken.abort());
    this.#stopSignal = AbortSignal.any([options.interrupt, broken.signal]);
    this.#maintenance = new MaintenanceTest({
      ...options,
      endpoints,
      users: this.#users,
      file: directory.file('backup.db'),
      seen: () => this.#newest?.parts.at(-1)?.seen ?? [],
    });
  }

  async run(): Promise<StoreTestResult> {
    const { endpoints } = this.#members;
    if (!(await this.#bootstrap())) return await this.#reportFailedBootstrap();
    const compactRevision = (): number => this.#maintenance.compactRevision;
    for (let at = 0; at < watcherCount; at++) this.#watch(String(at), rotated(endpoints, at), 2);
    const { clock, seed } = this.#options;
    const leases = new LeaseTest(endpoints, clock, seed, compactRevision);
    const load = new Load({ ...this.#options, endpoints, compactRevision });
    await this.#manyKeys.fill();
    await this.#runWithFaults(load, leases);
    await this.#maintenance.compactLast();
    const last = await this.#awaitRecovery(this.#untilWritten(), 'the store accepts no writes');
    // Start a watch on each member, to check that they all have the same event history.
    for (const [at, name] of this.#members.names.entries()) {
      this.#watch(`at ${name}`, [endpoints[at] as string], Math.max(2, compactRevision()));
    }
    const watching = this.#watchers.map((watcher) => watcher.until(last ?? 0));
    await this.#awaitRecovery(Promise.all(watching), 'some watches stopped receiving events');
    if (!this.#stopSignal.aborted) {
      const areListed = (): Promise<boolean> => this.#maintenance.areListed(this.#members.names);
      await this.#expectEventually(
        areListed,
        'some member returns an incomplete or wrong member list',
      );
      await this.#awaitRecovery(
        this.#nemesis.untilHealthy(),
        'a member does not catch up and become a voter',
      );
      if (this.#options.bin === null) await this.#expectHealthyCluster();
    }
    this.#nemesis.stop();
    this.#hashChecker.close();
    await this.#maintenance.checkFinalBackups(this.#stopSignal.aborted);
    for (const watcher of this.#watchers) watcher.close();
    const identityViolations = await this.#checkIdentity();
    // Verify the members' files only if all faults have ended, because an unfinished fault may have left corrupted
    // files.
    if (this.#options.bin === null && this.#unrecoveredFaults === '') await this.#members.verify();
    return this.#checkResults(load, leases, last ?? 0, identityViolations);
  }

  /**
   * Starts the members. Resolves to false if the store did not survive a bootstrap fault.
   *
   * @throws ClusterStartError when the store does not work without any fault
   */
  async #bootstrap(): Promise<boolean> {
    const { unexpectedExit } = this.#members;
    let shouldWrite = true;
    const written = this.#nemesis.bootstrap().then(() => (shouldWrite ? this.#untilWritten() : 0));
    const begin = Promise.race([written, unexpectedExit]);
    const hasBegun = await resolvesInTime(this.#options.clock, begin, this.#violationDetected);
    const { violations } = this.#members;
    if (hasBegun && violations.length === 0) return true;
    shouldWrite = false;
    this.#cancelWrite();
    this.#nemesis.stop();
    this.#hashChecker.close();
    if (!hasBegun)
      this.#violations.push(`the cluster failed to bootstrap${this.#unrecoveredFaults}`);
    if (this.#nemesis.injected.length > 0) return false;
    const [why = 'the members do not serve clients: see their logs'] = violations;
    throw new ClusterStartError(`${why} in ${this.#directory.path}\n${this.#members.logTails()}`);
  }

  /** Names the faults from which the store has not recovered. */
  get #unrecoveredFaults(): string {
    const open = this.#nemesis.injected.filter(({ toMs }) => !Number.isFinite(toMs));
    return open.map(({ kind, text }) => ` (${kind}: ${text})`).join('');
  }

  /** Retries a write until it succeeds, and resolves to its revision. Resolves to 0 after `#giveUp`. */
  async #untilWritten(): Promise<number> {
    const client = connect({ endpoints: this.#members.endpoints });
    this.#writeClient = client;
    let revision: number | null = null;
    while (revision === null && this.#writeClient === client) {
      revision = await client.put(`${prefix}marker`, 'marker').catch(() => null);
    }
    client.close();
    return revision ?? 0;
  }

  #cancelWrite(): void {
    this.#writeClient?.close();
    this.#writeClient = null;
  }

  /** Waits for something that must happen once all faults have ended. Records a violation on timeout. */
  async #awaitRecovery<T>(promise: Promise<T>, violation: string): Promise<T | null> {
    if (await resolvesInTime(this.#options.clock, promise, this.#violationDetected)) return promise;
    this.#cancelWrite();
    if (this.#violationSignal.aborted) return null;
    this.#violations.push(`${violation}${this.#unrecoveredFaults}, although all faults have ended`);
    return null;
  }

  /** Polls until `holds` is true. The polling must stop at the timeout, or this process would never exit. */
  async #expectEventually(holds: () => Promise<boolean>, violation: string): Promise<void> {
    let isOver = false;
    const polling = until(this.#options.clock, holds, () => isOver);
    await this.#awaitRecovery(polling, violation);
    isOver = true;
  }

  /** Waits until all members are ready, report no alarm, and have the same key hash. Records a violation on timeout. */
  async #expectHealthyCluster(): Promise<void> {
    const readiness = this.#members.names.map((name) =>
      this.#expectEventually(
        () => isReadyVoter(this.#members.endpointOf(name)),
        `${name} is not ready, or lists an alarm`,
      ),
    );
    const agreement = this.#expectEventually(
      () => this.#hashChecker.compare(),
      'the members do not report the same key hash',
    );
    await Promise.all([...readiness, agreement]);
  }

  /** The watcher with the highest revision. */
  get #newest(): Watcher | undefined {
    return this.#watchers.reduce((a, b) => (b.revision > a.revision ? b : a));
  }

  #watch(name: string, endpoints: readonly string[], from: number): void {
    const compactRevision = (): number => this.#maintenance.compactRevision;
    this.#watchers.push(new Watcher({ name, endpoints, prefix: '', from, compactRevision }));
  }

  /** Runs the workloads and faults. Resolves after the time limit, once all faults, leases and requests have ended. */
  async #runWithFaults(load: Load, leases: LeaseTest): Promise<void> {
    const { clock, timeLimitSeconds, seed } = this.#options;
    const over = this.#stopSignal;
    const limit = new TimeLimit(clock, timeLimitSeconds, over);
    const rng = new Rng(seed + 3);
    const running = load.run();
    const faultFreeSeconds = Math.min(maxFaultFreeSeconds, timeLimitSeconds / 3);
    const faultLimit = new TimeLimit(clock, timeLimitSeconds - faultFreeSeconds, over);
    const tests = [
      this.#maintenance,
      this.#users,
      this.#locks,
      this.#localReads,
      this.#manyKeys,
      this.#expectedWrites,
    ];
    const others = tests.map((test) => test.run(limit));
    others.push(...this.#members.endpoints.map((endpoint) => load.watchMember(endpoint, limit)));
    others.push(
      this.#nemesis.run(faultLimit, (revision) => this.#maintenance.compactUpTo(revision)),
    );
    while (limit.leftMs > 0) {
      const renewedMs = 1000 * rng.below(maxRenewedSeconds + 1);
      const { min, max } = leaseTtlSeconds;
      // Limit the TTL, so that no lease outlasts the test by much.
      const leftSeconds = Math.floor(limit.leftMs / 1000 + timeLimitSeconds / 8);
      const maxTtlSeconds = rng.below(2) === 0 ? min : Math.min(max, min + leftSeconds);
      const ttlSeconds = rng.integer(min, maxTtlSeconds + 1);
      others.push(leases.abandon(limit, ttlSeconds, renewedMs));
      await limit.sleep(rng.below(maxBetweenLeasesMs));
    }
    await this.#awaitRecovery(Promise.all(others), 'a member does not recover');
    if (this.#violations.length > 0 || this.#violationSignal.aborted) this.#nemesis.stop();
    // Keep the clients running while the last leases expire, to observe any lasting effect of the faults.
    if (!over.aborted) await Promise.race([leases.end(), this.#violationDetected]);
    leases.close();
    load.stop();
    await running;
  }

  /** Checks for lost writes, keys from the foreign cluster, and changed cluster IDs. */
  async #checkIdentity(): Promise<string[]> {
    return [...(await this.#expectedWrites.check()), ...(await this.#nemesis.check())];
  }

  async #reportFailedBootstrap(): Promise<StoreTestResult> {
    const violations = [
      ...(await this.#checkIdentity()),
      ...this.#hashChecker.violations,
      ...this.#members.violations,
      ...this.#violations,
    ];
    this.#write(storeCallsName, []);
    return {
      violations,
      calls: [],
      revisions: 0,
      leases: 0,
      compactions: 0,
      backups: 0,
      locks: 0,
      directory: this.#directory.path,
      counterexample: this.#report([], violations),
    };
  }

  #checkResults(
    { calls, ranges, watched: short, violations: refusals }: Load,
    leases: LeaseTest,
    last: number,
    identityViolations: readonly string[],
  ): StoreTestResult {
    const { compactions, backups } = this.#maintenance;
    const watched = this.#watchers.flatMap(({ parts }) => parts);
    const all = historyOf(watched);
    const loadEvents = all.filter(({ key }) => key.startsWith(prefix));
    const events = loadEvents.filter(({ value }) => value !== 'marker');
    const violations = [
      ...identityViolations,
      ...this.#hashChecker.violations,
      ...this.#members.violations,
      ...this.#violations,
      ...checkCalls(calls, events),
      ...checkRanges(ranges, loadEvents),
      ...checkRanges(this.#manyKeys.ranges, all),
      ...checkRevisions(all, last),
      ...checkWatches(watched, all),
      ...checkWatches(short, loadEvents),
      ...this.#watchers.flatMap((watcher) => watcher.violations),
      ...checkBackups(backups, all),
      ...checkLocks(this.#locks.holds, all),
      ...leases.violations,
      ...this.#maintenance.violations,
      ...this.#localReads.violations,
      ...refusals,
    ];
    this.#write(storeCallsName, calls);
    this.#write('revisions.jsonl', events);
    return {
      violations,
      calls,
      revisions: last,
      leases: leases.count,
      compactions,
      backups: backups.length,
      locks: this.#locks.holds.length,
      directory: this.#directory.path,
      counterexample: this.#report(calls, violations),
    };
  }

  #report(calls: readonly Call[], violations: readonly string[]): readonly string[] {
    const { names, bin, clients, rate, timeLimitSeconds, seed, clock, interrupt } = this.#options;
    const suffix = interrupt.aborted ? ', interrupted' : '';
    return writeReport({
      directory: this.#directory,
      names,
      calls,
      violations,
      injected: this.#nemesis.injected,
      startMs: this.#startMs,
      endMs: clock.now(),
      facts: [
        ['program', bin ?? 'raftwright serve'],
        ['clients', String(clients)],
        ['rate', `${rate} calls per second, for ${timeLimitSeconds} s${suffix}`],
        ['faults', this.#options.faults.join(', ') || 'none'],
        ['seed', String(seed)],
      ],
    });
  }

  #write(name: string, values: readonly unknown[]): void {
    this.#directory.writeLines(
      name,
      values.map((value) =>
        JSON.stringify(value, (_, field) => (typeof field === 'bigint' ? String(field) : field)),
      ),
    );
  }
}

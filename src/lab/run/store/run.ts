/**
 * Tests a store: real processes, clients of its API, and faults. Afterwards, all answers, watches and
 * backups are compared with the history of the store.
 */

import { mkdirSync } from 'node:fs';
import { createRandom, nextInteger } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import { connect, type StoreClient } from '../../../store/client/index.ts';
import {
  type Call,
  judgeBackups,
  judgeCalls,
  judgeRevisions,
  judgeWatches,
} from '../../check/store/judge.ts';
import { judgeRanges } from '../../check/store/ranges.ts';
import { RunDirectory } from '../bench/run-directory.ts';
import { Agreement } from './agreement.ts';
import type { StoreFault } from './fault-kinds.ts';
import { isReadyVoter } from './gateway.ts';
import { LeaseTest } from './leases.ts';
import { Ledger } from './ledger.ts';
import { Load, prefix, rotated } from './load.ts';
import { judgeLocks, LockTest } from './locks.ts';
import { ManyKeys } from './many-keys.ts';
import { StoreMembers } from './members.ts';
import { Nemesis } from './nemesis.ts';
import { OwnCopies } from './own-copies.ts';
import { storeCallsName, writeReport } from './report.ts';
import { happens, until } from './sleep.ts';
import { TimeLimit } from './time-limit.ts';
import { Upkeep } from './upkeep.ts';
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
  readonly faults: readonly string[];
  readonly calls: readonly Call[];
  readonly revisions: number;
  readonly leases: number;
  /** The number of lock acquisitions. */
  readonly locks: number;
  readonly compactions: number;
  readonly backups: number;
  readonly directory: string;
  /** The lines of the minimal counterexample; empty if there is none. */
  readonly smallest: readonly string[];
}

const watcherCount = 4;
/** Includes long TTLs, because only a long lease can reveal time lost during an election. */
const leaseTtlSeconds = { least: 2, most: 12 };
const maxRenewedSeconds = 8;
/** The longest time between two new leases, in milliseconds. */
const maxBetweenLeasesMs = 1000;
/** The maximum fault-free period at the end of a run. Many bugs appear only when many requests succeed. */
const maxCalmSeconds = 20;

export async function runStoreTest(options: StoreTestOptions): Promise<StoreTestResult> {
  const directory = new RunDirectory(options.store, 'store', options.startedAt);
  mkdirSync(directory.file('data'));
  const members = await StoreMembers.prepare({ ...options, directory: directory.path });
  const onExit = (): void => members.abandon();
  process.once('exit', onExit);
  try {
    return await new StoreTest(options, members, directory).run();
  } finally {
    await members.close();
    process.off('exit', onExit);
  }
}

/** Thrown when the cluster fails to start. */
export class MembersFailure extends Error {}

class StoreTest {
  readonly #options: StoreTestOptions;
  readonly #members: StoreMembers;
  readonly #directory: RunDirectory;
  readonly #watchers: Watcher[] = [];
  readonly #upkeep: Upkeep;
  readonly #users: UserTest;
  readonly #locks: LockTest;
  readonly #copies: OwnCopies;
  readonly #manyKeys: ManyKeys;
  readonly #agreement: Agreement;
  readonly #ledger: Ledger;
  readonly #nemesis: Nemesis;
  /** This promise resolves, and the signal below is aborted, when a violation is detected during the run. */
  readonly #isBroken: Promise<void>;
  readonly #broken: AbortSignal;
  /** Aborted when the test is interrupted or has detected a violation. */
  readonly #over: AbortSignal;
  readonly #startMs: number;
  /** The violations found before the final checks. */
  readonly #faults: string[] = [];
  /** The client that writes until it succeeds. */
  #writing: StoreClient<string> | null = null;

  constructor(options: StoreTestOptions, members: StoreMembers, directory: RunDirectory) {
    this.#options = options;
    this.#members = members;
    this.#directory = directory;
    this.#ledger = new Ledger(members, 'own');
    this.#nemesis = new Nemesis(options, members, this.#ledger);
    this.#startMs = options.clock.now();
    const { endpoints } = members;
    this.#users = new UserTest(endpoints, options.seed);
    this.#locks = new LockTest(endpoints, options.clock, options.seed);
    this.#copies = new OwnCopies(endpoints, options.seed);
    this.#manyKeys = new ManyKeys(endpoints, options.seed);
    this.#agreement = new Agreement({ ...options, endpoints });
    const broken = new AbortController();
    this.#isBroken = Promise.race([this.#agreement.isBroken, this.#nemesis.isBroken]);
    this.#broken = broken.signal;
    void this.#isBroken.then(() => broken.abort());
    this.#over = AbortSignal.any([options.interrupt, broken.signal]);
    this.#upkeep = new Upkeep({
      ...options,
      endpoints,
      users: this.#users,
      file: directory.file('backup.db'),
      seen: () => this.#newest?.parts.at(-1)?.seen ?? [],
    });
  }

  async run(): Promise<StoreTestResult> {
    const { endpoints } = this.#members;
    if (!(await this.#found())) return await this.#judgeFounding();
    const compactRevision = (): number => this.#upkeep.compactRevision;
    for (let at = 0; at < watcherCount; at++) this.#watch(String(at), rotated(endpoints, at), 2);
    const { clock, seed } = this.#options;
    const leases = new LeaseTest(endpoints, clock, seed, compactRevision);
    const load = new Load({ ...this.#options, endpoints, compactRevision });
    await this.#manyKeys.fill();
    await this.#disturb(load, leases);
    await this.#upkeep.compactLast();
    const last = await this.#rest(this.#untilWritten(), 'the store accepts no writes');
    // The histories of all members are compared, too.
    for (const [at, name] of this.#members.names.entries()) {
      this.#watch(`at ${name}`, [endpoints[at] as string], Math.max(2, compactRevision()));
    }
    const watching = this.#watchers.map((watcher) => watcher.until(last ?? 0));
    await this.#rest(Promise.all(watching), 'some watches stopped receiving events');
    if (!this.#over.aborted) {
      const areListed = (): Promise<boolean> => this.#upkeep.areListed(this.#members.names);
      await this.#demand(areListed, 'a member does not list all members');
      await this.#rest(this.#nemesis.untilHealthy(), 'a member does not catch up and vote');
      if (this.#options.bin === null) await this.#demandWhole();
    }
    this.#nemesis.stop();
    this.#agreement.close();
    await this.#upkeep.compare(this.#over.aborted);
    for (const watcher of this.#watchers) watcher.close();
    const ofIdentity = await this.#judgeIdentity();
    // An unfinished fault may have left corrupted files.
    if (this.#options.bin === null && this.#unfinished === '') await this.#members.verify();
    return this.#judge(load, leases, last ?? 0, ofIdentity);
  }

  /**
   * Starts the members. Resolves to false if the store did not survive a bootstrap fault.
   *
   * @throws MembersFailure when the store does not work without any fault
   */
  async #found(): Promise<boolean> {
    const { oneHasEnded } = this.#members;
    let isWanted = true;
    const written = this.#nemesis.found().then(() => (isWanted ? this.#untilWritten() : 0));
    const begin = Promise.race([written, oneHasEnded]);
    const hasBegun = await happens(this.#options.clock, begin, this.#isBroken);
    const { faults } = this.#members;
    if (hasBegun && faults.length === 0) return true;
    isWanted = false;
    this.#giveUp();
    this.#nemesis.stop();
    this.#agreement.close();
    if (!hasBegun) this.#faults.push(`the cluster failed to bootstrap${this.#unfinished}`);
    if (this.#nemesis.injected.length > 0) return false;
    const [why = 'the members do not serve clients: see their logs'] = faults;
    throw new MembersFailure(`${why} in ${this.#directory.path}\n${this.#members.lastWords()}`);
  }

  /** Names the faults from which the store has not recovered. */
  get #unfinished(): string {
    const open = this.#nemesis.injected.filter(({ toMs }) => !Number.isFinite(toMs));
    return open.map(({ kind, text }) => ` (${kind}: ${text})`).join('');
  }

  /** Retries a write until it succeeds, and resolves to its revision. Resolves to 0 after `#giveUp`. */
  async #untilWritten(): Promise<number> {
    const client = connect({ endpoints: this.#members.endpoints });
    this.#writing = client;
    let revision: number | null = null;
    while (revision === null && this.#writing === client) {
      revision = await client.put(`${prefix}marker`, 'marker').catch(() => null);
    }
    client.close();
    return revision ?? 0;
  }

  #giveUp(): void {
    this.#writing?.close();
    this.#writing = null;
  }

  /** Waits for something that must happen once all faults have ended. Records a violation on timeout. */
  async #rest<T>(something: Promise<T>, fault: string): Promise<T | null> {
    if (await happens(this.#options.clock, something, this.#isBroken)) return something;
    this.#giveUp();
    if (this.#broken.aborted) return null;
    this.#faults.push(`${fault}${this.#unfinished}, although all faults are over`);
    return null;
  }

  /** Polls until `holds` is true. The polling must stop at the timeout, or this process would never exit. */
  async #demand(holds: () => Promise<boolean>, fault: string): Promise<void> {
    let isOver = false;
    const asking = until(this.#options.clock, holds, () => isOver);
    await this.#rest(asking, fault);
    isOver = true;
  }

  /** All members must be ready, list no alarm, and have the same keys. */
  async #demandWhole(): Promise<void> {
    const readiness = this.#members.names.map((name) =>
      this.#demand(
        () => isReadyVoter(this.#members.endpointOf(name)),
        `${name} is not ready, or lists an alarm`,
      ),
    );
    const agreement = this.#demand(
      () => this.#agreement.compare(),
      'the members do not report the same key hash',
    );
    await Promise.all([...readiness, agreement]);
  }

  /** The watcher with the highest revision. */
  get #newest(): Watcher | undefined {
    return this.#watchers.reduce((a, b) => (b.revision > a.revision ? b : a));
  }

  #watch(name: string, endpoints: readonly string[], from: number): void {
    const compactRevision = (): number => this.#upkeep.compactRevision;
    this.#watchers.push(new Watcher({ name, endpoints, prefix: '', from, compactRevision }));
  }

  /** Runs the workloads and faults. Resolves after the time limit, once all faults, leases and requests have ended. */
  async #disturb(load: Load, leases: LeaseTest): Promise<void> {
    const { clock, timeLimitSeconds, seed } = this.#options;
    const over = this.#over;
    const limit = new TimeLimit(clock, timeLimitSeconds, over);
    const random = createRandom(seed + 3);
    const running = load.run();
    const calmSeconds = Math.min(maxCalmSeconds, timeLimitSeconds / 3);
    const faultLimit = new TimeLimit(clock, timeLimitSeconds - calmSeconds, over);
    const tests = [
      this.#upkeep,
      this.#users,
      this.#locks,
      this.#copies,
      this.#manyKeys,
      this.#ledger,
    ];
    const others = tests.map((test) => test.run(limit));
    others.push(...this.#members.endpoints.map((endpoint) => load.stayAt(endpoint, limit)));
    others.push(this.#nemesis.run(faultLimit, (revision) => this.#upkeep.compactUpTo(revision)));
    while (limit.leftMs > 0) {
      const renewedMs = 1000 * nextInteger(random, 0, maxRenewedSeconds + 1);
      const { least, most } = leaseTtlSeconds;
      // Limit the TTL, so that no lease outlasts the test by much.
      const leftSeconds = Math.floor(limit.leftMs / 1000 + timeLimitSeconds / 8);
      const longest = nextInteger(random, 0, 2) === 0 ? least : Math.min(most, least + leftSeconds);
      const ttlSeconds = nextInteger(random, least, longest + 1);
      others.push(leases.abandon(limit, ttlSeconds, renewedMs));
      await limit.sleep(nextInteger(random, 0, maxBetweenLeasesMs));
    }
    await this.#rest(Promise.all(others), 'a member does not recover');
    if (this.#faults.length > 0 || this.#broken.aborted) this.#nemesis.stop();
    // The clients keep running during this wait, to observe any lasting effect of the faults.
    if (!over.aborted) await Promise.race([leases.end(), this.#isBroken]);
    leases.close();
    load.stop();
    await running;
  }

  /** Checks for lost writes, keys from the foreign cluster, and changed cluster IDs. */
  async #judgeIdentity(): Promise<string[]> {
    return [...(await this.#ledger.judge()), ...(await this.#nemesis.judge())];
  }

  async #judgeFounding(): Promise<StoreTestResult> {
    const faults = [
      ...(await this.#judgeIdentity()),
      ...this.#agreement.faults,
      ...this.#members.faults,
      ...this.#faults,
    ];
    this.#write(storeCallsName, []);
    return {
      faults,
      calls: [],
      revisions: 0,
      leases: 0,
      compactions: 0,
      backups: 0,
      locks: 0,
      directory: this.#directory.path,
      smallest: this.#report([], faults),
    };
  }

  #judge(
    { calls, ranges, watched: short, refusals }: Load,
    leases: LeaseTest,
    last: number,
    ofIdentity: readonly string[],
  ): StoreTestResult {
    const { compactions, backups } = this.#upkeep;
    const watched = this.#watchers.flatMap(({ parts }) => parts);
    const all = historyOf(watched);
    const own = all.filter(({ key }) => key.startsWith(prefix));
    const events = own.filter(({ value }) => value !== 'marker');
    const faults = [
      ...ofIdentity,
      ...this.#agreement.faults,
      ...this.#members.faults,
      ...this.#faults,
      ...judgeCalls(calls, events),
      ...judgeRanges(ranges, own),
      ...judgeRanges(this.#manyKeys.ranges, all),
      ...judgeRevisions(all, last),
      ...judgeWatches(watched, all),
      ...judgeWatches(short, own),
      ...this.#watchers.flatMap((watcher) => watcher.faults),
      ...judgeBackups(backups, all),
      ...judgeLocks(this.#locks.holds, all),
      ...leases.faults,
      ...this.#upkeep.faults,
      ...this.#copies.faults,
      ...refusals,
    ];
    this.#write(storeCallsName, calls);
    this.#write('revisions.jsonl', events);
    return {
      faults,
      calls,
      revisions: last,
      leases: leases.count,
      compactions,
      backups: backups.length,
      locks: this.#locks.holds.length,
      directory: this.#directory.path,
      smallest: this.#report(calls, faults),
    };
  }

  #report(calls: readonly Call[], faults: readonly string[]): readonly string[] {
    const { names, bin, clients, rate, timeLimitSeconds, seed, clock, interrupt } = this.#options;
    const ending = interrupt.aborted ? ', interrupted' : '';
    return writeReport({
      directory: this.#directory,
      names,
      calls,
      faults,
      injected: this.#nemesis.injected,
      startMs: this.#startMs,
      endMs: clock.now(),
      facts: [
        ['program', bin ?? 'the store of this package'],
        ['clients', String(clients)],
        ['rate', `${rate} calls per second, for ${timeLimitSeconds} s${ending}`],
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

/** The state shared by all faults of a store test: the members, their locks, and the fault log for the report. */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import type { ExpectedWrites } from './expected-writes.ts';
import type { StoreFault } from './fault-kinds.ts';
import { type IsOver, MemberLocks, Permits } from './fault-locks.ts';
import { isHealthyVoter, isReadyVoter } from './gateway.ts';
import type { StoreMembers } from './members.ts';
import { until } from './sleep.ts';

export interface FaultContextOptions {
  readonly clock: Clock;
  readonly seed: number;
  readonly faults: readonly StoreFault[];
  readonly print: (line: string) => void;
}

/** A fault that was injected, for the report. */
export interface InjectedFault {
  readonly kind: StoreFault;
  text: string;
  /** The members targeted directly. Empty if only links were affected. */
  readonly members: readonly string[];
  readonly fromMs: number;
  toMs: number;
}

/** Controls the timing of a fault. */
export interface FaultTiming {
  /** Sleeps for the duration of one phase of the fault. */
  readonly pause: () => Promise<void>;
  /** Whether the fault phase has ended, so that no new fault may start. */
  readonly isOver: IsOver;
}

export class FaultContext {
  readonly members: StoreMembers;
  readonly expectedWrites: ExpectedWrites;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly memberLocks: MemberLocks;
  /** The maximum number of members that may lose their data at once, so that a majority keeps it. */
  readonly minority: number;
  /**
   * A semaphore that limits data loss to a minority. A fault holds a permit from destroying a member's data until that
   * member is a voter again.
   */
  readonly dataLossPermits: Permits;
  /**
   * Allows only one process at a time to run on a stale copy of a data directory. Two such processes could form a
   * majority, and neither would detect that the other is stale.
   */
  readonly staleCopyPermits: Permits;
  /** The members that have currently lost their data. */
  readonly membersWithoutData: Set<string> = new Set();
  /**
   * The members that the foreign cluster is dialing, plus those that start with --rejoin. No member may be in both
   * groups, because a member with an empty directory could not tell which of the two clusters to rejoin.
   */
  readonly ambiguousMembers: Set<string> = new Set();
  readonly injected: InjectedFault[] = [];
  /** The violations observed while injecting faults. */
  readonly violations: string[] = [];
  #signalViolation: () => void = () => {};
  /** Resolves at the first violation. */
  readonly violationDetected: Promise<void> = new Promise((resolve) => {
    this.#signalViolation = resolve;
  });
  readonly #print: (line: string) => void;
  readonly #kinds: readonly StoreFault[];
  #isStopped = false;

  constructor(options: FaultContextOptions, members: StoreMembers, expectedWrites: ExpectedWrites) {
    const { clock, seed, print } = options;
    this.#kinds = options.faults;
    this.members = members;
    this.expectedWrites = expectedWrites;
    this.clock = clock;
    this.#print = print;
    this.rng = new Rng(seed + 1);
    this.memberLocks = new MemberLocks(members.names, clock);
    this.minority = Math.floor((members.names.length - 1) / 2);
    this.dataLossPermits = new Permits(this.minority, clock);
    this.staleCopyPermits = new Permits(1, clock);
  }

  /** Whether faults in progress should be aborted. */
  readonly isStopped: IsOver = () => this.#isStopped;

  stop(): void {
    this.#isStopped = true;
  }

  fail(violation: string): void {
    this.violations.push(violation);
    this.#signalViolation();
  }

  /** Whether `kind` is the only fault type enabled in this test. */
  isOnly(kind: StoreFault): boolean {
    return this.#kinds.every((other) => other === kind);
  }

  /** The members whose data is not currently wiped, rolled back or corrupted. */
  get intact(): readonly string[] {
    return this.members.names.filter((name) => !this.membersWithoutData.has(name));
  }

  othersThan(name: string): readonly string[] {
    return this.members.names.filter((other) => other !== name);
  }

  /** Records the start of a fault. Returns a function that records its end, with an optional outcome. */
  recordFault(
    kind: StoreFault,
    text: string,
    members: readonly string[],
  ): (outcome?: string) => void {
    const { clock } = this;
    this.#print(`${kind}: ${text}`);
    const injected = { kind, text, members, fromMs: clock.now(), toMs: Number.POSITIVE_INFINITY };
    this.injected.push(injected);
    return (outcome) => {
      injected.toMs = clock.now();
      if (outcome === undefined) return;
      injected.text += `; ${outcome}`;
      this.#print(
        `${kind}: ${outcome} (${((injected.toMs - injected.fromMs) / 1000).toFixed(1)} s)`,
      );
    };
  }

  /** Resolves when all the named members are caught-up voters, or when fault injection is stopped. */
  async untilHealthy(
    names: readonly string[],
    members: StoreMembers = this.members,
  ): Promise<void> {
    for (const name of names) {
      await until(this.clock, () => isHealthyVoter(members.endpointOf(name)), this.isStopped);
    }
  }

  /** Whether a member acknowledges a write, and is then a ready voter without an alarm. */
  async acceptsWrites(name: string): Promise<boolean> {
    return (
      (await this.expectedWrites.write(name)) && (await isReadyVoter(this.members.endpointOf(name)))
    );
  }

  /** Runs `action` while holding the member's lock, so that no other fault affects its process. */
  async withMember(name: string, action: () => Promise<void>): Promise<void> {
    const release = await this.memberLocks.acquire([name], this.isStopped);
    if (release === null) return;
    await action();
    release();
  }
}

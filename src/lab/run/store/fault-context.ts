/** What all faults of a store test share: the members, their locks, and the record for the report. */

import { createRandom, nextInteger, type Random } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { StoreFault } from './fault-kinds.ts';
import { type IsOver, MemberLocks, Permits } from './fault-locks.ts';
import { isHealthyVoter, isReadyVoter } from './gateway.ts';
import type { Ledger } from './ledger.ts';
import type { StoreMembers } from './members.ts';
import { until } from './sleep.ts';

export interface FaultContextOptions {
  readonly clock: Clock;
  readonly seed: number;
  readonly faults: readonly StoreFault[];
  readonly print: (line: string) => void;
}

/** A fault that was injected, for the report. */
export interface Injected {
  readonly kind: StoreFault;
  text: string;
  /** Members that were hit themselves, and not only their links. */
  readonly members: readonly string[];
  readonly fromMs: number;
  toMs: number;
}

/** The time that a fault has. */
export interface Span {
  /** Resolves when a step of the fault has lasted long enough. */
  readonly pause: () => Promise<void>;
  /** Whether it is too late to begin. */
  readonly isOver: IsOver;
}

export class FaultContext {
  readonly members: StoreMembers;
  readonly ledger: Ledger;
  readonly clock: Clock;
  readonly random: Random;
  readonly memberLocks: MemberLocks;
  /** The most members that may be without their data, so that a majority keeps it. */
  readonly minority: number;
  /** A fault needs one from when it takes a member's data, until that member votes again. */
  readonly losses: Permits;
  /** One old copy runs at a time. Two would not know of each other, and could be a majority. */
  readonly oldCopies: Permits;
  /** The members that are without their data. */
  readonly forgetful: Set<string> = new Set();
  /**
   * The members that a second cluster calls, or that start with --rejoin. None may be both: an empty
   * directory cannot know which of two clusters it is to rejoin.
   */
  readonly undecided: Set<string> = new Set();
  readonly injected: Injected[] = [];
  /** The members' violations. */
  readonly faults: string[] = [];
  #noteFault: () => void = () => {};
  /** Resolves at the first of these. */
  readonly isBroken: Promise<void> = new Promise((resolve) => {
    this.#noteFault = resolve;
  });
  readonly #print: (line: string) => void;
  readonly #kinds: readonly StoreFault[];
  #isStopped = false;

  constructor(options: FaultContextOptions, members: StoreMembers, ledger: Ledger) {
    const { clock, seed, print } = options;
    this.#kinds = options.faults;
    this.members = members;
    this.ledger = ledger;
    this.clock = clock;
    this.#print = print;
    this.random = createRandom(seed + 1);
    this.memberLocks = new MemberLocks(members.names, clock);
    this.minority = Math.floor((members.names.length - 1) / 2);
    this.losses = new Permits(this.minority, clock);
    this.oldCopies = new Permits(1, clock);
  }

  /** Whether to give up what has begun. */
  readonly isStopped: IsOver = () => this.#isStopped;

  stop(): void {
    this.#isStopped = true;
  }

  fail(fault: string): void {
    this.faults.push(fault);
    this.#noteFault();
  }

  /** Whether the test has no other kind of fault. */
  isOnly(kind: StoreFault): boolean {
    return this.#kinds.every((other) => other === kind);
  }

  one<Choice>(choices: readonly Choice[]): Choice {
    return choices[nextInteger(this.random, 0, choices.length)] as Choice;
  }

  /** The members that have their data. */
  get intact(): readonly string[] {
    return this.members.names.filter((name) => !this.forgetful.has(name));
  }

  othersThan(name: string): readonly string[] {
    return this.members.names.filter((other) => other !== name);
  }

  /** Records the start of a fault. Returns a function that records its end, with an optional outcome. */
  note(kind: StoreFault, text: string, members: readonly string[]): (outcome?: string) => void {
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

  /** Resolves when each of these members has caught up and votes, or when the faults are stopped. */
  async untilHealthy(
    names: readonly string[],
    members: StoreMembers = this.members,
  ): Promise<void> {
    for (const name of names) {
      await until(this.clock, () => isHealthyVoter(members.endpointOf(name)), this.isStopped);
    }
  }

  /** Whether a member acknowledges a write, and is then a ready voter without an alarm. */
  async takesWrites(name: string): Promise<boolean> {
    return (await this.ledger.write(name)) && (await isReadyVoter(this.members.endpointOf(name)));
  }

  /** Acts on a member when no other fault has it. */
  async withMember(name: string, action: () => Promise<void>): Promise<void> {
    const release = await this.memberLocks.wait([name], this.isStopped);
    if (release === null) return;
    await action();
    release();
  }
}

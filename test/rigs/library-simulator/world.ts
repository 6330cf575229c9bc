/** The shared state of one simulation: time, randomness, the network, the trace and the violations. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import type { startNodeOn } from '../../../src/library/node/assemble-node.ts';
import { Hosts } from '../network/hosts.ts';
import type { Plan } from './plan.ts';

export const rules = {
  version: "a command's version never decreases",
  ready: 'a ready node has caught up',
  running: 'no correct node is stopped by a failed self-check',
  warned: 'a node warns when it skips a self-check or a snapshot',
  wrong: 'a node with a diverged state does not serve',
  divergenceRecovery:
    'recovery from a divergence keeps all acknowledged commands, and ends with one state',
  canary: 'a node with a newer machine version affects no other, and can be rolled back',
  once: 'all nodes apply each command once, in the same order',
  initial: 'all nodes apply the log to the same initial state',
  recovery: 'a restore keeps the data and excludes the old nodes',
  linearizable: 'the history is linearizable',
  live: 'the cluster serves requests after the faults end',
  blackHole: 'an MTU black hole at one node stops no other, and fails its readiness check',
  quorum: 'a membership change leaves a working majority',
  roles: 'only an operator changes the role of a node',
  single: 'a wiped initial member returns to its cluster',
  prompt: 'commands complete soon after the last fault',
} as const;

export type Rule = keyof typeof rules;

/** Ends a run that cannot continue. Its violation is already recorded. */
export class RunAbortedError extends Error {}

const pollMs = 100;

export class World {
  readonly clock: VirtualClock = new VirtualClock();
  readonly hosts: Hosts;
  readonly rng: Rng;
  readonly plan: Plan;
  readonly startNode: typeof startNodeOn;
  readonly trace: string[] = [];
  /** The first violation of each rule. */
  readonly violations: Map<Rule, string> = new Map();

  constructor(rng: Rng, plan: Plan, startNode: typeof startNodeOn) {
    this.rng = rng;
    this.plan = plan;
    this.startNode = startNode;
    this.hosts = new Hosts(this.clock, rng, plan.latencyMs);
  }

  log(line: string): void {
    this.trace.push(`${this.clock.now().toFixed(0).padStart(6)} ms  ${line}`);
  }

  check(rule: Rule, holds: boolean, detail: string): void {
    if (holds || this.violations.has(rule)) return;
    this.violations.set(rule, detail);
    this.log(`VIOLATION: ${detail}`);
  }

  /** Advances the clock by a random time. */
  sleepUpTo(ms: number): Promise<void> {
    return this.clock.advance(this.rng.below(ms));
  }

  /** Advances the clock until a condition holds. @throws RunAbortedError after `timeoutMs` */
  async until(
    rule: Rule,
    what: string,
    condition: () => boolean,
    timeoutMs = 60_000,
  ): Promise<void> {
    const endMs = this.clock.now() + timeoutMs;
    while (!condition()) {
      if (this.clock.now() >= endMs) {
        this.check(rule, false, `timed out waiting until ${what}`);
        throw new RunAbortedError();
      }
      await this.clock.advance(pollMs);
    }
  }

  /** Repeats an operation until it succeeds. */
  async retry(what: string, operation: () => Promise<unknown>, rule: Rule = 'live'): Promise<void> {
    let state: 'due' | 'pending' | 'done' = 'due';
    await this.until(rule, what, () => {
      if (state !== 'due') return state === 'done';
      state = 'pending';
      operation().then(
        () => {
          state = 'done';
        },
        () => {
          state = 'due';
        },
      );
      return false;
    });
  }
}

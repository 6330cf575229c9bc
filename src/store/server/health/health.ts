/**
 * Evaluates the health conditions periodically, and again whenever they are read, so that the log, the probes, the
 * alarms, the metrics and the doctor all show the same state.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problems } from '../log/problems.ts';
import type { Outage } from '../member/outage.ts';
import { wait } from '../pauses.ts';
import { reportIntervalMs } from '../space/reports.ts';
import { type Condition, conditions, type HealthInputs } from './conditions.ts';
import { pollMs } from './log-disk-monitor.ts';

export interface HealthOptions extends Omit<HealthInputs, 'status'> {
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Pick<Problems, 'set'>;
}

export interface Alarm {
  readonly node: string;
  readonly name: 'NOSPACE' | 'CORRUPT';
}

export class Health {
  readonly #options: HealthOptions;
  readonly #open = new Map<string, Condition & { readonly sinceMs: number }>();
  #nextTransferMs = 0;

  constructor(options: HealthOptions) {
    const { clock, member, logDisk, stalls, reports } = options;
    this.#options = options;
    let fullMs = 0;
    clock.every(pollMs, () => {
      const status = member.replica.status();
      logDisk.poll(status, member.replica.responseTimeoutMs());
      stalls.poll(status);
      this.evaluate();
      const { successors } = reports;
      // Wait before transferring leadership: the other disks may be full too, with their space reports still in flight.
      fullMs = successors.length > 0 ? fullMs + pollMs : 0;
      if (fullMs > 1.5 * reportIntervalMs) this.#transferLeadership('the disk is full', successors);
      else if (logDisk.isBehindMajority) this.#transferLeadership('the disk has stalled');
      else if (stalls.isStalled && !stalls.isAfterLeaderLoss && logDisk.slownessCause === null)
        this.#transferLeadership('this member has stalled in applying the log');
    });
  }

  /** Returns the conditions that hold now, and logs their changes. */
  evaluate(): ReadonlyMap<string, Condition> {
    const { clock, member, problems } = this.#options;
    const inputs = { ...this.#options, status: member.replica.status() };
    const nowMs = clock.now();
    let outage: Outage | null = null;
    for (const [key, check] of Object.entries(conditions)) {
      const condition = check(inputs, this.#open.has(key));
      if (condition?.outage) outage = condition.outage;
      const sinceMs = this.#open.get(key)?.sinceMs ?? nowMs;
      if (condition === null) this.#open.delete(key);
      else this.#open.set(key, { ...condition, sinceMs });
      problems.set(key, nowMs - sinceMs >= (condition?.logDelayMs ?? 0) ? condition : null);
    }
    if (outage !== null && member.outage === null)
      member.thresholds.onMode?.('a member is out of service');
    member.outage = outage;
    return this.#open;
  }

  get alarms(): Alarm[] {
    const all = [...this.evaluate().values()].flatMap(({ alarm }) => alarm ?? []);
    return (['NOSPACE', 'CORRUPT'] as const).flatMap((name) => {
      const nodes = new Set(all.flatMap((alarm) => (alarm.name === name ? alarm.nodes : [])));
      return [...nodes].sort().map((node) => ({ node, name }));
    });
  }

  /**
   * The conditions that make it unsafe to stop the next member in a rolling restart. Do a linearizable read first,
   * because the member passes through old configurations while it replays the log. The `learner` condition is excluded,
   * because a permanent learner is never needed for a quorum.
   */
  get readinessBlockers(): Condition[] {
    return [...this.evaluate()].flatMap(([key, it]) =>
      it.failedCheck && key !== 'learner' ? it : [],
    );
  }

  /** Resolves when the member is ready, or is the only voter. Call it after the member has caught up with the log. */
  async whenReady(): Promise<void> {
    const { clock, member } = this.#options;
    const isAlone = (): boolean => member.replica.status().membership.voters.join() === member.node;
    while (!isAlone() && this.readinessBlockers.length > 0) await wait(clock, pollMs / 5);
  }

  #transferLeadership(reason: string, candidates?: readonly string[]): void {
    const { clock, log, member, peers, stalls } = this.#options;
    const successor = peers.guard.transferTargets.find(
      (node) => candidates?.includes(node) ?? !stalls.hasNoticeFrom(node),
    );
    if (successor === undefined || clock.now() < this.#nextTransferMs) return;
    // Rate-limit transfers, because each attempt blocks writes for up to one election timeout.
    this.#nextTransferMs = clock.now() + 4 * member.replica.responseTimeoutMs();
    const peer = peers.nameOf(successor);
    log('info', `transferring leadership, because ${reason}`, { peer });
    if (candidates !== undefined) member.thresholds.onMode?.('a full leader transfers leadership');
    void member.replica.transferLeadership(successor);
  }
}

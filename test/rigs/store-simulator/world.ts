/** The state that all parts of a run share: the clock, the trace, and the first violation. */

import { escapeControls } from '../../../src/common/escape-controls.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { type Mode, modes } from '../../../src/store/tuning/modes.ts';
import type { Exemption } from './exemptions.ts';

/** Coverage points that the simulator observes from outside a member. */
const observedModes = [
  'a member installs a snapshot',
  'a member exits after a failed write',
  'a member is added',
  'a member replaces its previous incarnation',
  'a lease expires',
  'the leader compacts automatically',
  'a write is rejected for exceeding the quota',
  'a request is rejected as overload',
  'a request is rejected by access control',
  'a user logs in',
  'a lock passes to a waiting client',
  'a leader is observed',
  'a watch ends as compacted',
  'events come in fragments',
  'the hash check finds a diverged member',
  'a leader is corrupted',
  'a member is corrupted while it joins',
  'a member rewrites a corrupt file',
  'a running member repairs itself',
  'a member repairs itself at startup',
  'a diverged member repairs itself',
  'a crash interrupts a repair',
  'a member reaches the daily repair limit',
  'the quarantined files of earlier repairs are deleted',
  'all members have repaired themselves',
  'a corrupted majority keeps its files',
  'a client gets NOSPACE for a full disk',
  'another program fills a disk',
  'a member starts and deletes on a disk without a free byte',
  'quarantined files are deleted to free space',
  'a member lags until keys are deleted',
  'the size estimate of a write is checked',
  'the cluster recovers from a fault of one member',
  'the cluster recovers from a fault of all members',
  'all members are replaced',
  'a packet is lost',
  'a member catches up in time by entries',
  'a member catches up in time by a snapshot',
  'a member is added, promoted and removed in time',
  'a leader is replaced in time',
  'five members pass the liveness test',
  'members with timer flags pass the liveness test',
] as const;

export type CoveragePoint = Mode | (typeof observedModes)[number];

export const allModes: readonly CoveragePoint[] = [...modes, ...observedModes];

export interface Violation {
  readonly rule: string;
  readonly detail: string;
}

export const dayMs: number = 24 * 3600_000;

/** Longer lines are truncated, because keys and values may be very long. */
const maxLineLength = 1500;

export class World {
  readonly clock: VirtualClock = new VirtualClock();
  /** The trace of the run, one line for each event. */
  readonly trace: string[] = [];
  /** How often each mode (a coverage point for a rare code path) was reached. */
  readonly reached: Map<CoveragePoint, number> = new Map();
  /** How often a check was waived, for each exemption in exemptions.ts. */
  readonly exempted: Map<Exemption, number> = new Map();
  /** The first rule that was broken. */
  violation: Violation | null = null;
  /** Whether the workload and fault phase has ended. */
  isWorkloadOver = false;
  /** Whether a key was changed on one member only, which any member may report. */
  hasDivergence = false;

  #firstDayMs = Date.UTC(2026, 0);
  /** For each coverage point, an action to run the next time it is reached. */
  readonly #onReach = new Map<CoveragePoint, () => void>();

  /** The wall-clock time, in milliseconds since the Unix epoch. */
  get timeOfDayMs(): number {
    return this.#firstDayMs + this.clock.now();
  }

  /** Advances the time of day by a day. The monotonic clock does not change. */
  skipDay(): void {
    this.log('a day passes');
    this.#firstDayMs += dayMs;
  }

  /**
   * Schedules `action` for the next time a coverage point is reached, replacing any action already scheduled for it.
   */
  onNextReach(mode: CoveragePoint, action: () => void): void {
    this.#onReach.set(mode, action);
  }

  /** Ends the workload and fault phase. */
  endWorkload(): void {
    this.isWorkloadOver = true;
    this.#onReach.clear();
  }

  log(line: string): void {
    if (this.violation !== null) return;
    // Remove stack traces: they depend on the install path and the build, and a run's trace must depend only on its
    // seed.
    const text = line.replaceAll(/\n {4}at .*/g, '');
    this.trace.push(`${this.clock.now().toFixed(1).padStart(8)} ms  ${sanitizeLine(text)}`);
  }

  reach(mode: CoveragePoint): void {
    this.reached.set(mode, (this.reached.get(mode) ?? 0) + 1);
    const action = this.#onReach.get(mode);
    if (action === undefined) return;
    this.#onReach.delete(mode);
    this.clock.after(0, action);
  }

  /** Records that a check was waived under the given exemption. Returns true, for use in conditions. */
  recordExemption(exemption: Exemption): true {
    this.exempted.set(exemption, (this.exempted.get(exemption) ?? 0) + 1);
    return true;
  }

  fail(rule: string, detail: string): void {
    this.log(`broken: ${rule}`);
    this.violation ??= { rule, detail: sanitizeLine(detail) };
  }

  /** Advances time by up to `ms`, until `isOver` holds or a rule is violated. Resolves to false on timeout. */
  async until(isOver: () => boolean, ms: number): Promise<boolean> {
    const endMs = this.clock.now() + ms;
    for (;;) {
      await flushMicrotasks();
      if (this.violation !== null || isOver()) return true;
      try {
        if (!this.clock.runNext(endMs)) return false;
      } catch (error) {
        this.recordException(error);
      }
    }
  }

  /** Resolves after `ms` of virtual time. It does not advance the clock, so a call to `until` must be running. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  /** Polls a condition every 10 ms of virtual time, and resolves once it holds. */
  async when(isMet: () => boolean): Promise<void> {
    while (!isMet()) await this.sleep(10);
  }

  /** Reports a progress violation unless a task ends within `ms`. */
  within<Result>(what: string, ms: number, task: Promise<Result>): Promise<Result> {
    const detail = `${what} takes more than ${Math.round(ms)} ms`;
    const cancel = this.clock.after(ms, () => this.fail('the cluster makes progress', detail));
    return task.finally(cancel);
  }

  recordException(error: unknown): void {
    this.fail(
      'no unexpected exception is thrown',
      error instanceof Error ? `${error.stack}` : String(error),
    );
  }
}

/**
 * Resolves when all pending promise callbacks have run. It does not return to the event loop, so real timers, file I/O
 * and garbage collection cannot affect a run.
 */
const flushMicrotasks = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

const sanitizeLine = (line: string): string =>
  escapeControls(line.length > maxLineLength ? `${line.slice(0, maxLineLength)}…` : line);

/** Formats a request or response, omitting empty fields and truncating long strings. */
export function show(value: unknown): string {
  if (typeof value === 'string') {
    return JSON.stringify(value.slice(0, 24)) + (value.length > 24 ? `…${value.length}` : '');
  }
  if (Array.isArray(value)) return `[${value.map(show).join(' ')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = Object.entries(value).filter(([, field]) => field && field.length !== 0);
  return `{${fields.map(([name, field]) => `${name} ${show(field)}`).join(', ')}}`;
}

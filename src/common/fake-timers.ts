/**
 * Keeps nodes and clients running under the fake timers of Jest, Vitest and Sinon, which all use @sinonjs/fake-timers.
 *
 * A test that advances the fake clock controls time. If it never does, or removes the clock, real time applies.
 * See "Fake timers" in docs/library/tools.md.
 */

type Action = () => void;
type Schedule = (action: Action) => unknown;

/** What @sinonjs/fake-timers attaches as `clock` to each function that it replaces. */
interface FakeClock {
  /** `now` is how far the test has advanced the clock, in milliseconds. */
  readonly performance: { now(): number };
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
  /** The functions that were replaced. */
  readonly _setTimeout: typeof setTimeout;
  readonly _setImmediate?: Schedule;
  readonly _queueMicrotask?: Schedule;
  readonly _nextTick?: Schedule;
}

const clockOf = (schedule: object): FakeClock | undefined =>
  (schedule as { readonly clock?: FakeClock }).clock;

const pollMs = 5;

/** How long a test has to advance the clock for the first time, before real time applies. */
const graceMs = 500;

/** Less than the default timeout of a test, which is five seconds. */
const warnAfterMs = 3000;

/** The timers of this package on one fake clock. */
export class FakeTimers {
  /** False if the test has left `performance.now` real. */
  readonly fakesPerformance: boolean;
  readonly #readFakeMs: () => number;
  readonly #setReal: typeof setTimeout;
  readonly #set: typeof setTimeout;
  readonly #clear: typeof clearTimeout;
  readonly #pending = new Set<{ readonly dueMs: number; readonly run: Action }>();
  #nextPoll: NodeJS.Timeout | null = null;
  /** The last reading of the fake clock, and the real time for which it has not changed. */
  #fakeMs = 0;
  #stalledMs = 0;
  #nowMs = 0;

  constructor(clock: FakeClock) {
    // Jest deletes the members of former globals after a test file, when timers may still be pending.
    this.#readFakeMs = clock.performance.now;
    this.#set = clock.setTimeout;
    this.#clear = clock.clearTimeout;
    this.#setReal = clock._setTimeout.bind(globalThis);
    this.fakesPerformance = clock.performance === performance;
  }

  /** Fake time plus the real time that has applied, in milliseconds. */
  now(): number {
    const fakeMs = this.#readFakeMs();
    if (fakeMs !== this.#fakeMs) this.#stalledMs = 0;
    // `clearAllTimers` resets the fake clock to 0.
    this.#nowMs += Math.max(0, fakeMs - this.#fakeMs);
    this.#fakeMs = fakeMs;
    return this.#nowMs;
  }

  /** Only a timer without a delay keeps the process alive. Returns a function that cancels it. */
  after(ms: number, action: Action): Action {
    const cancel = (): void => {
      if (this.#pending.delete(timer)) this.#clear(handle);
    };
    const run = (): void => {
      if (!this.#pending.has(timer)) return;
      cancel();
      action();
    };
    const timer = { dueMs: this.now() + ms, run };
    const handle = this.#set(run, ms);
    this.#pending.add(timer);
    if (this.#nextPoll === null) this.#pollLater();
    if (ms === 0) this.#nextPoll?.ref?.();
    return cancel;
  }

  #pollLater(): void {
    this.#nextPoll = this.#setReal(() => this.#poll(), pollMs);
    // The timers of a browser or jsdom are numbers.
    this.#nextPoll.unref?.();
  }

  /** Real time is counted in polls, so that a slow machine or a debugger does not shorten the grace period. */
  #poll(): void {
    this.#nextPoll = null;
    if (this.#pending.size === 0) return;
    this.#pollLater();
    this.now();
    this.#stalledMs += pollMs;
    const isIgnored = this.#fakeMs === 0 && this.#stalledMs > graceMs;
    if (isIgnored || fakeTimers() !== this) this.#nowMs += pollMs;
    else if (this.#stalledMs === warnAfterMs) warnOfStall();
    // While the test is advancing the clock, it alone determines the order of timers.
    else if (this.#stalledMs === pollMs) return;
    const due = [...this.#pending].filter(({ dueMs }) => dueMs <= this.#nowMs);
    for (const { run } of due.sort((a, b) => a.dueMs - b.dueMs)) run();
  }
}

function warnOfStall(): void {
  globalThis.process?.emitWarning(
    `fake timers have not advanced for ${warnAfterMs / 1000} s, so raftwright's elections, retries and ` +
      'timeouts are paused. Call advanceTimersByTimeAsync() or useRealTimers(): see docs/library/tools.md',
    { code: 'RAFTWRIGHT_FAKE_TIMERS' },
  );
}

const byClock = new WeakMap<FakeClock, FakeTimers>();

/** The fake timers that are installed now, or null. */
export function fakeTimers(): FakeTimers | null {
  // A spy on `setTimeout` hides its clock.
  const clock = clockOf(setTimeout) ?? clockOf(setInterval);
  if (clock?._setTimeout === undefined || clock.performance === undefined) return null;
  const timers = byClock.get(clock) ?? new FakeTimers(clock);
  byClock.set(clock, timers);
  return timers;
}

/** Calls `action` once. A fake `schedule` races with the original, because a test may advance its clock synchronously. */
export function scheduleOnce(
  schedule: Schedule,
  original: '_setImmediate' | '_queueMicrotask' | '_nextTick',
  action: Action,
): void {
  const real = clockOf(schedule)?.[original];
  if (real === undefined) return void schedule(action);
  let hasRun = false;
  const run = (): void => {
    if (hasRun) return;
    hasRun = true;
    action();
  };
  schedule(run);
  real(run);
}

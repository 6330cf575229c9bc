/**
 * Keeps nodes and clients running under the fake timers of Jest, Vitest and Sinon, which all use @sinonjs/fake-timers.
 *
 * If a test advances the fake clock, timers follow it. If the test never does, or uninstalls it, they use real time.
 * See "Fake timers" in docs/tools.md.
 */

type Action = () => void;
type Schedule = (action: Action) => unknown;

/** What @sinonjs/fake-timers attaches as `clock` to each function that it replaces. */
interface FakeClock {
  /** `now` is how far the test has advanced the clock, in milliseconds. */
  readonly performance: { now(): number };
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
  /** The members that begin with an underscore are the original functions, which the fake ones replaced. */
  readonly _setTimeout: typeof setTimeout;
  readonly _setImmediate?: Schedule;
  readonly _queueMicrotask?: Schedule;
  readonly _nextTick?: Schedule;
}

type Faked = { readonly clock?: FakeClock };

const pollMs = 5;

/** If a test has not advanced the fake clock at all within this time, timers fall back to real time. */
const graceMs = 500;

/** Warn when the fake clock has not advanced for this long. The warning precedes the default 5 s test timeout. */
const warnAfterMs = 3000;

/** Runs this package's timers on a test's fake clock, falling back to real time if the test does not advance it. */
export class FakeTimers {
  /** False if the test has left `performance.now` real. */
  readonly fakesPerformance: boolean;
  readonly #readFakeMs: () => number;
  readonly #setReal: typeof setTimeout;
  readonly #set: typeof setTimeout;
  readonly #clear: typeof clearTimeout;
  readonly #pending = new Set<{ readonly dueMs: number; readonly run: Action }>();
  #nextPoll: NodeJS.Timeout | null = null;
  /** The last reading of the fake clock, and how long (in real time) that reading has stayed the same. */
  #fakeMs = 0;
  #stalledMs = 0;
  #nowMs = 0;

  constructor(clock: FakeClock) {
    // Keep references to the clock's functions, because Jest deletes them after a test file, while timers may still be
    // pending.
    this.#readFakeMs = clock.performance.now;
    this.#set = clock.setTimeout;
    this.#clear = clock.clearTimeout;
    this.#setReal = clock._setTimeout.bind(globalThis);
    this.fakesPerformance = clock.performance === performance;
  }

  /** The elapsed fake time, plus any time that elapsed while falling back to real time, in milliseconds. */
  now(): number {
    const fakeMs = this.#readFakeMs();
    if (fakeMs !== this.#fakeMs) this.#stalledMs = 0;
    // `clearAllTimers` resets the fake clock to 0.
    this.#nowMs += Math.max(0, fakeMs - this.#fakeMs);
    this.#fakeMs = fakeMs;
    return this.#nowMs;
  }

  /** Starts a timer, and returns a function that cancels it. The timer keeps the process alive only if `ms` is 0. */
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
    // In a browser or jsdom, `setTimeout` returns a number, which has no `unref`.
    this.#nextPoll.unref?.();
  }

  /**
   * Checks whether the fake clock is advancing, and runs due timers if it is not. Real time is measured by counting
   * these polls, so that a slow host or a debugger does not trigger the fallback to real time early.
   */
  #poll(): void {
    this.#nextPoll = null;
    if (this.#pending.size === 0) return;
    this.#pollLater();
    this.now();
    this.#stalledMs += pollMs;
    const isIgnored = this.#fakeMs === 0 && this.#stalledMs > graceMs;
    if (isIgnored || fakeTimers() !== this) this.#nowMs += pollMs;
    else if (this.#stalledMs === warnAfterMs) warnOfStall();
    // The test is still advancing the fake clock, so run no timers here: the fake clock alone determines their order.
    else if (this.#stalledMs === pollMs) return;
    const due = [...this.#pending].filter(({ dueMs }) => dueMs <= this.#nowMs);
    for (const { run } of due.sort((a, b) => a.dueMs - b.dueMs)) run();
  }
}

function warnOfStall(): void {
  globalThis.process?.emitWarning(
    `fake timers have not advanced for ${warnAfterMs / 1000} s, so raftwright's elections, retries and ` +
      'timeouts are paused. Call advanceTimersByTimeAsync() or useRealTimers(): see docs/tools.md',
    { code: 'RAFTWRIGHT_FAKE_TIMERS' },
  );
}

const byClock = new WeakMap<FakeClock, FakeTimers>();

/** The fake timers that are installed now, or null. */
export function fakeTimers(): FakeTimers | null {
  // Also check `setInterval`, because a test spy that wraps `setTimeout` hides its `clock` property.
  const clock = (setTimeout as Faked).clock ?? (setInterval as Faked).clock;
  if (clock?._setTimeout === undefined || clock.performance === undefined) return null;
  return byClock.getOrInsertComputed(clock, () => new FakeTimers(clock));
}

/**
 * Schedules `action` to run exactly once. If `schedule` is faked, the action is queued on both the fake and the real
 * function, and the first to fire runs it. The fake is needed because a test may advance the fake clock synchronously.
 */
export function scheduleOnce(
  schedule: Schedule,
  original: '_setImmediate' | '_queueMicrotask' | '_nextTick',
  action: Action,
): void {
  const real = (schedule as Faked).clock?.[original];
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

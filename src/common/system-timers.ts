export interface Timers {
  now(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, action: () => void): () => void;
}

const { setTimeout: set, clearTimeout: clear } = process.getBuiltinModule('node:timers');

/** Real timers for process-wide state, which the fake timers of one test must not stop. */
export const systemTimers: Timers = {
  now: () => performance.now(),
  after(ms, action) {
    const timer = set(action, ms);
    return () => clear(timer);
  },
};

/** Like `systemTimers.after`, but does not keep the process alive. */
export function afterInBackground(ms: number, action: () => void): () => void {
  const timer = set(action, ms).unref();
  return () => clear(timer);
}

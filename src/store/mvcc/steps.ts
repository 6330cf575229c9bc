/** Long work in steps, so that other work can be done in between. */

/** What a step yields is waited for, and it gets the result. */
export type Steps<Result> = Generator<unknown, Result, unknown>;

/** Carries out all steps at once, on a state that need not be waited for. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (!step.done) step = steps.next(step.value);
  return step.value;
}

/** The same, but null if something must be waited for. */
export function ifAtOnce<Result>(steps: Steps<Result>): Result | null {
  let step = steps.next();
  while (!step.done) {
    if (step.value instanceof Promise) {
      // It is read again later, and may fail there.
      step.value.catch(() => {});
      return null;
    }
    step = steps.next(step.value);
  }
  return step.value;
}

/** Carries out steps one by one. `pause` is called between them, and may wait. */
export async function stepByStep<Result>(
  steps: Steps<Result>,
  pause: () => Promise<void> | null,
): Promise<Result> {
  let step = steps.next();
  while (!step.done) {
    const value = await step.value;
    const waiting = pause();
    if (waiting !== null) await waiting;
    step = steps.next(value);
  }
  return step.value;
}

/** Long work in steps, so that other work can be done in between. */

/** The runner awaits each yielded value, and resumes the generator with the result. */
export type Steps<Result> = Generator<unknown, Result, unknown>;

/** Runs all steps synchronously. No step may yield a promise. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (!step.done) step = steps.next(step.value);
  return step.value;
}

/** Like `atOnce`, but returns null if a step yields a promise. */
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

/** Runs steps one by one. `pause` is called between them, and may wait. After a failure, their `finally` blocks run. */
export async function stepByStep<Result>(
  steps: Steps<Result>,
  pause: () => Promise<void> | null,
): Promise<Result> {
  let step = steps.next();
  try {
    while (!step.done) {
      const value = await step.value;
      const waiting = pause();
      if (waiting !== null) await waiting;
      step = steps.next(value);
    }
  } finally {
    if (!step.done) steps.return(undefined as never);
  }
  return step.value;
}

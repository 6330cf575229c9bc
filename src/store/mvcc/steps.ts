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

/** Returns the result itself if the steps never yield, and otherwise a promise. A rejection is thrown at its `yield`. */
export function syncOrAsync<Result>(steps: Steps<Result>): Result | Promise<Result> {
  const first = steps.next();
  return first.done ? first.value : awaitEach(steps, first);
}

async function awaitEach<Result>(
  steps: Steps<Result>,
  first: IteratorResult<unknown, Result>,
): Promise<Result> {
  let step = first;
  while (!step.done) {
    let value: unknown;
    try {
      value = await step.value;
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    step = steps.next(value);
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

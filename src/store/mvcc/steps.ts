/** Cooperative multitasking: a long operation is a generator that yields between steps, so that other work can run. */

/** The value that a step yields. If it is a promise, the next step waits for it. Use `awaited` to get its value. */
// biome-ignore lint/suspicious/noConfusingVoidType: steps yield the results of callbacks that may return nothing
export type StepEnd = Promise<unknown> | null | void;

export type Steps<Result> = Generator<StepEnd, Result, unknown>;

/** The equivalent of `await` in a `Steps` generator. It always yields, even if the value is not a promise. */
export function* awaited<Value>(value: Value | Promise<Value>): Steps<Value> {
  // The cast is needed because TypeScript cannot give each `yield` its own type.
  if (value instanceof Promise) return (yield value) as Value;
  yield;
  return value;
}

/** Runs all steps synchronously. No step may yield a promise. */
export function runSync<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** Like `runSync`, but returns null if a step yields a promise. */
export function tryRunSync<Result>(steps: Steps<Result>): Result | null {
  let step = steps.next();
  while (!step.done) {
    if (step.value instanceof Promise) {
      // Ignore a rejection of the abandoned promise. The caller repeats the operation, and sees any error then.
      step.value.catch(() => {});
      return null;
    }
    step = steps.next();
  }
  return step.value;
}

/** Called between two steps. Returns a promise to delay the next step, or throws to abort. */
export type Pause = () => Promise<void> | null;

type Resumable<Result> = Pick<Steps<Result>, 'next' | 'throw'>;

/** Wraps a generator so that it ends at its next `yield` once `isOver` returns true. Its `finally` blocks still run. */
export const until = (steps: Steps<void>, isOver: () => boolean): Resumable<void> => ({
  next: (value) => (isOver() ? steps.return() : steps.next(value)),
  throw: (error) => steps.throw(error),
});

/**
 * Runs a generator to completion, and returns a promise only if a step has to wait. If a yielded promise rejects, the
 * error is thrown into the generator.
 */
export function runSteps<Result>(steps: Resumable<Result>, pause: Pause): Result | Promise<Result> {
  const step = untilWait(steps, steps.next(), pause);
  return step.done ? step.value : afterWait(steps, step, pause);
}

/** Like `runSteps`, but always with a promise. */
export const stepByStep = async <Result>(steps: Steps<Result>, pause: Pause): Promise<Result> =>
  runSteps(steps, pause);

/** Either a generator's final result, or a promise of the value with which to resume the generator. */
type Progress<Result> = IteratorResult<Promise<unknown>, Result>;

function untilWait<Result>(
  steps: Resumable<Result>,
  first: IteratorResult<unknown, Result>,
  pause: Pause,
): Progress<Result> {
  let step = first;
  while (!step.done) {
    const { value } = step;
    if (value instanceof Promise)
      return { value: value.then((resolved) => afterPause(resolved, pause)) };
    let next: unknown;
    try {
      next = afterPause(value, pause);
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    if (next instanceof Promise) return { value: next };
    step = steps.next(next);
  }
  return step;
}

const afterPause = (value: unknown, pause: Pause): unknown => pause()?.then(() => value) ?? value;

async function afterWait<Result>(
  steps: Resumable<Result>,
  first: Progress<Result>,
  pause: Pause,
): Promise<Result> {
  let step = first;
  while (!step.done) {
    const next = await step.value.then(
      (value) => steps.next(value),
      (error: unknown) => steps.throw(error),
    );
    step = untilWait(steps, next, pause);
  }
  return step.value;
}

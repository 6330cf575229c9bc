/**
 * Lets a member survive errors of its background tasks.
 *
 * The replica does not use `catchingClock`, because the replica must stop when its log fails, or when the Raft core or
 * the state machine throws.
 */

import { messageOf, stackOf } from '../../../common/message-of.ts';
import { systemCodeOf, systemRemedy } from '../../../common/system-remedy.ts';
import { readErrorOf } from '../../../persistence/disk/read-error.ts';
import { corruptionOf } from '../../../persistence/integrity/file-corruption.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Problems } from './problems.ts';

/**
 * Wraps a clock so that errors thrown or rejected by timer callbacks are logged as warnings. Periodic timers keep
 * running.
 */
export function catchingClock(clock: Clock, problems: Pick<Problems, 'note'>): Clock {
  const report = (error: unknown): void => reportFailedTask(problems, error);
  const guarded = (action: () => unknown) => (): void => {
    try {
      const result = action();
      if (result instanceof Promise) result.catch(report);
    } catch (error) {
      report(error);
    }
  };
  return {
    now: () => clock.now(),
    after: (ms, action) => clock.after(ms, guarded(action)),
    every: (ms, action) => clock.every(ms, guarded(action)),
    defer: (action) => clock.defer(guarded(action)),
  };
}

/**
 * Handles uncaught errors in this thread. A failed system call is only logged, which is safe because the log store
 * reports its own failures to the replica. Any other error may be a broken invariant, so `end` must terminate the
 * thread.
 */
export function surviveSystemErrors(
  member: { readonly problems: Problems },
  end: (reason: string) => void,
): void {
  const handle = (error: unknown): void =>
    systemCodeOf(error) === null && corruptionOf(error) === null
      ? end(stackOf(error))
      : reportFailedTask(member.problems, error);
  process.on('uncaughtException', handle);
  process.on('unhandledRejection', handle);
}

/** Reports a task's error. Repeated errors with the same code are merged into one problem. */
export function reportFailedTask(problems: Pick<Problems, 'note'>, error: unknown): void {
  // Skip storage errors, which the log store or storage engine has already reported with specific advice.
  if (corruptionOf(error) !== null || readErrorOf(error) !== null) return;
  const code = systemCodeOf(error);
  const stack = code === null && error instanceof Error ? error.stack : undefined;
  problems.note(`task:${code ?? 'error'}`, {
    what: 'a background task has failed',
    cause: messageOf(error),
    remedy: remedyFor(error),
    details: { stack },
  });
}

/** The remedy to suggest to the operator for an error. */
export function remedyFor(error: unknown): string {
  if (systemCodeOf(error) === null)
    return 'if it happens again, restart the member, and report this line as a bug';
  return systemRemedy(error) ?? 'check the file or address named in the cause';
}

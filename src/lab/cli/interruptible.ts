/** Lets a test end early, with a verdict on what it has recorded so far. */

import { exitStatus } from '../../cli/exit-status.ts';
import { realClock } from '../../replica/index.ts';

/**
 * A signal that repeats within this interval counts only once. Programs such as `timeout` signal both this process and
 * its process group.
 */
const signalDebounceMs = 1000;

/**
 * Runs `work` with an AbortSignal that fires on the first SIGINT or SIGTERM. A second interrupt, SIGHUP or SIGQUIT exits
 * the process. Its exit handlers then kill the nodes, which do not get the terminal's signals.
 */
export async function interruptible<Result>(
  print: (line: string) => void,
  work: (interrupt: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const interrupt = new AbortController();
  let first: { readonly signal: string; readonly ms: number } | null = null;
  const exit = (): never => process.exit(exitStatus.crashed);
  const onSignal = (signal: string): void => {
    const ms = realClock.now();
    if (first !== null) {
      if (signal === first.signal && ms - first.ms < signalDebounceMs) return;
      exit();
    }
    first = { signal, ms };
    print('interrupted: checking the history so far');
    interrupt.abort();
  };
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal).on('SIGHUP', exit).on('SIGQUIT', exit);
  try {
    return await work(interrupt.signal);
  } finally {
    process
      .off('SIGINT', onSignal)
      .off('SIGTERM', onSignal)
      .off('SIGHUP', exit)
      .off('SIGQUIT', exit);
  }
}

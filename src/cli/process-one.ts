/**
 * Signals in the first process of a container. Linux drops a signal to process 1 unless it has a handler, so there the
 * default action must be done by hand. (pid_namespaces(7))
 */

import { constants } from 'node:os';

/** Lets SIGINT and SIGTERM end process 1 while no command handles them, with the status that a shell would report. */
export function endOnUnhandledSignals(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}

/** Ends a process that has shut down after a signal. Its parent sees the signal, or, as with etcd, 0 from process 1. */
export function endAfter(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(0);
  process.kill(process.pid, signal);
}

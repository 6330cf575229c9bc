/**
 * Signal handling for PID 1 in a container. Linux ignores signals to PID 1 unless it has a handler, so the default
 * action must be emulated. (pid_namespaces(7))
 */

import { constants } from 'node:os';

/** Makes PID 1 exit on SIGINT and SIGTERM if no command handles them, with the status that a shell would report. */
export function exitOnUnhandledSignals(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}

/** Exits after a graceful shutdown by re-raising the signal. PID 1 exits with status 0 instead, as etcd does. */
export function exitBySignal(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(0);
  process.kill(process.pid, signal);
}

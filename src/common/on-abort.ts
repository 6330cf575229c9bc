/** Helpers for abort signals. */

import { setMaxListeners } from 'node:events';

/**
 * Calls `action` when the signal is aborted, and returns a function that unregisters the action. Also lifts the
 * signal's listener limit, so that Node.js does not warn of a memory leak when many actions share a signal.
 */
export function onAbort(signal: AbortSignal, action: () => void): () => void {
  setMaxListeners(0, signal);
  signal.addEventListener('abort', action, { once: true });
  return () => signal.removeEventListener('abort', action);
}

/**
 * Calls `use` with a signal that aborts when any of `signals` does. This avoids `AbortSignal.any`, which leaks memory
 * on Node.js 20 if a source signal is long-lived.
 */
export async function withAnySignal<Result>(
  signals: readonly AbortSignal[],
  use: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const any = new AbortController();
  const unsubscribers = signals.map((signal) => onAbort(signal, () => any.abort(signal.reason)));
  for (const signal of signals) if (signal.aborted) any.abort(signal.reason);
  try {
    return await use(any.signal);
  } finally {
    for (const unsubscribe of unsubscribers) unsubscribe();
  }
}

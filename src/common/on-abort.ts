/** Helpers for abort signals. */

import { setMaxListeners } from 'node:events';

/**
 * Calls `action` when the signal is aborted. Returns a function that cancels this. Any number of actions
 * may share a signal. Otherwise, Node.js would warn of a memory leak.
 */
export function onAbort(signal: AbortSignal, action: () => void): () => void {
  setMaxListeners(0, signal);
  signal.addEventListener('abort', action, { once: true });
  return () => signal.removeEventListener('abort', action);
}

/** Replaces `AbortSignal.any`, which on Node.js 20 leaks memory in a long-lived signal. */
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

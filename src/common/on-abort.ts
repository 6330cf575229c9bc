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

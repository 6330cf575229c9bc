/**
 * Resolves host names for attempts to connect. A lookup cannot be cancelled, and Node.js runs only two at once. So while
 * a name server is slow, a lookup for each attempt would make an ever longer queue, and each answer would come too late.
 */

import type { LookupFunction } from 'node:net';

type Callback = Parameters<LookupFunction>[2];

/** Attempts share the lookup that is under way. An address is then used for as long as its lookup has taken. */
export function sharedLookup(lookup: LookupFunction, now: () => number): LookupFunction {
  const waiting = new Map<string, Callback[]>();
  const found = new Map<string, { readonly untilMs: number; answer(to: Callback): void }>();
  return (host, options, callback) => {
    const sinceMs = now();
    for (const [key, { untilMs }] of found) if (untilMs <= sinceMs) found.delete(key);
    const key = JSON.stringify([host, options]);
    const known = found.get(key);
    if (known !== undefined) return process.nextTick(known.answer, callback);
    if (waiting.get(key)?.push(callback)) return;
    waiting.set(key, [callback]);
    lookup(host, options, (error, ...addresses) => {
      const answer = (to: Callback): void => to(error, ...addresses);
      if (error === null) found.set(key, { untilMs: 2 * now() - sinceMs, answer });
      const callbacks = waiting.get(key) ?? [];
      waiting.delete(key);
      callbacks.forEach(answer);
    });
  };
}

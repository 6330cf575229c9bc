/** Lets the logs see the requests of methods, and how their calls end. */

import type { Method, OnOver, UnaryCall } from '../../../rpc/grpc/server.ts';

/**
 * Sees a request before its method does, and returns what is called at the end of the call. The bytes are valid
 * during this function only.
 */
export type Watcher = (request: Buffer, call: UnaryCall) => OnOver | null;

/** @param watcherOf gets the name of each unary method, such as `Put`. Null: its calls are not watched */
export function watchCalls(
  methods: ReadonlyMap<string, Method>,
  watcherOf: (name: string) => Watcher | null,
): ReadonlyMap<string, Method> {
  const watched = new Map(methods);
  for (const [path, method] of methods) {
    if (method.kind !== 'unary') continue;
    const watcher = watcherOf(path.slice(path.lastIndexOf('/') + 1));
    if (watcher === null) continue;
    const handle = (request: Buffer, call: UnaryCall): void => {
      call.onOver = both(call.onOver ?? null, watcher(request, call));
      method.handle(request, call);
    };
    watched.set(path, { ...method, handle });
  }
  return watched;
}

function both(first: OnOver | null, second: OnOver | null): OnOver | null {
  if (first === null || second === null) return first ?? second;
  return (error, durationMs, sentBytes) => {
    first(error, durationMs, sentBytes);
    second(error, durationMs, sentBytes);
  };
}

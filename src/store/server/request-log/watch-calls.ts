/** Interceptors through which the audit log and the slow request log observe calls. */

import type { Method, OnCallEnd, UnaryCall } from '../../../rpc/grpc/server.ts';

/**
 * Called with each request before its handler. Returns a callback for the end of the call. The bytes are valid only
 * until this function returns.
 */
export type Watcher = (request: Buffer, call: UnaryCall) => OnCallEnd | null;

/**
 * Adds an interceptor to unary RPCs.
 *
 * @param watcherOf returns the interceptor for a method name such as `Put`, or null to leave the method unchanged
 */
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

function both(first: OnCallEnd | null, second: OnCallEnd | null): OnCallEnd | null {
  if (first === null || second === null) return first ?? second;
  return (error, durationMs, sentBytes) => {
    first(error, durationMs, sentBytes);
    second(error, durationMs, sentBytes);
  };
}

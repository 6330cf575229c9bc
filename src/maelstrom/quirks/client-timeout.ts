/**
 * The timeouts of Maelstrom's clients, and the request timeouts derived from them. (Maelstrom's `client.clj`, and
 * `workload/lin_kv.clj`, which overrides the timeout)
 */

/** The workloads in which Maelstrom removes a client from its simulated network when a request times out. */
const clientRemovingWorkloads: ReadonlySet<string> = new Set([
  'broadcast',
  'echo',
  'g-counter',
  'g-set',
  'kafka',
  'pn-counter',
]);

/** The workloads whose clients wait for 5 s, whatever the latency is. */
const fixedTimeoutWorkloads: ReadonlySet<string> = new Set([
  ...clientRemovingWorkloads,
  'txn-list-append',
  'txn-rw-register',
  'unique-ids',
]);

/** Whether Maelstrom removes this workload's clients after a timeout, so that a late reply has no recipient. */
export function removesTimedOutClients(workload: string): boolean {
  return clientRemovingWorkloads.has(workload);
}

/** The request timeout of Maelstrom's clients, in milliseconds. An unknown workload is treated like lin-kv. */
export function clientTimeoutMs(workload: string, meanLatencyMs = 0): number {
  return fixedTimeoutWorkloads.has(workload) ? 5000 : Math.max(1000, 10 * meanLatencyMs);
}

/**
 * The default time limits of a request, in milliseconds. `timeoutMs` leaves enough time for an error to reach a client on
 * a fast network. `limitMs` applies while a leader is working on the request.
 */
export function defaultTimeouts(workload: string): { timeoutMs: number; limitMs: number } {
  if (fixedTimeoutWorkloads.has(workload)) return { timeoutMs: 4500, limitMs: 4500 };
  // A user's workload may serve any of Maelstrom's clients, so it never replies later than they all allow.
  return { timeoutMs: 950, limitMs: workload === 'lin-kv' ? 10_000 : 4500 };
}

/**
 * The request age in milliseconds beyond which the node drops its reply. By then Maelstrom may have removed the
 * timed-out client. If a node replies to a removed client, Maelstrom stops reading that node's output.
 */
export function replyCutoffMs(workload: string): number {
  // Maelstrom never removes lin-kv clients after a timeout, so a late reply is harmless.
  return fixedTimeoutWorkloads.has(workload) ? 4900 : Number.POSITIVE_INFINITY;
}

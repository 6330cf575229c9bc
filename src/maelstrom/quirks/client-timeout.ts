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

/**
 * The request timeout as a multiple of the one-way network latency. A write sent to a follower takes 4 times the
 * latency, and a lin-kv client times out after 10 times the latency. The factor is 9 rather than 10, because the node's
 * estimate of the latency is too high.
 */
const timeoutLatencyFactor = 9;

/** Caps the latency estimate. At this one-way latency, a round trip equals the maximum adaptive election timeout. */
const maxLatencyMs = 1000;

/** Whether Maelstrom removes this workload's clients after a timeout, so that a late reply has no recipient. */
export function removesTimedOutClients(workload: string): boolean {
  return clientRemovingWorkloads.has(workload);
}

/** The request timeout of Maelstrom's clients, in milliseconds. An unknown workload is treated like lin-kv. */
export function clientTimeoutMs(workload: string, meanLatencyMs = 0): number {
  return fixedTimeoutWorkloads.has(workload) ? 5000 : Math.max(1000, 10 * meanLatencyMs);
}

/** The default request timeout, in milliseconds. It leaves enough time for the reply to reach the client. */
export function defaultRequestTimeoutMs(workload: string, meanLatencyMs: number): number {
  if (fixedTimeoutWorkloads.has(workload)) return 4500;
  return Math.max(950, timeoutLatencyFactor * Math.min(meanLatencyMs, maxLatencyMs));
}

/**
 * The request age in milliseconds beyond which the node drops its reply. By then Maelstrom may have removed the
 * timed-out client. If a node replies to a removed client, Maelstrom stops reading that node's output.
 */
export function replyCutoffMs(workload: string): number {
  // Maelstrom never removes lin-kv clients after a timeout, so a late reply is harmless.
  return fixedTimeoutWorkloads.has(workload) ? 4900 : Number.POSITIVE_INFINITY;
}

/**
 * The timeouts of Maelstrom's clients, and the request timeouts derived from them. (Maelstrom's `client.clj`, and
 * `workload/lin_kv.clj`, which overrides the timeout)
 */

/** The workloads whose clients leave the network after a timeout. */
const workloadsWithLeavingClients: ReadonlySet<string> = new Set([
  'broadcast',
  'echo',
  'g-counter',
  'g-set',
  'kafka',
  'pn-counter',
]);

/** The workloads whose clients wait for 5 s, whatever the latency is. */
const fixedTimeoutWorkloads: ReadonlySet<string> = new Set([
  ...workloadsWithLeavingClients,
  'txn-list-append',
  'txn-rw-register',
  'unique-ids',
]);

/**
 * The request timeout as a multiple of the one-way latency. A write at a follower takes four message delays, and a
 * lin-kv client waits for ten. The timeout stays below ten, because the node overestimates the latency.
 */
const timeoutLatencies = 9;

/** At this latency, a round trip takes the longest election timeout that a leader chooses. */
const maxLatencyMs = 1000;

/** Above this load, the CPUs are never idle. */
const starvedLoad = 0.98;

/** Whether an answer after a timeout goes to a client that no longer exists. */
export function hasLeavingClients(workload: string): boolean {
  return workloadsWithLeavingClients.has(workload);
}

/** How long clients wait, in milliseconds. An unknown workload is treated like lin-kv. */
export function clientTimeoutMs(workload: string, meanLatencyMs = 0): number {
  return fixedTimeoutWorkloads.has(workload) ? 5000 : Math.max(1000, 10 * meanLatencyMs);
}

/** The default request timeout, in milliseconds. It leaves enough time for the reply to reach the client. */
export function defaultRequestTimeoutMs(workload: string, meanLatencyMs: number): number {
  if (fixedTimeoutWorkloads.has(workload)) return 4500;
  return Math.max(950, timeoutLatencies * Math.min(meanLatencyMs, maxLatencyMs));
}

/**
 * The request age in milliseconds beyond which replies are dropped. The client may have left, and
 * Maelstrom stops reading from a node that answers a client which no longer exists.
 *
 * @param cpuLoad the load of Maelstrom's host, from 0 to 1. Under CPU starvation, the request and the reply may be
 * queued in Maelstrom for seconds, which the node cannot observe.
 */
export function replyCutoffMs(workload: string, cpuLoad = 0): number {
  // Clients of lin-kv wait for a time that depends on the latency, but they never leave.
  if (!fixedTimeoutWorkloads.has(workload)) return Number.POSITIVE_INFINITY;
  return cpuLoad > starvedLoad ? 2500 : 4900;
}

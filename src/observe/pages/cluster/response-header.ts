/**
 * The first line of the response to `/cluster?after=MS,MS,…`. Each further line is a metric sample. `after` lists the
 * time of the newest sample that the browser already has from each member, in the order of `members`.
 */
export interface ClusterResponseHeader {
  readonly servedBy: string;
  /** The name of the test run; empty outside a test. */
  readonly run: string;
  /** When the request arrived, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly members: readonly ClusterMember[];
}

export interface ClusterMember {
  readonly node: string;
  readonly port: number | null;
  readonly reach: Reachability;
}

/**
 * Whether a node is reachable over HTTP. The partitions that a test injects do not affect HTTP.
 *
 * - `down`: nothing listens at its port;
 * - `paused`: the port is open, but the process does not answer;
 * - `unreachable`: its port is unknown, or something else answers there.
 */
export type Reachability = 'up' | 'down' | 'paused' | 'unreachable';

/**
 * A sample: the state and the main metrics of a Maelstrom node at one moment. A node takes one twice
 * a second, and one whenever its role changes or its entries are replaced. The cluster's page and
 * the report are drawn from samples. In files and over HTTP, a sample is one line of JSON.
 */

/** The subdirectory of a test run's results that holds the metric samples, in one `NODE.jsonl` file per node. */
export const samplesFolder = 'node-metrics';

/** Periodic samples are taken when the wall-clock time is a multiple of this, so that all nodes sample together. */
export const sampleIntervalMs = 500;

export const sampleRoles = ['follower', 'preCandidate', 'candidate', 'leader', 'stopped'] as const;

/** A node's state and metrics at one moment. Counters are cumulative since the process started. */
export interface NodeSample extends NodeState {
  readonly node: string;
  /** The start of the process, in milliseconds since 1970. */
  readonly startedMs: number;
  /** The sample's sequence number, which restarts at 0 when the node restarts. */
  readonly sequence: number;
  /** Why role, term or leader has just changed: `started`, `halted`, or a `RoleChangeReason`. */
  readonly reason?: string;
  /** Set when the node has just lost its leader: the time since it last heard from that leader. */
  readonly silentMs?: number;
  /** Set if the node has just installed a snapshot from the leader: the last index that the snapshot covers. */
  readonly restoredIndex?: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  /** The match index of each follower, once it is known. Empty except on a leader. */
  readonly matchIndex: Counts;
  /** The changes of role so far, by reason. `preVoteSkipped` counts elections that began without a pre-vote. */
  readonly roleChanges: Counts;
  /** The Raft messages that were sent, by kind. */
  readonly messages: Counts;
  /** The number of JSON lines sent to other nodes. Maelstrom counts each as one message. */
  readonly lines: number;
  /** The bytes sent directly to, and received directly from, each peer. */
  readonly sentBytes: Counts;
  readonly receivedBytes: Counts;
  /** The answered requests by type. `codes` counts them by Maelstrom's error code, or `ok`. */
  readonly requests: { readonly [type: string]: Durations & { readonly codes: Counts } };
  /** A histogram of commit latency on the leader, from appending an entry to committing it. */
  readonly commits: Durations;
  readonly processorSeconds: number;
  readonly residentBytes: number;
  readonly heapBytes: number;
}

/** The samples of each node, in chronological order. */
export type SamplesByNode = ReadonlyMap<string, readonly NodeSample[]>;

/** The role and the log of a node. */
export interface NodeState {
  /** When the sample was taken, in milliseconds since 1970. Strictly increasing for each node. */
  readonly atMs: number;
  readonly role: (typeof sampleRoles)[number];
  readonly term: number;
  readonly leader: string | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The index range of each of the log's most recent terms, oldest first. */
  readonly log: readonly TermRun[];
  /** Set if conflicting entries were just truncated: their index range, and the term of the last one. */
  readonly replaced?: TermRun;
}

/** Consecutive entries of one term. */
export type TermRun = readonly [term: number, firstIndex: number, lastIndex: number];

/** Counts by name. A missing name counts as 0. */
export interface Counts {
  readonly [name: string]: number;
}

/** A histogram of durations, with exponential buckets. */
export interface Durations {
  /** The non-cumulative count in each bucket. Bucket n ends at `bucketEndMs(n)`. Trailing zeros are omitted. */
  readonly buckets: readonly number[];
  readonly sumMs: number;
}

export function bucketEndMs(bucket: number): number {
  return 0.5 * 2 ** bucket;
}

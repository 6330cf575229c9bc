/**
 * A sample: the state and the main metrics of a Maelstrom node at one moment. A node takes one twice
 * a second, and one whenever its role changes or its entries are replaced. The cluster's page and
 * the report are drawn from samples. In files and over HTTP, a sample is one line of JSON.
 */

/** The folder among a run's results that has a file `NODE.jsonl` for each node. */
export const samplesFolder = 'node-metrics';

/** Periodic samples are taken when the wall-clock time is a multiple of this, so that all nodes sample together. */
export const sampleIntervalMs = 500;

export const sampleRoles = ['follower', 'preCandidate', 'candidate', 'leader', 'stopped'] as const;

/** One sample. Its totals count from the start of the process. */
export interface NodeSample extends NodeState {
  readonly node: string;
  /** The start of the process, in milliseconds since 1970. */
  readonly startedMs: number;
  /** Counts the samples of the process, from 0. */
  readonly sequence: number;
  /** Why role, term or leader has just changed: `started`, `halted`, or a `RoleChangeReason`. */
  readonly reason?: string;
  /** Set when the node has just lost its leader: the time since it last heard from that leader. */
  readonly silentMs?: number;
  /** The log was just replaced by the leader's snapshot, which ends at this index. */
  readonly restoredIndex?: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  /** The match index of each follower. Empty except on a leader. */
  readonly matchIndex: Counts;
  /** The changes of role so far, by reason. */
  readonly roleChanges: Counts;
  /** The Raft messages that were sent, by kind. */
  readonly messages: Counts;
  /** The lines that were sent to other nodes. Maelstrom counts each as one message. */
  readonly lines: number;
  /** The bytes on each direct link, by the node at its other end. */
  readonly sentBytes: Counts;
  readonly receivedBytes: Counts;
  /** The answered requests by type. `codes` counts them by Maelstrom's error code, or `ok`. */
  readonly requests: { readonly [type: string]: Durations & { readonly codes: Counts } };
  /** The times from appending an entry as leader to committing it. */
  readonly commits: Durations;
  readonly processorSeconds: number;
  readonly residentBytes: number;
  readonly heapBytes: number;
}

/** The samples of each node, in the order of time. */
export type SamplesByNode = ReadonlyMap<string, readonly NodeSample[]>;

/** The role and the log of a node. */
export interface NodeState {
  /** In milliseconds since 1970. Grows with each sample of a node. */
  readonly atMs: number;
  readonly role: (typeof sampleRoles)[number];
  readonly term: number;
  readonly leader: string | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The entries of the log's newest terms, in order. */
  readonly log: readonly TermRun[];
  /** Conflicting entries that were just truncated. The term is that of the last of them. */
  readonly replaced?: TermRun;
}

/** Consecutive entries of one term. */
export type TermRun = readonly [term: number, firstIndex: number, lastIndex: number];

/** Counts by name. A missing name counts as 0. */
export interface Counts {
  readonly [name: string]: number;
}

/** A histogram. */
export interface Durations {
  /** The counts, not cumulative. Bucket n ends at `bucketEndMs(n)`. Empty buckets at the end are left out. */
  readonly buckets: readonly number[];
  readonly sumMs: number;
}

export function bucketEndMs(bucket: number): number {
  return 0.5 * 2 ** bucket;
}

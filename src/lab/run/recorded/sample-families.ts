/** Maps the fields of a node's recorded samples to the Prometheus metric families that `/metrics` exposes. */

import { snakeCase } from '../../../observe/instruments/label-values.ts';
import type { FamilyType } from '../../../observe/metrics/family.ts';
import type { Counts, Durations, NodeSample } from '../../../observe/samples/sample.ts';

/** The label values and the value of one series. */
export type Reading<Value> = readonly [labels: readonly string[], value: Value];

interface FamilyOf<Type extends FamilyType, Value> {
  readonly name: string;
  readonly type: Type;
  readonly labels: readonly string[];
  readonly read: (sample: NodeSample) => readonly Reading<Value>[];
}

export type SampleFamily =
  | FamilyOf<'counter' | 'gauge', number>
  /** `bounds` is the number of buckets, without `+Inf`. */
  | (FamilyOf<'histogram', Durations> & { readonly bounds: number });

const typeOf = (name: string): 'counter' | 'gauge' =>
  name.endsWith('_total') ? 'counter' : 'gauge';

function plain(name: string, read: (sample: NodeSample) => number | boolean): SampleFamily {
  return { name, type: typeOf(name), labels: [], read: (sample) => [[[], Number(read(sample))]] };
}

function labelled(name: string, label: string, read: (sample: NodeSample) => Counts): SampleFamily {
  return {
    name,
    type: typeOf(name),
    labels: [label],
    read: (sample) => Object.entries(read(sample)).map(([key, value]) => [[key], value]),
  };
}

export const sampleFamilies: readonly SampleFamily[] = [
  plain('raft_term', (it) => it.term),
  plain('raft_is_leader', (it) => it.role === 'leader'),
  plain('raft_has_leader', (it) => it.leader !== null),
  labelled('raft_state', 'state', ({ role }) => ({
    follower: Number(role === 'follower'),
    pre_candidate: Number(role === 'preCandidate'),
    candidate: Number(role === 'candidate'),
    leader: Number(role === 'leader'),
  })),
  labelled('raft_elections_started_total', 'kind', ({ roleChanges }) => ({
    pre_vote: roleChanges['electionTimeout'] ?? 0,
    vote: (roleChanges['preVoteWon'] ?? 0) + (roleChanges['preVoteSkipped'] ?? 0),
  })),
  plain('raft_elections_won_total', (it) => it.roleChanges['electionWon'] ?? 0),
  plain('raft_commit_index', (it) => it.commitIndex),
  plain('raft_applied_index', (it) => it.appliedIndex),
  plain('raft_last_log_index', (it) => it.lastIndex),
  plain('raft_snapshot_last_index', (it) => it.snapshotIndex),
  labelled('raft_peer_match_index', 'peer', (it) => it.matchIndex),
  labelled('raft_messages_sent_total', 'type', ({ messages }) =>
    Object.fromEntries(Object.entries(messages).map(([kind, count]) => [snakeCase(kind), count])),
  ),
  labelled('raft_peer_sent_bytes_total', 'peer', (it) => it.sentBytes),
  labelled('raft_peer_received_bytes_total', 'peer', (it) => it.receivedBytes),
  {
    name: 'raft_commit_duration_seconds',
    type: 'histogram',
    labels: [],
    bounds: 16,
    read: ({ commits }) => [[[], commits]],
  },
  {
    name: 'kv_requests_total',
    type: 'counter',
    labels: ['op', 'code'],
    read: ({ requests }) =>
      Object.entries(requests).flatMap(([op, { codes }]) =>
        Object.entries(codes).map(([code, count]) => [[op, code], count] as const),
      ),
  },
  {
    name: 'kv_request_duration_seconds',
    type: 'histogram',
    labels: ['op'],
    bounds: 16,
    read: ({ requests }) => Object.entries(requests).map(([op, durations]) => [[op], durations]),
  },
  plain('process_cpu_seconds_total', (it) => it.processorSeconds),
  plain('process_resident_memory_bytes', (it) => it.residentBytes),
  plain('process_start_time_seconds', (it) => it.startedMs / 1000),
  plain('nodejs_heap_size_used_bytes', (it) => it.heapBytes),
];

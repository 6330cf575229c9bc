/**
 * The response of the doctor API: whether a cluster is healthy, and if not, what to do. etcd has no such call.
 *
 * The JSON gateway serves this API at `POST /v3/maintenance/doctor`, with the body `{}`. As in all gateway responses,
 * numbers are encoded as strings, and fields that are 0, false or empty are omitted: see `AsJson`. The member responds
 * within one to three seconds, even without a leader. If authentication is enabled, any user may call the API, but only
 * root sees the causes and suggested fixes that are taken from the members' logs.
 */

import { bool, int, message, repeated, text, unsigned } from '../rpc/protobuf/fields.ts';
import { MessageType } from '../rpc/protobuf/message-type.ts';
import { type ResponseHeader, responseHeader } from './kv.ts';
import { type Member, member } from './maintenance.ts';

/** The gRPC path of the doctor (cluster diagnosis) method. Its request has no fields. */
export const doctorMethod = '/raftwright.Member/Doctor';

/** The JSON form of a message, as the gateway encodes it. */
export type AsJson<T> = T extends number | bigint
  ? string
  : T extends readonly (infer Item)[]
    ? readonly AsJson<Item>[]
    : T extends object
      ? { readonly [Name in keyof T]?: AsJson<T[Name]> }
      : T;

/**
 * The cluster's overall health. `attention` means that the cluster works, but an operator should act. `broken` means
 * that writes are rejected or time out.
 */
export type Verdict = 'well' | 'attention' | 'broken';

export interface Finding {
  /** How serious the problem is. A `note` needs no action, and does not affect the cluster's overall health. */
  readonly severity: 'broken' | 'attention' | 'note';
  /** Describes the problem and names the affected members, in one sentence without a full stop. */
  readonly what: string;
  readonly cause: string;
  readonly remedy: string;
}

const finding: MessageType<Finding> = new MessageType({
  severity: text(1),
  what: text(2),
  cause: text(3),
  remedy: text(4),
});

export interface MemberHealth {
  readonly ID: bigint;
  /** The member's name. A member that has not started yet has no name, so its hexadecimal ID is used. */
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** The member's state. `unreachable` means that none of the members that responded can reach this member. */
  readonly state: 'up' | 'unreachable' | 'not started';
  /** The member's Raft role. `voter` is used for a voting member that has no leader, or whose role is unknown. */
  readonly role: 'leader' | 'follower' | 'voter' | 'learner';
  /** The member's raftwright version. Empty if unknown. */
  readonly version: string;
  /** The number of committed entries that the member has not applied; -1 if unknown. */
  readonly lag: number;
  /** The 99th percentile of the member's recent fsync latency, in microseconds; 0 if unknown. */
  readonly syncMicros: number;
  /** The size of the member's data, which is limited by the storage quota; 0 if unknown. */
  readonly stateBytes: number;
}

const memberHealth: MessageType<MemberHealth> = new MessageType(
  {
    ID: unsigned(1),
    name: text(2),
    clientURLs: repeated(text(3)),
    state: text(4),
    role: text(5),
    version: text(6),
    lag: int(7),
    syncMicros: int(8),
    stateBytes: int(9),
  },
  'as here',
);

/** A cluster member, as seen by the reporting member. */
export interface KnownMember {
  /** The member's Raft node ID. Unlike the etcd member ID, it does not change when the member joins. */
  readonly node: string;
  readonly listed: Member | undefined;
  /**
   * `isVoter` is true if the member votes in the latest configuration. `isOutgoing` is true if the member votes in the
   * outgoing (old) half of a joint configuration.
   */
  readonly isVoter: boolean;
  readonly isOutgoing: boolean;
  /** Whether the member has a CORRUPT alarm. */
  readonly isCorrupt: boolean;
  /** The corruption that the member has reported, with the file's name. Empty if there is none. */
  readonly damage?: string;
  /** Whether the reporting member has an open connection to this member. */
  readonly isConnected: boolean;
  /** The member's raftwright version. Empty if it has not connected to the reporting member. */
  readonly version: string;
  /** The feature level that the member's version supports. */
  readonly level: number;
  /**
   * Whether this member responds to the leader's replication messages. Like `matchIndex`, this field is only set if the
   * reporting member is the leader.
   */
  readonly isFollowing: boolean;
  readonly matchIndex: number;
}

export const knownMember: MessageType<KnownMember> = new MessageType(
  {
    node: text(1),
    listed: message(2, () => member),
    isVoter: bool(3),
    isOutgoing: bool(4),
    isCorrupt: bool(5),
    isConnected: bool(6),
    version: text(7),
    level: int(8),
    isFollowing: bool(9),
    matchIndex: int(10),
    damage: text(11),
  },
  'as here',
);

/** The measurements of the network link from one member to another. */
export interface Link {
  /** The two ends of the link, `from` and `to`, are node IDs in a `Report` and member names in a `Diagnosis`. */
  readonly from: string;
  readonly to: string;
  /** The link's typical round-trip time, in microseconds. */
  readonly roundTripMicros: number;
  /** The bytes of entries, snapshots and requests that are sent but not yet acknowledged. */
  readonly waitingBytes: number;
  /** The queueing delay: the age of the oldest unacknowledged bytes, minus one round-trip time. */
  readonly backlogMs: number;
  /** How long the link was saturated during the last 30 s. Reported as 0 after 15 s without saturation. */
  readonly fullMs: number;
  /** The link's throughput when it was last saturated; 0 if it never was. */
  readonly bytesPerSecond: number;
}

const link: MessageType<Link> = new MessageType(
  {
    from: text(1),
    to: text(2),
    roundTripMicros: int(3),
    waitingBytes: int(4),
    backlogMs: int(5),
    bytesPerSecond: int(6),
    fullMs: int(7),
  },
  'as here',
);

/** An ongoing problem that a member has logged as a warning. */
export interface ReportedProblem {
  /** The kind of problem, such as `peer`, `certificate` or `disk`. */
  readonly kind: string;
  /** The name of the peer that the problem concerns, if any. */
  readonly peer: string;
  readonly what: string;
  readonly cause: string;
  readonly remedy: string;
}

const reportedProblem: MessageType<ReportedProblem> = new MessageType({
  kind: text(1),
  peer: text(2),
  what: text(3),
  cause: text(4),
  remedy: text(5),
});

/** The status of a member's scheduled backups. */
export interface Backups {
  readonly intervalMs: number;
  /** The age of the latest valid backup in the backup directory; -1 if there is no backup. */
  readonly ageMs: number;
}

const backups: MessageType<Backups> = new MessageType(
  { intervalMs: int(1), ageMs: int(2) },
  'as here',
);

/** A member's report of its own state. */
export interface Report {
  readonly node: string;
  /** The ID of the member's cluster. Empty if the member does not belong to a cluster yet. */
  readonly cluster: string;
  /**
   * Whether this report is incomplete because it was built from etcd's `Status` RPC, which says nothing about links,
   * disks, history or problems.
   */
  readonly isBrief: boolean;
  /** Whether the member participates in Raft. False if its cluster has not accepted it yet, or if it has lost data. */
  readonly takesPart: boolean;
  readonly isDrained: boolean;
  readonly hasUsers: boolean;
  readonly term: number;
  /** The leader of this term; empty if the member is not in contact with one. */
  readonly leader: string;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /**
   * The commit index as it was a few seconds ago. Lag is judged against this index, because in a busy cluster even a
   * healthy member is slightly behind the current commit index.
   */
  readonly earlierCommitIndex: number;
  /** Whether an entry has remained uncommitted for several seconds within one term. */
  readonly isStuck: boolean;
  /** The number of recent fsyncs. */
  readonly syncCount: number;
  /** The median and 99th percentile of fsync latency, in microseconds; 0 without samples. */
  readonly usualSyncMicros: number;
  readonly slowSyncMicros: number;
  /** Whether the member has a NOSPACE alarm. */
  readonly isFull: boolean;
  readonly stateBytes: number;
  /** The member's storage quota; 0 if unknown. */
  readonly quotaBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Whether the member is configured to auto-compact the history while it is the leader. */
  readonly compactsRegularly: boolean;
  /** The seconds since the last history compaction, or since the member started if there has been none. */
  readonly uncompactedSeconds: number;
  /** The earliest expiry time of the member's certificates, in Unix seconds; 0 if it has no certificates. */
  readonly certificateEnd: number;
  /** The status of the member's scheduled backups. Undefined if no backup schedule is configured. */
  readonly backups: Backups | undefined;
  /** All members, including the reporting one. */
  readonly members: readonly KnownMember[];
  readonly problems: readonly ReportedProblem[];
  /** The measurements of the links to connected peers. */
  readonly links: readonly Link[];
}

export const report: MessageType<Report> = new MessageType(
  {
    node: text(1),
    cluster: text(2),
    isBrief: bool(3),
    takesPart: bool(4),
    isDrained: bool(5),
    hasUsers: bool(6),
    term: int(7),
    leader: text(8),
    commitIndex: int(9),
    appliedIndex: int(10),
    earlierCommitIndex: int(11),
    isStuck: bool(12),
    usualSyncMicros: int(13),
    slowSyncMicros: int(14),
    stateBytes: int(15),
    quotaBytes: int(16),
    revision: int(17),
    compactRevision: int(18),
    compactsRegularly: bool(19),
    uncompactedSeconds: int(20),
    certificateEnd: int(21),
    members: repeated(message(22, () => knownMember)),
    problems: repeated(message(23, () => reportedProblem)),
    isFull: bool(24),
    syncCount: int(25),
    links: repeated(message(26, () => link)),
    backups: message(40, () => backups),
  },
  'as here',
);

export interface Diagnosis {
  readonly header: ResponseHeader | undefined;
  readonly verdict: Verdict;
  /** Describes the cluster's overall health and the state of its quorum, in complete sentences. */
  readonly summary: string;
  /** How many more voters may fail before the quorum is lost; -1 if it is lost. */
  readonly spareVoters: number;
  readonly members: readonly MemberHealth[];
  /** The measured links between running members, one for each direction. */
  readonly links: readonly Link[];
  /** The problems that were found, most severe first. */
  readonly findings: readonly Finding[];
  /**
   * Informational sentences about the quota, history, backups and certificates. Included even for a healthy cluster.
   */
  readonly facts: readonly string[];
  /** The member reports on which this diagnosis is based. A client can merge reports from both sides of a partition. */
  readonly reports: readonly Report[];
}

export const diagnosis: MessageType<Diagnosis> = new MessageType(
  {
    header: message(1, () => responseHeader),
    verdict: text(2),
    summary: text(3),
    spareVoters: int(4),
    members: repeated(message(5, () => memberHealth)),
    findings: repeated(message(6, () => finding)),
    facts: repeated(text(7)),
    reports: repeated(message(8, () => report)),
    links: repeated(message(9, () => link)),
  },
  'as here',
);

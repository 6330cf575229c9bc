/**
 * The response of the doctor API: whether a cluster is healthy, and if not, what to do. etcd has no such call.
 *
 * The gateway serves it at `POST /v3/maintenance/doctor`, with the body `{}`. As everywhere there, numbers are strings,
 * and a field with 0, false, an empty string or an empty list is left out: see `AsJson`. The member answers within one
 * to three seconds, also without a leader. If the store checks users, each user may ask, but only root sees the causes
 * and remedies that come from the members' logs.
 */

import { bool, int, message, repeated, text, unsigned } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { type ResponseHeader, responseHeader } from './kv.ts';
import { type Member, member } from './maintenance.ts';

/** The method in gRPC. Its request has no fields. */
export const doctorMethod = '/raftwright.Member/Doctor';

/** The JSON form of a message, as the gateway encodes it. */
export type AsJson<T> = T extends number | bigint
  ? string
  : T extends readonly (infer Item)[]
    ? readonly AsJson<Item>[]
    : T extends object
      ? { readonly [Name in keyof T]?: AsJson<T[Name]> }
      : T;

/** `attention`: the cluster works, but an operator should act. `broken`: writes are rejected or time out. */
export type Verdict = 'well' | 'attention' | 'broken';

export interface Finding {
  /** A `note` needs no action, and does not change the verdict. */
  readonly severity: 'broken' | 'attention' | 'note';
  /** One sentence without a full stop, which names the members that it concerns. */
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
  /** The member's name, or its id in hexadecimal digits until it has started. */
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** `up`: the member is running. `unreachable`: none of the members that responded can reach it. */
  readonly state: 'up' | 'unreachable' | 'not started';
  /** `voter`: a voting member that has no leader, or whose Raft role is unknown. */
  readonly role: 'leader' | 'follower' | 'voter' | 'learner';
  /** The member's raftwright version. Empty if unknown. */
  readonly version: string;
  /** The number of committed entries that the member has not applied; -1 if unknown. */
  readonly lag: number;
  /** The 99th percentile of the member's recent fsync latency, in microseconds; 0 if unknown. */
  readonly syncMicros: number;
  /** The size of its state, which the quota limits; 0 if it is not known. */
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
  /** Whether the member votes in the latest configuration, and in the outgoing half of a joint configuration. */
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
  /** Only in a leader's report: whether this member responds to replication, and its match index. */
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

/** What a member has measured on its link to another one. */
export interface Link {
  /** `from` and `to` are node ids in a report, and member names in a diagnosis. */
  readonly from: string;
  readonly to: string;
  /** The usual round trip, in microseconds. */
  readonly roundTripMicros: number;
  /** The bytes of entries, snapshots and requests that are sent but not yet acknowledged. */
  readonly waitingBytes: number;
  /** How long the oldest waiting bytes have waited, beyond a round trip. */
  readonly backlogMs: number;
  /** How long the link was saturated in the last 30 s; 0 if it has not been for 15 s. */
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
  /** The name of the other member that it concerns, if any. */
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

/** A member's schedule of backups. */
export interface Backups {
  readonly intervalMs: number;
  /** The age of the last good backup in its directory; -1 without one. */
  readonly ageMs: number;
}

const backups: MessageType<Backups> = new MessageType(
  { intervalMs: int(1), ageMs: int(2) },
  'as here',
);

/** A member's report of its own state. */
export interface Report {
  readonly node: string;
  /** The identity of its cluster. Empty while it has none. */
  readonly cluster: string;
  /** Whether the report was built from etcd's `Status`, which has no data on links, disks, history or problems. */
  readonly isBrief: boolean;
  /** False while the member has not been admitted to its cluster, or has lost data. */
  readonly takesPart: boolean;
  readonly isDrained: boolean;
  readonly hasUsers: boolean;
  readonly term: number;
  /** The leader of this term; empty if the member is not in contact with one. */
  readonly leader: string;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The commit index a few seconds ago. A member that has not reached it is lagging, however busy the cluster is. */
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
  /** 0 if it is not known. */
  readonly quotaBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Whether the member is configured to auto-compact the history while it is the leader. */
  readonly compactsRegularly: boolean;
  /** The time since the last compaction, or since its start, in seconds. */
  readonly uncompactedSeconds: number;
  /** When the first of its certificates expires, in seconds since 1970; 0 without certificates. */
  readonly certificateEnd: number;
  /** Undefined if the member takes no backups by schedule. */
  readonly backups: Backups | undefined;
  /** All members, including the reporting one. */
  readonly members: readonly KnownMember[];
  readonly problems: readonly ReportedProblem[];
  /** The links to the connected members. Version 0.3.0 reports none, and drops those of others. */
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
  /** The verdict and the state of the quorum, in whole sentences. */
  readonly summary: string;
  /** How many more voters may fail before the quorum is lost; -1 if it is lost. */
  readonly spareVoters: number;
  readonly members: readonly MemberHealth[];
  /** The measured links between running members, one for each direction. */
  readonly links: readonly Link[];
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** Whole sentences on the quota, the history, backups and certificates, also if all is well. */
  readonly facts: readonly string[];
  /** The reports behind this diagnosis. A client can merge the reports from both sides of a partition. */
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

/**
 * The protocol's basic types: terms, indices, node IDs and log entries.
 *
 * Numbers that mean different things are branded, so that the compiler rejects a term where an
 * index is meant. A brand costs nothing at run time.
 */

declare const brand: unique symbol;

/**
 * A logical clock: each term has at most one leader. 0 is before the first election. (Paper 5.1)
 */
export type Term = number & { readonly [brand]: 'Term' };

/** A position in the log. The first entry has index 1; 0 is the position before it. (Paper 5.3) */
export type LogIndex = number & { readonly [brand]: 'LogIndex' };

/** The name of a node, unique in its cluster. Compared for equality only, never parsed. */
export type NodeId = string & { readonly [brand]: 'NodeId' };

/**
 * Identifies one request that a driver submitted to its core. The driver chooses the ID, and the core
 * only echoes it. An ID must not be reused while its request is pending.
 */
export type RequestId = number & { readonly [brand]: 'RequestId' };

/** Identifies one `persist` effect. Later writes have greater tokens. */
export type WriteToken = number & { readonly [brand]: 'WriteToken' };

/** Converts a number to a term, without a check. */
export const asTerm = (value: number): Term => value as Term;
/** Converts a number to a log index, without a check. */
export const asLogIndex = (value: number): LogIndex => value as LogIndex;
/** Converts a string to a node id, without a check. */
export const asNodeId = (value: string): NodeId => value as NodeId;
/** Converts a number to a request id, without a check. */
export const asRequestId = (value: number): RequestId => value as RequestId;
/** Converts a number to a write token, without a check. */
export const asWriteToken = (value: number): WriteToken => value as WriteToken;

/**
 * The smaller of two log indices. It and `maxIndex` avoid `Math.min` and `Math.max`, whose result V8
 * may store as a double. Once a field has held a double, every access to it costs more.
 */
export const minIndex = (a: LogIndex, b: LogIndex): LogIndex => (a < b ? a : b);
export const maxIndex = (a: LogIndex, b: LogIndex): LogIndex => (a > b ? a : b);

/**
 * Returns the same integer, stored as a V8 small integer if it fits. After arithmetic with large numbers, V8
 * stores even a small result as a heap object ("boxed"). Once an object field has held a boxed number, V8 boxes all
 * later values of that field too. A single boxed index would therefore spread to every entry and message.
 */
export function unboxed(integer: number): number {
  return Math.trunc(integer);
}

/** A log entry that carries a client's command. */
export interface CommandEntry<Command> {
  readonly kind: 'command';
  readonly index: LogIndex;
  /** The term of the leader that created the entry. Together with the index it identifies the entry. */
  readonly term: Term;
  /** The input of the state machine. It is opaque to the core. */
  readonly command: Command;
  /** Size of the command on the wire and on disk, in bytes, for flow control. */
  readonly bytes: number;
}

/**
 * The first entry that a new leader appends. It carries no command. Committing it commits
 * everything before it, and tells the leader which entries are committed. (Paper 8, dissertation
 * 6.4)
 */
export interface NoopEntry {
  readonly kind: 'noop';
  readonly index: LogIndex;
  /** The term of the leader that created the entry. */
  readonly term: Term;
  readonly bytes: 0;
}

/** A new membership. It takes effect as soon as it is in a log. (Paper 6: "configuration entry") */
export interface MembershipEntry {
  readonly kind: 'membership';
  readonly index: LogIndex;
  /** The term of the leader that created the entry. */
  readonly term: Term;
  readonly membership: Membership;
  readonly bytes: 0;
}

/** An entry of the log. (Paper 5.3) */
export type Entry<Command> = CommandEntry<Command> | NoopEntry | MembershipEntry;

/** The members of a cluster: the paper's "configuration". quorum.ts defines its quorums. */
export interface Membership {
  /** The voters. During a change, the new voters. (Paper 6: `C_new`) */
  readonly voters: readonly NodeId[];
  /** The old voters during a change, when both groups must agree. Otherwise empty. (`C_old`) */
  readonly outgoing: readonly NodeId[];
  /** Nodes that receive the log but have no vote. */
  readonly learners: readonly NodeId[];
}

/** A membership and the index of its log entry. The index is 0 for the bootstrap membership. */
export interface MembershipAt {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/**
 * Describes a snapshot: the last entry that it covers, and the membership in effect there. (Paper
 * 7, Figure 12)
 */
export interface SnapshotMeta {
  /** The index of the last entry that the snapshot covers. (Figure 13: `lastIncludedIndex`) */
  readonly index: LogIndex;
  /** The term of the entry at `index`. (Figure 13: `lastIncludedTerm`) */
  readonly term: Term;
  /** The membership in effect at `index`. (Paper 7: "the latest configuration") */
  readonly membership: MembershipAt;
}

/** A chunk of a snapshot. Its bytes are opaque to the core. */
export interface SnapshotChunk {
  /** Where the snapshot ends. (Figure 13: `lastIncludedIndex`, `lastIncludedTerm`) */
  readonly snapshot: SnapshotMeta;
  /** Where in the snapshot `data` begins, in bytes. */
  readonly offset: number;
  readonly data: Uint8Array;
  /** Whether the snapshot ends with this chunk. (Figure 13: `done`) */
  readonly isLast: boolean;
}

/**
 * The term and vote, which must be durable before the node sends a message that depends on them.
 * (Paper, Figure 2, "persistent state on all servers"; the log is the rest of that state.)
 */
export interface HardState {
  /** The latest term that this node has seen. */
  readonly currentTerm: Term;
  /** The candidate that received this node's vote in `currentTerm`, or null. */
  readonly votedFor: NodeId | null;
}

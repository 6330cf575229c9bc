/**
 * The Raft core's state, as the specification reads it. These types are declared separately, because the specification
 * shares nothing with the code that it checks. A test verifies at compile time that the core's types match. The
 * specification must not modify these values, but the core may modify them after a check returns.
 */

export type RoleName = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** A cluster membership. `outgoing` holds the old voters during joint consensus, and is otherwise empty. */
export interface MembershipView {
  readonly voters: readonly string[];
  readonly outgoing: readonly string[];
  readonly learners: readonly string[];
}

/** A membership and the index of the entry that set it; 0 for the initial membership. */
export interface MembershipAtView {
  readonly index: number;
  readonly membership: MembershipView;
}

export type EntryView =
  | {
      readonly kind: 'command';
      readonly index: number;
      readonly term: number;
      readonly command: unknown;
      readonly bytes: number;
    }
  | { readonly kind: 'noop'; readonly index: number; readonly term: number }
  | {
      readonly kind: 'membership';
      readonly index: number;
      readonly term: number;
      readonly membership: MembershipView;
    };

/** A snapshot's metadata: its last entry's index and term, and the membership as of that entry. (Paper 7, Figure 12) */
export interface SnapshotView {
  readonly index: number;
  readonly term: number;
  readonly membership: MembershipAtView;
}

export interface ChunkView {
  readonly snapshot: SnapshotView;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly isLast: boolean;
}

/** A node's in-memory state: the variables of Figure 2, and its membership. */
export interface NodeView {
  readonly settings?: { readonly preVote?: boolean };
  readonly currentTerm: number;
  readonly votedFor: string | null;
  readonly role:
    | { readonly kind: 'follower' | 'candidate' }
    /**
     * `firstRound` is the first round of the current pre-vote; replies to earlier rounds do not
     * count.
     */
    | { readonly kind: 'preCandidate'; readonly firstRound: number }
    | {
        readonly kind: 'leader';
        readonly progress: readonly { readonly peer: string; readonly matchIndex: number }[];
      };
  /** `entries[i]` has the index `baseIndex + 1 + i`; earlier entries are in a snapshot. */
  readonly log: {
    readonly baseIndex: number;
    readonly baseTerm: number;
    readonly entries: readonly EntryView[];
  };
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The node's memberships, oldest first. The last one is in effect. */
  readonly memberships: readonly MembershipAtView[];
  /** The newest snapshot that is on this node's disk. */
  readonly snapshots: { readonly latest: SnapshotView | null };
}

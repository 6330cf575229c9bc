/** The reason why one transaction must come before another. Real-time edges need none. */

/** A data dependency between two transactions. Versions are written values; null is the initial state. */
export interface Reason {
  readonly kind: 'ww' | 'wr' | 'rw';
  readonly key: string;
  /** The version that the first transaction wrote or read. */
  readonly before: string | null;
  /** The version that the second transaction wrote or read. */
  readonly after: string | null;
  /** The reason for the order of the two versions, if the edge alone does not give it. */
  readonly order?: VersionReason;
}

/** The reason why one version of a register precedes another. Transactions are given by position. */
export type VersionReason =
  /** One transaction read the first version and wrote the second. */
  | { readonly kind: 'written-after-read'; readonly by: number }
  /** The initial state precedes all versions. */
  | { readonly kind: 'initial' }
  /** `by` produced the first version by read-modify-write, so all other successors of the version it read are later. */
  | { readonly kind: 'nothing-between'; readonly by: number }
  /**
   * `earlier` read or wrote the first version and `later` the second; and `later` read what `earlier`
   * wrote to some key, or began after `earlier` had ended.
   */
  | {
      readonly kind: 'read-from' | 'real-time';
      readonly earlier: number;
      readonly later: number;
      readonly hasEarlierWritten: boolean;
      readonly hasLaterRead: boolean;
    };

/** The reason why one transaction must come before another. Real-time edges need none. */

/** A data dependency between two transactions. Versions are written values; null is the initial state. */
export interface Reason {
  readonly kind: 'ww' | 'wr' | 'rw';
  readonly key: string;
  /** The version that the first transaction wrote or read. */
  readonly before: string | null;
  /** The version that the second transaction wrote or read. */
  readonly after: string | null;
  /** Why version `before` precedes version `after`, if that order had to be inferred. */
  readonly order?: VersionReason;
}

/** The reason why one version of a register precedes another. Transactions are given by position. */
export type VersionReason =
  /** One transaction read the first version and wrote the second. */
  | { readonly kind: 'written-after-read'; readonly by: number }
  /** The initial state precedes all versions. */
  | { readonly kind: 'initial' }
  /**
   * Transaction `by` read some version v and wrote the first version. The second version also follows v, and cannot lie
   * between that read and write, so it follows the first version.
   */
  | { readonly kind: 'nothing-between'; readonly by: number }
  /**
   * Transaction `earlier` accessed the first version, and transaction `later` the second. Their order is known because
   * `later` read one of the writes of `earlier` (`read-from`), or began after `earlier` completed (`real-time`).
   */
  | {
      readonly kind: 'read-from' | 'real-time';
      readonly earlier: number;
      readonly later: number;
      readonly hasEarlierWritten: boolean;
      readonly hasLaterRead: boolean;
    };

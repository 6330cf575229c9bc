/** The interface through which an engine reserves disk space. */

/** Disk space that is reserved for one task. */
export interface SpaceClaim {
  /** Records that the task has written `bytes` more. */
  use(bytes: number): void;
  /** Releases the unused rest of the claim. */
  end(): void;
}

/** Manages an engine's disk space. Flushes reserve none, so the caller must keep `Engine.unwrittenBytes` free. */
export interface EngineSpace {
  /** New memtables and tables have at most about this size, so that each step needs little space. */
  readonly fileBytes: number;
  /** Reserves space for a merge. Null if there is too little. */
  claim(bytes: number): SpaceClaim | null;
  /** Like `claim`, for a small step that frees space or keeps reads fast. It may use up all remaining space. */
  claimUrgently(bytes: number): SpaceClaim | null;
}

const freeClaim: SpaceClaim = { use() {}, end() {} };

export const unlimitedSpace: EngineSpace = {
  fileBytes: Number.POSITIVE_INFINITY,
  claim: () => freeClaim,
  claimUrgently: () => freeClaim,
};

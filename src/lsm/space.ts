/** How an engine asks for space on its disk. */

/** Disk space that is reserved for one task. */
export interface SpaceClaim {
  /** Records that the task has written `bytes` more. */
  use(bytes: number): void;
  /** Releases the unused rest of the claim. */
  end(): void;
}

/** The space on an engine's disk. Flushes do not ask, so the caller must keep room for `Engine.unwrittenBytes`. */
export interface EngineSpace {
  /** New memtables and tables have at most about this size, so that each step needs little space. */
  readonly fileBytes: number;
  /** Reserves space for a merge. Null if there is too little. */
  claim(bytes: number): SpaceClaim | null;
  /** Like `claim`, for a small step that frees space or keeps reads fast. The step may take the last space. */
  claimUrgently(bytes: number): SpaceClaim | null;
}

const freeClaim: SpaceClaim = { use() {}, end() {} };

export const endlessSpace: EngineSpace = {
  fileBytes: Number.POSITIVE_INFINITY,
  claim: () => freeClaim,
  claimUrgently: () => freeClaim,
};

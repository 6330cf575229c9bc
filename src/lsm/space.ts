/** How an engine asks for space on its disk. */

/** Space that is promised to one piece of work. */
export interface SpaceClaim {
  /** The work has written this many more bytes. */
  use(bytes: number): void;
  /** The work has ended. */
  end(): void;
}

/** The space on an engine's disk. Flushes do not ask, so the caller must keep room for `Engine.unwrittenBytes`. */
export interface EngineSpace {
  /** New memtables and tables have at most about this size, so that each step needs little space. */
  readonly fileBytes: number;
  /** Promises space to a merge. Null if there is too little. */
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

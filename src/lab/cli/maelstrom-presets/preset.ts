/** A run of Maelstrom that has a name. */

export interface Preset {
  readonly name: string;
  /** The preset's purpose, in one line. */
  readonly about: string;
  readonly workload: string;
  /** Flags of `maelstrom test` but for the workload and the node program; words without spaces. */
  readonly flags: readonly string[];
  /** The node program in `bin`, if it is not the one for the workload. */
  readonly program?: string;
  readonly goals?: Goals;
  /** The preset demands total availability during partitions. */
  readonly isBeyondRaft?: boolean;
}

/** Figures that a run should stay below. Maelstrom does not judge them. */
export interface Goals {
  readonly messagesPerOperation: number;
  /** Of stable latencies: see `Results.stableLatencyMs`. */
  readonly medianMs: number;
  readonly maxMs: number;
}

export const whyBeyondRaft =
  'it demands an answer to every request, but a Raft node that is cut off from the majority must refuse';

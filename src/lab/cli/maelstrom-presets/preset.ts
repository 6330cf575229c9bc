/** A named configuration for a Maelstrom run. */

export interface Preset {
  readonly name: string;
  /** The preset's purpose, in one line. */
  readonly description: string;
  readonly workload: string;
  /** Flags for `maelstrom test`, except the workload and the node program. Elements contain no spaces. */
  readonly flags: readonly string[];
  /** The name of a node program in `bin/` to run instead of the workload's default program. */
  readonly program?: string;
  readonly goals?: Goals;
  /** The preset requires total availability during partitions. */
  readonly needsTotalAvailability?: boolean;
}

/** Performance targets that a run should stay below. Maelstrom does not check them. */
export interface Goals {
  readonly messagesPerOperation: number;
  /** Targets for the median and maximum stable latency: see `Results.stableLatencyMs`. */
  readonly medianMs: number;
  readonly maxMs: number;
}

export const totalAvailabilityNote =
  'it requires every request to succeed, but a Raft node that is cut off from the majority must reject requests';

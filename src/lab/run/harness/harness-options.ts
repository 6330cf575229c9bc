/** The options and the result of a harness run. */

import type { Json } from '../../../machine/json.ts';
import { clientTimeoutMs } from '../../../maelstrom/quirks/client-timeout.ts';
import type {
  WorkloadDefinition,
  WorkloadOptions,
} from '../../check/workloads/workload-definition.ts';
import type { FaultKind } from '../../model/faults/nemesis.ts';
import type { AvailabilityBound } from '../../model/history/availability-bound.ts';
import type { Statistics } from '../../model/history/statistics.ts';
import type { Latency } from '../../model/network/latency.ts';
import { maxLatencyMs } from '../../show/pages/play/protocol.ts';
import type { InvariantResult } from '../../show/runs/traced-cluster.ts';

export interface HarnessOptions {
  readonly workload: WorkloadDefinition;
  readonly workloadOptions: WorkloadOptions;
  /** The path of the node program. It is not looked up in PATH. */
  readonly bin: string;
  readonly args: readonly string[];
  readonly nodes: readonly string[];
  readonly timeLimitSeconds: number;
  /** Operations per second, summed over all clients. */
  readonly rate: number;
  /** The number of clients. Must be a multiple of the workload's `concurrencyUnit`. */
  readonly concurrency: number;
  readonly latency: Latency;
  /** Extra CPU time for each message, in milliseconds; see message-cost.ts. */
  readonly messageCostMs: number;
  readonly faults: readonly FaultKind[];
  readonly nemesisIntervalSeconds: number;
  /** Whether to force one failover before `faults` begin. */
  readonly isolateLeader?: boolean;
  /** Whether the user injects faults interactively from a web page (`--play`). */
  readonly play?: boolean;
  /** Time from the end of all faults to the final phase, for workloads that have one. */
  readonly quietSeconds: number;
  /** The fraction of operations that must succeed, or null to skip this check. */
  readonly availability: Availability | null;
  /** Additional consistency models to check, from those that the workload supports. */
  readonly consistencyModels: readonly string[];
  readonly seed: number;
  /** The parent directory for results, like Maelstrom's `store/`. */
  readonly store: string;
  readonly logStderr: boolean;
  readonly logNetSend: boolean;
  readonly logNetRecv: boolean;
  /** The file to write the merged trace of the harness and all nodes to, or null for none. */
  readonly trace: string | null;
  /** Prints a line of human-readable output. */
  readonly print: (line: string) => void;
  /** Ends the run early; the history so far is checked. */
  readonly interrupt?: AbortSignal;
}

/** The required availability: `total` if every operation must succeed, or else the minimum fraction, from 0 to 1. */
export type Availability = 'total' | number;

export type Verdict = 'valid' | 'invalid' | 'unknown';

export interface HarnessResult {
  readonly verdict: Verdict;
  /** Why the run is not valid; empty when it is. */
  readonly reasons: readonly string[];
  /** Warnings to show whatever the verdict is. */
  readonly warnings: readonly string[];
  /** The sentence printed after "VALID:", such as "the history is linearizable". */
  readonly claim: string;
  /** Statistics reported by the workload's checker. */
  readonly figures: { readonly [name: string]: Json };
  readonly statistics: Statistics;
  readonly bound: AvailabilityBound;
  /** A summary line that describes the failover forced by `isolateLeader`, or null without that option. */
  readonly failover: string | null;
  /**
   * The result of checking Raft's invariants on the nodes' messages, or null unless they use a known wire format.
   * It does not affect the verdict.
   */
  readonly invariants: InvariantResult | null;
  /** A line that lists the nodes' message types, if their format is unknown and they report their state in no other way. */
  readonly unknownFormat: string | null;
  /** A sentence on the nodes' elections, or null if their messages do not show them. */
  readonly elections: string | null;
  /** Whether the nodes forward requests with the client as the sender, which bypasses partitions. */
  readonly forwardsAsClient: boolean;
  readonly directory: string;
}

/**
 * The client timeout in interactive mode. A forwarded write takes four network hops, and the user can raise each hop's
 * latency to `maxLatencyMs`.
 */
const playTimeoutMs = 6 * maxLatencyMs;

/** Returns the client request timeout in milliseconds. It matches Maelstrom's, except in interactive (`play`) mode. */
export function timeoutOf({
  workload,
  latency,
  play,
}: Pick<HarnessOptions, 'workload' | 'latency' | 'play'>): number {
  return Math.max(
    clientTimeoutMs(workload.name, latency.meanMs),
    play === true ? playTimeoutMs : 0,
  );
}

/**
 * Whether a client is replaced after an operation with an unknown outcome. If a node later replies to the old client,
 * the harness ignores all further output of that node. Clients are not replaced in runs with kill or pause faults,
 * because those faults make even a correct node reply late.
 */
export function replacesClients({
  workload,
  faults,
}: Pick<HarnessOptions, 'workload' | 'faults'>): boolean {
  return workload.reusesClients !== true && !faults.some((kind) => kind !== 'partition');
}

export function verdictLine({ verdict, claim }: HarnessResult, whereReasons: string): string {
  return verdict === 'valid'
    ? `VALID: ${claim}.`
    : `${verdict.toUpperCase()}: see ${whereReasons}.`;
}

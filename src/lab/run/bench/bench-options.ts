/** The options of a run of the harness, and its result. */

import type { Json } from '../../../machine/json.ts';
import { clientTimeoutMs } from '../../../maelstrom/quirks/client-timeout.ts';
import type {
  WorkloadDefinition,
  WorkloadOptions,
} from '../../check/workloads/workload-definition.ts';
import type { FaultKind } from '../../ground/faults/nemesis.ts';
import type { AvailabilityBound } from '../../ground/history/availability-bound.ts';
import type { Statistics } from '../../ground/history/statistics.ts';
import type { Latency } from '../../ground/network/latency.ts';
import { maxLatencyMs } from '../../show/pages/play/protocol.ts';
import type { InvariantResult } from '../../show/runs/traced-cluster.ts';

export interface BenchOptions {
  readonly workload: WorkloadDefinition;
  readonly workloadOptions: WorkloadOptions;
  /** A path, not looked up in PATH. */
  readonly bin: string;
  readonly args: readonly string[];
  readonly nodes: readonly string[];
  readonly timeLimitSeconds: number;
  /** Operations a second, over all clients. */
  readonly rate: number;
  /** The number of clients: a multiple of the workload's unit. */
  readonly concurrency: number;
  readonly latency: Latency;
  /** Extra CPU time for each message, in milliseconds; see message-cost.ts. */
  readonly messageCostMs: number;
  readonly faults: readonly FaultKind[];
  readonly nemesisIntervalSeconds: number;
  /** Whether to force one failover before `faults` begin. */
  readonly isolateLeader?: boolean;
  /** Whether the user injects the faults, from a page. */
  readonly play?: boolean;
  /** Time from the end of all faults to the final phase, for workloads that have one. */
  readonly quietSeconds: number;
  /** The share of operations that must succeed, or null to skip this check. */
  readonly availability: Availability | null;
  /** Additional consistency models to check, from those that the workload supports. */
  readonly consistencyModels: readonly string[];
  readonly seed: number;
  readonly store: string;
  readonly logStderr: boolean;
  readonly logNetSend: boolean;
  readonly logNetRecv: boolean;
  /** The trace file, for events of the run and inside the nodes; null for none. */
  readonly trace: string | null;
  /** Prints a line of human-readable output. */
  readonly print: (line: string) => void;
  /** Ends the run early; the history so far is checked. */
  readonly interrupt?: AbortSignal;
}

/** Every operation, or at least this share, from 0 to 1. */
export type Availability = 'total' | number;

export type Verdict = 'valid' | 'invalid' | 'unknown';

export interface BenchResult {
  readonly verdict: Verdict;
  /** Why the run is not valid; empty when it is. */
  readonly reasons: readonly string[];
  /** Warnings to show whatever the verdict is. */
  readonly warnings: readonly string[];
  /** The meaning of a valid verdict: "the history is linearizable". */
  readonly claim: string;
  /** Statistics reported by the workload's checker. */
  readonly figures: { readonly [name: string]: Json };
  readonly statistics: Statistics;
  readonly bound: AvailabilityBound;
  /** The observed result of `isolateLeader`, as a line of the summary; null without that option. */
  readonly failover: string | null;
  /** Null unless the nodes use the course's wire format. It does not affect the verdict. */
  readonly invariants: InvariantResult | null;
  /** Whether the nodes forward requests with the client as the sender, which bypasses partitions. */
  readonly forwardsAsClient: boolean;
  readonly directory: string;
}

/** A forwarded write takes four latencies, and the play page can raise the latency to `maxLatencyMs`. */
const playTimeoutMs = 6 * maxLatencyMs;

/** How long clients wait. Without `play`, it is the same as in Maelstrom. */
export function timeoutOf({
  workload,
  latency,
  play,
}: Pick<BenchOptions, 'workload' | 'latency' | 'play'>): number {
  return Math.max(
    clientTimeoutMs(workload.name, latency.meanMs),
    play === true ? playTimeoutMs : 0,
  );
}

/**
 * Whether a client leaves the network after an operation with an unknown outcome. If a node then replies to it, the
 * node's further output is ignored. False when nodes are killed or paused, because that alone makes replies late.
 */
export function replacesClients({
  workload,
  faults,
}: Pick<BenchOptions, 'workload' | 'faults'>): boolean {
  return workload.reusesClients !== true && !faults.some((kind) => kind !== 'partition');
}

/**
 * Whether the observations of failed operations are checked, too: that a key did not exist, or
 * had another value. Only this catches a node that loses all its data when it is killed, because
 * no read then returns an old value.
 */
export function isStrict({ faults, play }: Pick<BenchOptions, 'faults' | 'play'>): boolean {
  return play === true || faults.includes('kill');
}

export function verdictLine({ verdict, claim }: BenchResult, whereReasons: string): string {
  return verdict === 'valid'
    ? `VALID: ${claim}.`
    : `${verdict.toUpperCase()}: see ${whereReasons}.`;
}

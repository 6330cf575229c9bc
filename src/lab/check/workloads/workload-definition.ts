/**
 * The interface of a workload for the test harness: how to generate operations, how to convert them to
 * requests and replies, and how to check the results. Each workload is one file in this
 * directory; `index.ts` lists them.
 */

import type { Json } from '../../../machine/json.ts';
import type { Body } from '../../../maelstrom/message.ts';
import type { AnswersAlone } from '../../model/history/availability-bound.ts';
import type { ClientEvent } from '../../model/history/history.ts';
import type { Rng } from '../../model/rng.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import type { Protocol, Workload } from '../../model/workload/workload.ts';
import type { CheckResult } from '../checker/index.ts';
import type { TopologyName } from './topology.ts';

export type { ClientEvent } from '../../model/history/history.ts';
export type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';

/** Flags of Maelstrom that only some workloads use. */
export interface WorkloadOptions {
  /** `--key-count`: the number of keys that transactions use at a time. */
  readonly keyCount: number;
  /** `--max-txn-length`: the maximum number of micro-operations in a transaction. */
  readonly maxTxnLength: number;
  /** `--max-writes-per-key`: after this many writes, a new key replaces the key. */
  readonly maxWritesPerKey: number;
  /** `--topology`: the neighbours that broadcast assigns to nodes. */
  readonly topology: TopologyName;
}

/** The defaults of Maelstrom. */
export const defaultWorkloadOptions: WorkloadOptions = {
  keyCount: 10,
  maxTxnLength: 4,
  maxWritesPerKey: 16,
  topology: 'grid',
};

export interface WorkloadSetup {
  readonly nodes: readonly string[];
  /** The number of clients; client k is bound to node k mod n. */
  readonly concurrency: number;
  readonly rng: Rng;
  readonly options: WorkloadOptions;
}

/** A setup request, such as `topology`, that is sent to a node before the clients start. */
export interface SetUpRequest {
  readonly request: Body;
  /**
   * Validates a node's reply to the setup request.
   *
   * @throws MalformedReply when the reply is not valid for this request
   */
  readonly accept: (reply: Body) => void;
}

/** Facts about a run that are not in its history. */
export interface CheckContext {
  readonly nodes: readonly string[];
  readonly concurrency: number;
  /** The models chosen by `--consistency-models`; empty without the flag. */
  readonly consistencyModels: readonly string[];
  /** The line of an event in history.jsonl, from 1. */
  readonly lineOf: (event: ClientEvent) => number;
  /** Nodes whose output the harness has stopped reading. They are not required to answer the final reads. */
  readonly silenced?: ReadonlySet<string>;
  /** The directory of the history, if it is known. */
  readonly directory?: string | undefined;
}

export interface WorkloadResult {
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  /** Human-readable reasons, most severe first; empty when valid. Each names the anomaly and its operations. */
  readonly reasons: readonly string[];
  /** Statistics to print and to store in results.json. The names are its JSON keys. */
  readonly figures: { readonly [name: string]: Json };
  /** The full linearizability result, used to render the counterexample page. Set only by register workloads. */
  readonly linearizability?: CheckResult;
}

export interface WorkloadDefinition {
  readonly name: string;
  /** Whether the workload comes from a user's module. */
  readonly isCustom?: true;
  /** Prepares a run's directory, and returns further environment variables for the nodes. */
  readonly nodeEnv?: (directory: string) => { readonly [name: string]: string };
  /** All values of `f` in operations, in display order. */
  readonly functions: readonly string[];
  /** `--concurrency` must be a multiple of this. */
  readonly concurrencyUnit: (nodeCount: number) => number;
  /** The `--consistency-models` values that this workload supports. Without the flag, its default checks apply. */
  readonly consistencyModels: readonly string[];
  /**
   * Stricter models that a good system often satisfies, too. A valid history is also checked
   * against them, and the result is reported, but it does not change the verdict.
   */
  readonly advisoryModels?: readonly string[];
  /** Returns the sentence printed after "VALID:", such as "the history is linearizable". */
  readonly claim: (context: Pick<CheckContext, 'consistencyModels'>) => string;
  /** The word for a valid run in the report; default: "valid". */
  readonly validWord?: string;
  /** Whether these consistency models let a node respond without a quorum. Omitted if a quorum is always required. */
  readonly answersAlone?: (consistencyModels: readonly string[]) => AnswersAlone;
  /**
   * Whether Maelstrom's clients stay in the network after an operation with an unknown outcome, and
   * ignore late replies. Omitted when a new client replaces such a client.
   */
  readonly reusesClients?: true;
  readonly create: (setup: WorkloadSetup) => Workload<ClientOperation, Completion>;
  readonly protocol: Protocol<ClientOperation, Completion, Body>;
  /** Creates the setup request that each node receives before the clients start. */
  readonly setUp?: (setup: WorkloadSetup) => (node: string) => SetUpRequest;
  /**
   * The final operations of each client, in order, run after the faults and a recovery period. Omitted if the workload
   * has none. The harness marks them as final. Each is generated after the previous one has completed and `workload`
   * has received its result.
   */
  readonly final?: (
    setup: WorkloadSetup,
    workload: Workload<ClientOperation, Completion>,
  ) => (client: number) => Iterable<ClientOperation>;
  /** Checks a history. The events are in chronological order. */
  readonly check: (events: readonly ClientEvent[], context: CheckContext) => WorkloadResult;
}

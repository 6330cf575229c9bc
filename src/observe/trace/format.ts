/**
 * The format of traces, which record what happened in a run, as newline-delimited JSON. The first
 * line is a `TraceHeader`. Each other line is one `TraceEvent`, in order of time. docs/testing/reports.md
 * specifies the format for tools in other languages. It is the input of every command that draws, replays or explains
 * a run.
 */

import type { Effect, HardState, Input, Membership, SnapshotMeta } from '../../raft/index.ts';

/** The trace format version. It changes only for incompatible changes, not when event kinds or fields are added. */
export const traceVersion = 1;

export const traceFormat = 'raftwright-trace';

export type TraceLevel = 'full' | 'roles';

export interface TraceHeader {
  readonly format: typeof traceFormat;
  readonly version: number;
  readonly source: 'node' | 'bench' | 'simulation' | 'scenario';
  /** How much the nodes record: every input and effect of the Raft core (`full`), or only role changes (`roles`). */
  readonly level: TraceLevel;
  /** The node IDs, in display order. */
  readonly nodes: readonly string[];
  /** The Unix time in milliseconds that event times are relative to. Null if the run used virtual time. */
  readonly startedAtMs: number | null;
  /** Other information about the run: flags, seed, verdict. */
  readonly about: { readonly [name: string]: string };
}

/** A summary of a node's state. */
export interface StateSummary {
  readonly role: string;
  readonly term: number;
  readonly votedFor: string | null;
  readonly leader: string | null;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** A Raft core's initial state, with everything needed to recreate the core for a replay. */
export interface CoreStart {
  readonly seed: number;
  /** Absent if the core derived it from the seed. */
  readonly incarnation?: number;
  readonly membership: Membership;
  readonly settings: unknown;
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  /**
   * The log entries. If the snapshot covers some of them, the first entry is treated as compacted: the core uses only
   * its index and term.
   */
  readonly entries: readonly unknown[];
  /** The number of ticks applied at startup, because a new cluster may skip part of its first election timeout. */
  readonly headStartTicks: number;
}

/** An event inside a node. */
export type NodeEvent =
  /** The node has started from its persisted state. `core` is null if the trace does not record that state. */
  | {
      readonly kind: 'start';
      readonly node: string;
      readonly state: StateSummary;
      readonly core: CoreStart | null;
    }
  /** The node's core has processed an input. `state` is its state afterwards. */
  | {
      readonly kind: 'step';
      readonly node: string;
      readonly input: Input<unknown>;
      readonly state: StateSummary;
      /**
       * Set if `drain()` was called before this input and returned no effects. Such a call can still change the Raft
       * core's state, so a replay must repeat it.
       */
      readonly afterIdle?: true;
    }
  /** The node's core has returned effects. */
  | { readonly kind: 'drain'; readonly node: string; readonly effects: readonly Effect<unknown>[] }
  /** The node's role, term or leader has changed. At trace level `roles`, this event replaces `step` and `drain`. */
  | {
      readonly kind: 'role';
      readonly node: string;
      readonly role: string;
      readonly term: number;
      readonly leader: string | null;
      readonly reason: string;
    }
  /** A log store write, or part of one, has become durable on the node's disk. */
  | { readonly kind: 'durable'; readonly node: string; readonly write: unknown }
  /** The node's state machine has created a snapshot of this size. */
  | {
      readonly kind: 'snapshot';
      readonly node: string;
      readonly index: number;
      readonly bytes: number;
    }
  /** The node has halted because of a failure. `input` is the input that it was processing, if any. */
  | {
      readonly kind: 'halt';
      readonly node: string;
      readonly reason: string;
      readonly input: Input<unknown> | null;
    }
  | { readonly kind: 'crash'; readonly node: string };

/** A network event. Each `send` is followed by a `receive` or `lose` event, or two if the message is duplicated. */
export type NetworkEvent =
  | {
      readonly kind: 'send';
      /** The message's ID, which its `receive` or `lose` event refers to. */
      readonly id: number;
      readonly from: string;
      readonly to: string;
      /** The message in wire format. Several messages sent together have the type `bundle`. */
      readonly body: { readonly type: string; readonly [field: string]: unknown };
    }
  | { readonly kind: 'receive'; readonly id: number }
  | { readonly kind: 'lose'; readonly id: number };

/** The invocation or completion of a client operation. */
export type ClientEvent =
  | {
      readonly kind: 'invoke';
      /** The operation's ID, which its `complete` event refers to. */
      readonly operation: number;
      readonly client: string;
      /** The node that receives the request. */
      readonly node: string;
      readonly f: string;
      readonly key: unknown;
      readonly value: unknown;
      /** Set for a request in the final phase of a test, after the cluster has had time to recover from faults. */
      readonly final?: true;
    }
  | {
      readonly kind: 'complete';
      readonly operation: number;
      readonly type: 'ok' | 'fail' | 'info';
      readonly value: unknown;
      readonly error: unknown;
    };

/** A fault that was injected into the cluster. */
export interface FaultTraceEvent {
  readonly kind: 'fault';
  /** The kind: `partition`, `kill`, `pause`, … */
  readonly fault: string;
  /** Whether the fault begins, ends, or is instantaneous. */
  readonly phase: 'begin' | 'end' | 'moment';
  /** The affected nodes. For a partition, these are the nodes that cannot receive from at least one peer. */
  readonly nodes: readonly string[];
  /** For a partition, the nodes that cannot reach a majority. Older traces lack this field. */
  readonly isolated?: readonly string[];
  /** A short human-readable description, such as `n0 n3 | n1 n2 n4`. */
  readonly text: string;
}

/** A checker has found an invariant violation. A simulation ends with this event. */
export interface BrokenEvent {
  readonly kind: 'broken';
  readonly rule: string;
  /** The node that violated the invariant, or null if unknown. */
  readonly node: string | null;
  readonly detail: string;
}

/** A trace event without its timestamp. */
export type Happening = NodeEvent | NetworkEvent | ClientEvent | FaultTraceEvent | BrokenEvent;

/**
 * A trace event with its timestamp, relative to the header's `startedAtMs`. In a test harness trace, time 0 is when the
 * clients start, so node startup events have negative times.
 */
export type TraceEvent = { readonly timeMs: number } & Happening;

/**
 * The format of traces, which record what happened in a run, as newline-delimited JSON. The first
 * line is a `TraceHeader`. Each other line is one `TraceEvent`, in order of time. docs/testing/reports.md
 * describes the format for readers in other languages. All tools here that draw, replay or explain
 * a run read it.
 */

import type { Effect, HardState, Input, Membership, SnapshotMeta } from '../../raft/index.ts';

/** Increased when older readers would misunderstand a trace. New kinds and fields do not count. */
export const traceVersion = 1;

export const traceFormat = 'raftwright-trace';

export type TraceLevel = 'full' | 'roles';

export interface TraceHeader {
  readonly format: typeof traceFormat;
  readonly version: number;
  readonly source: 'node' | 'bench' | 'simulation' | 'scenario';
  /** The detail of the nodes' records: all inputs and effects of their cores, or only role changes. */
  readonly level: TraceLevel;
  /** The node IDs, in display order. */
  readonly nodes: readonly string[];
  /** When `timeMs` was 0, in milliseconds since 1970; null on virtual time. */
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

/** The initial data of a core, which is enough to start an identical one. */
export interface CoreStart {
  readonly seed: number;
  readonly membership: Membership;
  readonly settings: unknown;
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  /** The log. If it begins before the snapshot's end, its first entry stands for earlier ones. */
  readonly entries: readonly unknown[];
  /** The number of ticks applied at startup, because a new cluster may skip part of its first election timeout. */
  readonly headStartTicks: number;
}

/** An event inside a node. */
export type NodeEvent =
  /** The node has started with the contents of its store. `core` is null if it is not recorded. */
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
       * The core was drained before this input and returned no effects. That may change its state
       * too, so a replay must do the same.
       */
      readonly afterIdle?: true;
    }
  /** The node's core has returned effects. */
  | { readonly kind: 'drain'; readonly node: string; readonly effects: readonly Effect<unknown>[] }
  /** The node's role, term or leader has changed. Level `roles` has this instead of steps. */
  | {
      readonly kind: 'role';
      readonly node: string;
      readonly role: string;
      readonly term: number;
      readonly leader: string | null;
      readonly reason: string;
    }
  /** A write, or a part of one, is on its disk. */
  | { readonly kind: 'durable'; readonly node: string; readonly write: unknown }
  /** The node's machine has created a snapshot of this size. */
  | {
      readonly kind: 'snapshot';
      readonly node: string;
      readonly index: number;
      readonly bytes: number;
    }
  /** The node has stopped because of a failure, while it processed `input` if that is not null. */
  | {
      readonly kind: 'halt';
      readonly node: string;
      readonly reason: string;
      readonly input: Input<unknown> | null;
    }
  | { readonly kind: 'crash'; readonly node: string };

/** An event between nodes. A message is sent once, and then received or lost, once or twice. */
export type NetworkEvent =
  | {
      readonly kind: 'send';
      /** Names the message in this trace. */
      readonly id: number;
      readonly from: string;
      readonly to: string;
      /** The message in wire format. Several messages sent together have the type `bundle`. */
      readonly body: { readonly type: string; readonly [field: string]: unknown };
    }
  | { readonly kind: 'receive'; readonly id: number }
  | { readonly kind: 'lose'; readonly id: number };

/** A client's request, or how it ended. */
export type ClientEvent =
  | {
      readonly kind: 'invoke';
      /** Names the operation in this trace. */
      readonly operation: number;
      readonly client: string;
      /** The node that receives the request. */
      readonly node: string;
      readonly f: string;
      readonly key: unknown;
      readonly value: unknown;
      /** Set for a request made after the recovery period at the end of a run. */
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
  /** The affected nodes. For a partition, those that cannot hear some other node. */
  readonly nodes: readonly string[];
  /** For a partition, the nodes without contact to any majority. Older traces lack this. */
  readonly isolated?: readonly string[];
  /** A short human-readable description, such as `n0 n3 | n1 n2 n4`. */
  readonly text: string;
}

/** A checker has found an invariant violation. A simulation ends with this event. */
export interface BrokenEvent {
  readonly kind: 'broken';
  readonly rule: string;
  /** The node that has broken the rule, if it is known. */
  readonly node: string | null;
  readonly detail: string;
}

/** An event without its time. */
export type Happening = NodeEvent | NetworkEvent | ClientEvent | FaultTraceEvent | BrokenEvent;

/**
 * An event. `timeMs` counts from the time in the header. In a trace of the test harness, that is when
 * clients start. The nodes start earlier, at negative times.
 */
export type TraceEvent = { readonly timeMs: number } & Happening;

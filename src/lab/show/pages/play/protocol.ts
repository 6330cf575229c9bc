/** The JSON that the play page and the test harness exchange. */

import type { ClusterEvent } from '../../../../observe/pages/cluster/events.ts';
import type { EntryId, NodeAtMoment } from '../../../../observe/pages/cluster/moment.ts';
import type { Fault, NodeLane, Span } from '../../../../observe/pages/timeline.ts';

export const nodeActions = ['isolate', 'reconnect', 'pause', 'resume', 'kill', 'restart'] as const;
export type NodeAction = (typeof nodeActions)[number];

export const pollIntervalMs = 200;
export const maxLatencyMs = 500;
export const maxValueLength = 64;

/** The key that the suggested experiments use. The background workload uses only lower keys, starting at 0. */
export const defaultKey = 1000;

/** A key or a value. */
export type Scalar = number | string;

/** A user action on the play page. `POST /actions` takes an array of actions, and performs them back to back. */
export type Action =
  | { readonly kind: NodeAction; readonly node: string }
  | { readonly kind: 'cut' | 'restore'; readonly node: string; readonly peer: string }
  | { readonly kind: 'heal' | 'stop' }
  | { readonly kind: 'latency'; readonly ms: number }
  | RequestAction;

export type RequestAction = { readonly node: string; readonly key: Scalar } & (
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: Scalar }
  | { readonly kind: 'cas'; readonly from: Scalar; readonly value: Scalar }
);

/** The data that is embedded in the page. */
export interface PlayData {
  /** The HTML of the guide. */
  readonly guide: string;
}

/** The response to `GET /state`. With `?at=MS`, `shown` describes an earlier moment. */
export interface PlayState {
  /** The time range that the user can select from. It ends at the current time. */
  readonly range: Span;
  readonly current: readonly NodeAtMoment[];
  readonly shown: { readonly atMs: number; readonly nodes: readonly NodeAtMoment[] };
  readonly story: readonly ClusterEvent[];
  readonly note: string | undefined;
  readonly warnings: readonly string[];
  readonly lanes: readonly NodeLane[];
  readonly faults: readonly Fault[];
  /** The requests that the user sent from the page, newest first. */
  readonly requests: readonly RequestRow[];
  readonly latencyMs: number;
  /** The latest messages between nodes, if the latency is high enough to see them. */
  readonly messages: readonly InFlightMessage[];
  /** Whether a node's state survives a kill. This is `unknown` for node programs other than raftwright's own. */
  readonly persistence: 'kept' | 'lost' | 'unknown';
  /** Null until the run has ended. */
  readonly result: PlayResult | null;
}

export interface PlayResult {
  /** `unknown` also stands for a run that was aborted. */
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  readonly text: string;
  /** The report's `file:` URL, or null if there is none. */
  readonly reportUrl: string | null;
}

export interface RequestRow {
  readonly request: string;
  readonly outcome: string;
  readonly isComplete: boolean;
  /** Why the reply is not linearizable; null if the check has found nothing wrong with it. */
  readonly violation: string | null;
  readonly entry: EntryId | null;
  /** Null for a read without a log entry, which needs none. */
  readonly entryStatus: string | null;
  /** The circumstances that may explain a surprising outcome, as sentences. */
  readonly notes: readonly string[];
}

/** A message in flight. `sender` and `receiver` are node indexes; the span runs from sending to expected delivery. */
export interface InFlightMessage extends Span {
  readonly sender: number;
  readonly receiver: number;
  readonly kind: 'vote' | 'entries' | 'other';
}

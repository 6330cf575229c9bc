/** The JSON that the play page and the test harness exchange. */

import type { EntryId, NodeAtMoment } from '../../../../observe/pages/cluster/moment.ts';
import type { Sentence } from '../../../../observe/pages/cluster/story.ts';
import type { Fault, NodeLane, Span } from '../../../../observe/pages/timeline.ts';

export const nodeActions = ['isolate', 'reconnect', 'pause', 'resume', 'kill', 'restart'] as const;
export type NodeAction = (typeof nodeActions)[number];

export const pollIntervalMs = 200;
export const maxLatencyMs = 500;
export const maxValueLength = 64;

/** The key of the experiments. The background load counts its keys from 0, and does not get this far. */
export const defaultKey = 1000;

/** A key or a value. */
export type Scalar = number | string;

/** `POST /actions` takes an array of these, and performs them without a gap. */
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
  /** The moments to choose from. It ends now. */
  readonly range: Span;
  readonly current: readonly NodeAtMoment[];
  readonly shown: { readonly atMs: number; readonly nodes: readonly NodeAtMoment[] };
  readonly story: readonly Sentence[];
  readonly note: string | undefined;
  readonly warnings: readonly string[];
  readonly lanes: readonly NodeLane[];
  readonly faults: readonly Fault[];
  /** Newest first. */
  readonly requests: readonly RequestRow[];
  readonly latencyMs: number;
  /** The latest messages between nodes, if the latency is high enough to see them. */
  readonly messages: readonly Flight[];
  /** Whether a node's state survives a kill. Only raftwright's own nodes reveal that beforehand. */
  readonly persistence: 'kept' | 'lost' | 'unknown';
  /** The verdict and the path of the report, once the run has ended. */
  readonly result: string | null;
}

export interface RequestRow {
  readonly request: string;
  readonly outcome: string;
  readonly isComplete: boolean;
  readonly entry: EntryId | null;
  readonly entryStatus: string;
}

/** A message between two nodes, which are given by their positions. The span is its expected time in the network. */
export interface Flight extends Span {
  readonly sender: number;
  readonly receiver: number;
  readonly kind: 'vote' | 'entries' | 'other';
}

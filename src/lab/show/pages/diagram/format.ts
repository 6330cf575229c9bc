/**
 * The data format of the space-time diagram in its page: columns of numbers, encoded as text by
 * columns.ts, because a run may have hundreds of thousands of messages. Times are integers, in
 * microseconds since the start of the run.
 */

/** A sequence of integers, delta-encoded as text: see columns.ts. */
export type Column = string;

export interface DiagramData {
  readonly source: string;
  readonly about: readonly (readonly [name: string, value: string])[];
  /** The node names, in lane order from top to bottom. Encoded columns refer to a node by its index in this list. */
  readonly nodes: readonly string[];
  /** The time range of the events. It may start before time 0. */
  readonly startUs: number;
  readonly endUs: number;
  /** The deduplicated JSON values that columns refer to by index. */
  readonly values: readonly unknown[];
  readonly messages: MessageColumns;
  readonly shapes: readonly Shape[];
  readonly spans: SpanColumns;
  /** Each node's log indexes over time, in the order of `nodes`. */
  readonly progress: readonly ProgressColumns[];
  readonly marks: MarkColumns;
  readonly operations: OperationColumns;
  readonly faults: readonly FaultBand[];
  readonly leftOut: Omissions;
  /**
   * The real time of each step of a *stepwise* diagram, which shows a short trace with a label on every arrow. Its other
   * times are not real, but give each step one millisecond.
   */
  readonly stepTimesMs?: readonly number[];
}

/** One row for each message that one node sent another, in the order in which they were sent. */
export interface MessageColumns {
  readonly count: number;
  readonly sentUs: Column;
  /** The time in flight until the message was received or lost; 0 if unknown. */
  readonly durationUs: Column;
  readonly fate: Column;
  readonly from: Column;
  readonly to: Column;
  /** Each message's packet number. Messages with the same number were sent in one packet. */
  readonly packet: Column;
  /** Each message's index into `shapes`. The nth message of a shape has its body in row n of that shape's columns. */
  readonly shape: Column;
  /** For a relayed message, the node index of its original sender plus 1; 0 for a direct message. */
  readonly origin: Column;
}

/**
 * The delivery outcomes of a message; a column stores the index. `inFlight`: neither received nor lost before the
 * trace ended. `sentUnseen`: received, but the trace lacks its sending.
 */
export const fates = ['received', 'receivedAgain', 'lost', 'inFlight', 'sentUnseen'] as const;
export type Fate = (typeof fates)[number];

/** A table of the message bodies that have the same type and the same fields, with one column per field. */
export interface Shape {
  readonly type: string;
  /** The path of each field, such as `["result","kind"]`. */
  readonly fields: readonly (readonly string[])[];
  /** For each field: true if its column holds the numbers themselves, false if it holds indexes into `values`. */
  readonly areNumbers: readonly boolean[];
  readonly columns: readonly Column[];
}

/** The nodes' roles and terms over time. A span lasts until the same node's next span. */
export interface SpanColumns {
  readonly node: Column;
  readonly fromUs: Column;
  /**
   * The role name, as an index into `values`. Besides the Raft roles, the name can be `down`, `unknown` after a restart,
   * or `unseen` where an incomplete trace does not reveal the role.
   */
  readonly role: Column;
  readonly term: Column;
  /** The reason for the role change, the node's leader and its vote, as indexes into `values` (strings or null). */
  readonly reason: Column;
  readonly leader: Column;
  readonly votedFor: Column;
}

/** One row for each change of a node's log indexes. */
export interface ProgressColumns {
  readonly atUs: Column;
  readonly lastIndex: Column;
  readonly durableIndex: Column;
  readonly commitIndex: Column;
  readonly appliedIndex: Column;
}

/** The term of a span if the trace does not reveal it. */
export const noTerm = -1;

/** The placeholder node index for events that concern the whole cluster rather than one node. */
export const noNode = -1;

/** Point events of a node: `start`, `crash`, `halt`, `snapshot`, and `broken` (a rule violation). */
export interface MarkColumns {
  readonly atUs: Column;
  readonly node: Column;
  /** Each event's kind and description, as indexes into `values`. */
  readonly kind: Column;
  readonly text: Column;
}

export interface OperationColumns {
  readonly count: number;
  /** The operation's number in the trace. */
  readonly id: Column;
  readonly invokedUs: Column;
  /** The time from each operation's invocation to its completion, or to the end of the run if it never completed. */
  readonly durationUs: Column;
  readonly node: Column;
  readonly outcome: Column;
  /** This column and the following ones hold indexes into `DiagramData.values`. */
  readonly client: Column;
  readonly f: Column;
  readonly key: Column;
  readonly value: Column;
  readonly result: Column;
  readonly error: Column;
}

/** The outcomes of a client operation. `no` is a negative reply: a compare-and-set mismatch or a missing key. */
export const outcomes = ['ok', 'no', 'fail', 'info', 'open'] as const;
export type Outcome = (typeof outcomes)[number];

export interface FaultBand {
  readonly kind: string;
  readonly fromUs: number;
  /** The fault's end time. Equals `fromUs` for an instantaneous fault. */
  readonly toUs: number;
  /** The indexes of the affected nodes. */
  readonly nodes: readonly number[];
  readonly text: string;
}

/** The data that the page leaves out to limit its size. */
export interface Omissions {
  readonly messages: number;
  /** The time ranges in which the omitted messages were sent. */
  readonly spans: readonly { readonly fromUs: number; readonly toUs: number }[];
  readonly operations: number;
  readonly spansOfNodes: number;
  readonly marks: number;
  readonly faults: number;
  readonly nodes: number;
  /** The number of messages from or to clients. They get no arrows, because the operation bars already show them. */
  readonly clientMessages: number;
  /** Log index changes that are closer together than this were merged. */
  readonly progressUs: number;
  /** The number of values that were truncated or omitted. */
  readonly contents: number;
}

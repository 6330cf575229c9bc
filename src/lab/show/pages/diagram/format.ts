/**
 * The data format of the space-time diagram in its page: columns of numbers, encoded as text by
 * columns.ts, because a run may have hundreds of thousands of messages. Times are integers, in
 * microseconds since the start of the run.
 */

/** Integers, each as the difference from the one before: see columns.ts. */
export type Column = string;

export interface DiagramData {
  readonly source: string;
  readonly about: readonly (readonly [name: string, value: string])[];
  /** Lanes, from top to bottom. Columns name a node by its position here. */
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
  readonly leftOut: LeftOut;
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
  /** Messages with the same number were sent in one packet. */
  readonly packet: Column;
  /** An index into `shapes`. The message's contents are the next row of that shape. */
  readonly shape: Column;
  /** Position of a relayed message's origin, plus 1; 0 for a direct message. */
  readonly origin: Column;
}

/**
 * The delivery outcomes of a message; a column stores the index. `inFlight`: neither received nor lost before the
 * trace ended. `sentUnseen`: received, but the trace lacks its sending.
 */
export const fates = ['received', 'receivedAgain', 'lost', 'inFlight', 'sentUnseen'] as const;
export type Fate = (typeof fates)[number];

/** Messages of one type with the same fields. */
export interface Shape {
  readonly type: string;
  /** Paths to the fields: `["result","kind"]`. */
  readonly fields: readonly (readonly string[])[];
  /** For each field whether its column has the numbers themselves, or positions in `values`. */
  readonly areNumbers: readonly boolean[];
  readonly columns: readonly Column[];
}

/** The nodes' roles and terms over time. A span lasts until the same node's next span. */
export interface SpanColumns {
  readonly node: Column;
  readonly fromUs: Column;
  /** Position in `values` of the role: as the trace has it, `down`, or `unknown`. */
  readonly role: Column;
  readonly term: Column;
  /** Positions in `values` of the reason, and of the node's leader: text or null. */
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

/** The node index of cluster-wide events. */
export const noNode = -1;

/** Point events of a node: `start`, `crash`, `halt`, `snapshot`, and `broken` (a rule violation). */
export interface MarkColumns {
  readonly atUs: Column;
  readonly node: Column;
  /** Positions in `values`. */
  readonly kind: Column;
  readonly text: Column;
}

export interface OperationColumns {
  readonly count: number;
  /** The operation's number in the trace. */
  readonly id: Column;
  readonly invokedUs: Column;
  /** Until it was completed, or until the run ended. */
  readonly durationUs: Column;
  readonly node: Column;
  readonly outcome: Column;
  /** Positions in `values`. */
  readonly client: Column;
  readonly f: Column;
  readonly key: Column;
  readonly value: Column;
  readonly result: Column;
  readonly error: Column;
}

/** `no` is a negative reply: a cas mismatch or a missing key. */
export const outcomes = ['ok', 'no', 'fail', 'info', 'open'] as const;
export type Outcome = (typeof outcomes)[number];

export interface FaultBand {
  readonly kind: string;
  readonly fromUs: number;
  /** Equals `fromUs` for a fault without duration. */
  readonly toUs: number;
  /** The indexes of the affected nodes. */
  readonly nodes: readonly number[];
  readonly text: string;
}

/** The data that the page leaves out to limit its size. */
export interface LeftOut {
  readonly messages: number;
  /** When those messages were sent. */
  readonly spans: readonly { readonly fromUs: number; readonly toUs: number }[];
  readonly operations: number;
  readonly spansOfNodes: number;
  readonly marks: number;
  readonly faults: number;
  readonly nodes: number;
  /** Messages from or to clients. The operations show the same information. */
  readonly clientMessages: number;
  /** Log index changes that are closer together than this were merged. */
  readonly progressUs: number;
  /** The number of values that were truncated or omitted. */
  readonly contents: number;
}

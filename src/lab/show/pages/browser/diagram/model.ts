/** Decodes the diagram's embedded data into arrays that are fast to search. */

import { firstAbove } from '../../../../model/collections.ts';
import { countColumn, decodeColumn } from '../../diagram/columns.ts';
import {
  type DiagramData,
  type Fate,
  type FaultBand,
  fates,
  type Omissions,
  type Outcome,
  outcomes,
} from '../../diagram/format.ts';
import { groupOf, isResponse } from './groups.ts';

/** All messages, as parallel arrays sorted by send time. Times are in milliseconds. */
export interface Messages {
  readonly count: number;
  readonly sentMs: Float64Array;
  readonly endMs: Float64Array;
  readonly fate: Uint8Array;
  readonly from: Uint16Array;
  readonly to: Uint16Array;
  readonly packet: Int32Array;
  readonly shape: Uint16Array;
  /** Each message's row number in the table that stores the bodies of its shape (same type and same fields). */
  readonly row: Int32Array;
  /** The original sender of a relayed message; otherwise the same as `from`. */
  readonly origin: Uint16Array;
  /** Each message's Raft term, or -1 if the message has none. */
  readonly term: Float64Array;
  readonly group: Uint8Array;
  readonly isResponse: Uint8Array;
}

export interface Span {
  readonly node: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly votedFor: string | null;
  readonly reason: string | null;
}

export interface Mark {
  readonly atMs: number;
  readonly node: number;
  readonly kind: string;
  readonly text: string;
}

export interface Operation {
  readonly id: number;
  readonly invokedMs: number;
  readonly completedMs: number;
  readonly node: number;
  readonly outcome: Outcome;
  readonly client: string;
  readonly f: string;
  readonly key: unknown;
  readonly value: unknown;
  readonly result: unknown;
  readonly error: unknown;
}

export interface Progress {
  readonly atMs: Float64Array;
  readonly lastIndex: Float64Array;
  readonly durableIndex: Float64Array;
  readonly commitIndex: Float64Array;
  readonly appliedIndex: Float64Array;
}

export interface Fault extends Omit<FaultBand, 'fromUs' | 'toUs'> {
  readonly fromMs: number;
  readonly toMs: number;
}

interface DecodedShape {
  readonly type: string;
  readonly fields: readonly (readonly string[])[];
  readonly areNumbers: readonly boolean[];
  readonly columns: readonly Float64Array[];
}

export interface Contents {
  readonly type: string;
  readonly [field: string]: unknown;
}

export class Model {
  readonly nodes: readonly string[];
  readonly startMs: number;
  readonly endMs: number;
  /** See `DiagramData.stepTimesMs`. */
  readonly isStepwise: boolean;
  readonly stepTimesMs: readonly number[];
  readonly messages: Messages;
  /** For each node, the periods in which its role, term, leader and vote were constant, sorted by time. */
  readonly spans: readonly (readonly Span[])[];
  readonly marks: readonly Mark[];
  readonly operations: readonly Operation[];
  readonly progress: readonly Progress[];
  readonly faults: readonly Fault[];
  readonly leftOut: Omissions;
  readonly #shapes: readonly DecodedShape[];
  readonly #values: readonly unknown[];

  constructor(data: DiagramData) {
    this.nodes = data.nodes;
    this.startMs = data.startUs / 1000;
    this.endMs = Math.max(data.endUs / 1000, this.startMs + 1);
    this.isStepwise = data.stepTimesMs !== undefined;
    this.stepTimesMs = data.stepTimesMs ?? [];
    this.leftOut = data.leftOut;
    this.#values = data.values;
    this.#shapes = data.shapes.map((shape) => ({
      ...shape,
      columns: shape.columns.map((column) => decodeColumn(column, countColumn(column))),
    }));
    this.messages = this.#decodeMessages(data);
    this.spans = this.#decodeSpans(data);
    this.marks = this.#decodeMarks(data);
    this.operations = this.#decodeOperations(data);
    this.progress = data.progress.map(({ atUs, ...columns }) => {
      const decode = (column: string) => decodeColumn(column, countColumn(column));
      return {
        atMs: decode(atUs).map((us) => us / 1000),
        lastIndex: decode(columns.lastIndex),
        durableIndex: decode(columns.durableIndex),
        commitIndex: decode(columns.commitIndex),
        appliedIndex: decode(columns.appliedIndex),
      };
    });
    this.faults = data.faults.map(({ fromUs, toUs, ...fault }) => ({
      ...fault,
      fromMs: fromUs / 1000,
      toMs: toUs / 1000,
    }));
  }

  /** The intervals in which `node` was paused. If the node is killed during a pause, its interval ends at the kill. */
  pausesOf(node: number): readonly { readonly fromMs: number; readonly toMs: number }[] {
    const nodeFaults = this.faults.filter(({ nodes }) => nodes.includes(node));
    const kills = nodeFaults.filter(({ kind }) => kind === 'kill');
    return nodeFaults.flatMap(({ kind, fromMs, toMs }) => {
      if (kind !== 'pause') return [];
      const killed = kills.find((it) => it.fromMs >= fromMs && it.fromMs < toMs);
      return [{ fromMs, toMs: killed?.fromMs ?? toMs }];
    });
  }

  #decodeMessages({ messages, shapes }: DiagramData): Messages {
    const { count } = messages;
    const sentUs = decodeColumn(messages.sentUs, count);
    const durationUs = decodeColumn(messages.durationUs, count);
    const from = Uint16Array.from(decodeColumn(messages.from, count));
    const shape = Uint16Array.from(decodeColumn(messages.shape, count));
    const row = new Int32Array(count);
    const rows = new Int32Array(shapes.length);
    const term = new Float64Array(count).fill(-1);
    const termColumns = this.#shapes.map(({ fields, areNumbers, columns }) => {
      const at = fields.findIndex(([name], at) => name === 'term' && areNumbers[at] === true);
      return columns[at];
    });
    const shapeGroups = shapes.map(({ type }) => groupOf(type));
    const shapeAnswers = shapes.map(({ type }) => Number(isResponse(type)));
    const group = new Uint8Array(count);
    const answers = new Uint8Array(count);
    for (let message = 0; message < count; message++) {
      const shapeIndex = shape[message] ?? 0;
      const at = rows[shapeIndex] ?? 0;
      rows[shapeIndex] = at + 1;
      row[message] = at;
      term[message] = termColumns[shapeIndex]?.[at] ?? -1;
      group[message] = shapeGroups[shapeIndex] ?? 0;
      answers[message] = shapeAnswers[shapeIndex] ?? 0;
    }
    return {
      count,
      sentMs: sentUs.map((us) => us / 1000),
      endMs: sentUs.map((us, message) => (us + (durationUs[message] ?? 0)) / 1000),
      fate: Uint8Array.from(decodeColumn(messages.fate, count)),
      from,
      to: Uint16Array.from(decodeColumn(messages.to, count)),
      packet: Int32Array.from(decodeColumn(messages.packet, count)),
      shape,
      row,
      origin: Uint16Array.from(decodeColumn(messages.origin, count), (origin, message) =>
        origin === 0 ? (from[message] ?? 0) : origin - 1,
      ),
      term,
      group,
      isResponse: answers,
    };
  }

  #decodeSpans({ spans, endUs }: DiagramData): readonly (readonly Span[])[] {
    const count = countColumn(spans.node);
    const decode = (column: string) => decodeColumn(column, count);
    const node = decode(spans.node);
    const fromUs = decode(spans.fromUs);
    const term = decode(spans.term);
    const [role, reason, leader, votedFor] = [
      decode(spans.role),
      decode(spans.reason),
      decode(spans.leader),
      decode(spans.votedFor),
    ];
    const lanes: Span[][] = this.nodes.map(() => []);
    const nextMs = this.nodes.map(() => endUs / 1000);
    for (let at = count - 1; at >= 0; at--) {
      const lane = node[at] ?? 0;
      const fromMs = (fromUs[at] ?? 0) / 1000;
      lanes[lane]?.push({
        node: lane,
        fromMs,
        toMs: nextMs[lane] ?? fromMs,
        role: String(this.#value(role, at)),
        term: term[at] ?? 0,
        reason: this.#text(reason, at),
        leader: this.#text(leader, at),
        votedFor: this.#text(votedFor, at),
      });
      nextMs[lane] = fromMs;
    }
    return lanes.map((lane) => lane.reverse());
  }

  #decodeMarks({ marks }: DiagramData): readonly Mark[] {
    const count = countColumn(marks.node);
    const decode = (column: string) => decodeColumn(column, count);
    const [node, kind, text] = [decode(marks.node), decode(marks.kind), decode(marks.text)];
    return Array.from(decode(marks.atUs), (atUs, at) => ({
      atMs: atUs / 1000,
      node: node[at] ?? 0,
      kind: String(this.#value(kind, at)),
      text: String(this.#value(text, at)),
    }));
  }

  #decodeOperations({ operations }: DiagramData): readonly Operation[] {
    const decode = (column: string) => decodeColumn(column, operations.count);
    const invokedUs = decode(operations.invokedUs);
    const durationUs = decode(operations.durationUs);
    const node = decode(operations.node);
    const outcome = decode(operations.outcome);
    const [client, f, key] = [
      decode(operations.client),
      decode(operations.f),
      decode(operations.key),
    ];
    const value = decode(operations.value);
    const [result, error] = [decode(operations.result), decode(operations.error)];
    return Array.from(decode(operations.id), (id, at) => ({
      id,
      invokedMs: (invokedUs[at] ?? 0) / 1000,
      completedMs: ((invokedUs[at] ?? 0) + (durationUs[at] ?? 0)) / 1000,
      node: node[at] ?? 0,
      outcome: outcomes[outcome[at] ?? 0] ?? 'open',
      client: String(this.#value(client, at)),
      f: String(this.#value(f, at)),
      key: this.#value(key, at),
      value: this.#value(value, at),
      result: this.#value(result, at),
      error: this.#value(error, at),
    }));
  }

  #value(column: Float64Array, at: number): unknown {
    return this.#values[column[at] ?? 0] ?? null;
  }

  #text(column: Float64Array, at: number): string | null {
    const value = this.#value(column, at);
    return value === null ? null : String(value);
  }

  typeOf(message: number): string {
    return this.#shapes[this.messages.shape[message] ?? 0]?.type ?? '';
  }

  fateOf(message: number): Fate {
    return fates[this.messages.fate[message] ?? 0] ?? 'received';
  }

  wasReceived(message: number): boolean {
    const fate = this.fateOf(message);
    return fate !== 'lost' && fate !== 'inFlight';
  }

  /** The message's field at `path`, such as `'result', 'kind'`; undefined if it is absent. */
  field(message: number, ...path: readonly string[]): unknown {
    const shape = this.#shapes[this.messages.shape[message] ?? 0];
    const at = shape?.fields.findIndex(
      (field) => field.length === path.length && field.every((name, depth) => name === path[depth]),
    );
    if (shape === undefined || at === undefined) return undefined;
    if (at >= 0) return this.#leaf(shape, at, this.messages.row[message] ?? 0);
    // Some bodies and nested objects are stored as single values rather than as columns.
    return path.reduce<unknown>(
      (value, name) => (isObject(value) ? value[name] : undefined),
      this.contents(message),
    );
  }

  #leaf(shape: DecodedShape, field: number, row: number): unknown {
    const number = shape.columns[field]?.[row] ?? 0;
    return shape.areNumbers[field] === true ? number : (this.#values[number] ?? null);
  }

  /** Reconstructs the body of a message. */
  contents(message: number): Contents {
    const shape = this.#shapes[this.messages.shape[message] ?? 0];
    const contents: { type: string; [field: string]: unknown } = { type: shape?.type ?? '' };
    shape?.fields.forEach((path, field) => {
      let object: { [field: string]: unknown } = contents;
      for (const name of path.slice(0, -1)) {
        object[name] ??= {};
        object = object[name] as { [field: string]: unknown };
      }
      object[path.at(-1) ?? ''] = this.#leaf(shape, field, this.messages.row[message] ?? 0);
    });
    const { body } = contents;
    const isWhole = isObject(body) && typeof body['type'] === 'string';
    return isWhole ? (body as Contents) : contents;
  }

  nameOf(node: number): string {
    return this.nodes[node] ?? '?';
  }

  /** A node's state at a moment; null before its first event. */
  spanAt(node: number, atMs: number): Span | null {
    const spans = this.spans[node] ?? [];
    const after = firstAbove(spans.length, (at) => (spans[at]?.fromMs ?? 0) > atMs);
    return spans[after - 1] ?? null;
  }

  /** The row of `progress` that applies to a node at a given time; -1 if there is none. */
  progressAt(node: number, atMs: number): number {
    const times = this.progress[node]?.atMs ?? new Float64Array();
    return firstAbove(times.length, (at) => (times[at] ?? 0) > atMs) - 1;
  }
}

function isObject(value: unknown): value is { readonly [field: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Encodes the contents of messages as columns: see `Shape`. */

import { encodeColumn, maxColumnValue } from './columns.ts';
import type { Shape } from './format.ts';
import type { ValueTable } from './values.ts';

export interface Body {
  readonly type: string;
  readonly [field: string]: unknown;
}

/** An encoded message body: the index of its `Shape` (type and field list), and one number per field. */
export interface EncodedBody {
  readonly shape: number;
  readonly row: readonly number[];
}

interface OpenShape {
  readonly type: string;
  readonly fields: readonly (readonly string[])[];
  readonly areNumbers: readonly boolean[];
}

/**
 * Limits on the number of shapes (distinct field lists) per message type. That number can grow large if field names
 * vary, as when node names are used as keys. Beyond `maxNestedShapes`, nested objects are no longer split into columns.
 * Beyond `maxFlatShapes`, each body is stored as one value.
 */
const maxNestedShapes = 16;
const maxFlatShapes = 48;

/** The maximum number of shapes (distinct field lists) overall. Beyond it, each body is stored as one JSON value. */
const maxShapes = 2000;
const maxFields = 40;
const maxDepth = 3;

export class BodyEncoder {
  readonly #values: ValueTable;
  readonly #shapes: OpenShape[] = [];
  readonly #positions = new Map<string, number>();
  readonly #shapesOfType = new Map<string, number>();

  constructor(values: ValueTable) {
    this.#values = values;
  }

  /** Encodes a message body as the index of its shape (type and field list) and a row of field values. */
  add(body: Body): EncodedBody {
    const known = this.#shapesOfType.get(body.type) ?? 0;
    const fields: string[][] = [];
    const leaves: unknown[] = [];
    collect(body, [], fields, leaves, known < maxNestedShapes ? maxDepth : 1);
    const isWhole = fields.length > maxFields || known >= maxFlatShapes;
    if (isWhole || this.#shapes.length >= maxShapes) return this.#addAsSingleValue(body);
    const areNumbers = leaves.map(isForColumn);
    const row = leaves.map((leaf) => (isForColumn(leaf) ? leaf : this.#values.add(leaf)));
    return { shape: this.#shapeOf(body.type, fields, areNumbers), row };
  }

  #addAsSingleValue(body: Body): EncodedBody {
    const isFull = this.#shapes.length >= maxShapes;
    const shape = this.#shapeOf(isFull ? '…' : body.type, [['body']], [false]);
    return { shape, row: [this.#values.add(body)] };
  }

  #shapeOf(
    type: string,
    fields: readonly (readonly string[])[],
    areNumbers: readonly boolean[],
  ): number {
    const key = JSON.stringify([type, fields, areNumbers]);
    const known = this.#positions.get(key);
    if (known !== undefined) return known;
    this.#positions.set(key, this.#shapes.length);
    this.#shapesOfType.set(type, (this.#shapesOfType.get(type) ?? 0) + 1);
    return this.#shapes.push({ type, fields, areNumbers }) - 1;
  }

  /** Groups the encoded message bodies by shape, in order, and encodes one column for each field of each shape. */
  encode(contents: Iterable<EncodedBody>): readonly Shape[] {
    const rows: (readonly number[])[][] = this.#shapes.map(() => []);
    for (const { shape, row } of contents) rows[shape]?.push(row);
    return this.#shapes.map((shape, position) => ({
      ...shape,
      columns: shape.fields.map((_, field) =>
        encodeColumn((rows[position] ?? []).map((row) => row[field] ?? 0)),
      ),
    }));
  }
}

/** Flattens nested objects into field paths. Arrays are not flattened. */
function collect(
  object: { readonly [field: string]: unknown },
  path: readonly string[],
  fields: string[][],
  leaves: unknown[],
  depth: number,
): void {
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined || (path.length === 0 && name === 'type')) continue;
    const here = [...path, name];
    if (isPlain(value) && here.length < depth && Object.keys(value).length > 0) {
      collect(value, here, fields, leaves, depth);
    } else {
      fields.push(here);
      leaves.push(value);
    }
  }
}

function isForColumn(value: unknown): value is number {
  return Number.isInteger(value) && Math.abs(value as number) <= maxColumnValue;
}

function isPlain(value: unknown): value is { readonly [field: string]: unknown } {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !ArrayBuffer.isView(value)
  );
}

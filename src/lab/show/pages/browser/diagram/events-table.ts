/** Shows the diagram as text: the events around a moment, one per row. */

import { firstAbove } from '../../../../model/collections.ts';
import { describeFault } from './draw-lanes.ts';
import { describeDelivery } from './hit.ts';
import { describeMessage, describeOperation, describeSpan } from './labels.ts';
import type { Scene, Selection } from './scene.ts';
import { formatTimestamp } from './times.ts';

interface Row {
  readonly atMs: number;
  readonly where: string;
  readonly text: string;
  readonly selection: Selection;
}

/** The number of table rows to show on each side of the selected time. */
const contextRows = 25;

export class EventsTable {
  readonly #body: HTMLElement;
  readonly #scene: Scene;
  readonly #select: (selection: Selection) => void;

  constructor(body: HTMLElement, scene: Scene, select: (selection: Selection) => void) {
    this.#body = body;
    this.#scene = scene;
    this.#select = select;
  }

  show(atMs: number): void {
    const rows = rowsAround(this.#scene, atMs);
    this.#body.replaceChildren(
      ...rows.map(({ atMs: rowMs, where, text, selection }) => {
        const row = document.createElement('tr');
        if (isSame(selection, this.#scene.selection)) row.setAttribute('aria-current', 'true');
        const time = document.createElement('td');
        time.textContent = formatTimestamp(rowMs);
        const place = document.createElement('td');
        place.textContent = where;
        const what = document.createElement('td');
        const button = document.createElement('button');
        button.type = 'button';
        button.textContent = text;
        button.addEventListener('click', () => this.#select(selection));
        what.append(button);
        row.append(time, place, what);
        return row;
      }),
    );
    // Centre the current row in the table without scrolling the page.
    const after = rows.findIndex((row) => row.atMs >= atMs);
    const current = this.#body.querySelector('[aria-current]') ?? this.#body.children[after];
    const box = this.#body.closest('.tall');
    if (!(current instanceof HTMLElement) || box === null) return;
    box.scrollTop = current.offsetTop - (box.clientHeight - current.offsetHeight) / 2;
  }
}

function isSame(a: Selection | null, b: Selection | null): boolean {
  if (a === null || b === null || a.kind !== b.kind) return a === b;
  switch (a.kind) {
    case 'message':
      return b.kind === 'message' && a.message === b.message;
    case 'operation':
      return b.kind === 'operation' && a.operation === b.operation;
    case 'span':
      return b.kind === 'span' && a.span === b.span;
    case 'mark':
      return b.kind === 'mark' && a.mark === b.mark;
    case 'fault':
      return b.kind === 'fault' && a.fault === b.fault;
    case 'index':
      return b.kind === 'index' && a.index === b.index;
    case 'moment':
      return b.kind === 'moment' && a.atMs === b.atMs;
  }
}

/** The table rows for the events around `atMs`. Messages that the user's filters hide are omitted. */
function rowsAround(scene: Scene, atMs: number): readonly Row[] {
  const rows: Row[] = [];
  const { model } = scene;
  const addRows = <T>(
    items: ArrayLike<T>,
    msOf: (item: T) => number,
    rowOf: (item: T) => Omit<Row, 'atMs'>,
  ): void => {
    const middle = firstAbove(items.length, (at) => msOf(items[at] as T) >= atMs);
    const end = Math.min(items.length, middle + contextRows);
    for (let at = Math.max(0, middle - contextRows); at < end; at++) {
      const item = items[at] as T;
      rows.push({ atMs: msOf(item), ...rowOf(item) });
    }
  };
  for (const { members } of scene.shown) {
    addRows(
      members,
      (message) => model.messages.sentMs[message] ?? 0,
      (message) => messageRow(scene, message),
    );
  }
  model.spans.forEach((spans, node) => {
    addRows(
      spans,
      ({ fromMs }) => fromMs,
      (span) => ({
        where: model.nameOf(node),
        text: describeSpan(span),
        selection: { kind: 'span', span },
      }),
    );
  });
  addRows(
    model.marks,
    (mark) => mark.atMs,
    (mark) => ({
      where: mark.node < 0 ? '' : model.nameOf(mark.node),
      text: `${mark.kind}: ${mark.text}`,
      selection: { kind: 'mark', mark },
    }),
  );
  addRows(
    model.operations,
    ({ invokedMs }) => invokedMs,
    (operation) => ({
      where: model.nameOf(operation.node),
      text: `operation ${operation.id}: ${describeOperation(operation)}, ${operation.outcome === 'no' ? 'negative reply' : operation.outcome}`,
      selection: { kind: 'operation', operation },
    }),
  );
  addRows(
    model.faults,
    ({ fromMs }) => fromMs,
    (fault) => ({ where: '', text: describeFault(fault), selection: { kind: 'fault', fault } }),
  );
  rows.sort((a, b) => a.atMs - b.atMs);
  const middle = firstAbove(rows.length, (at) => (rows[at]?.atMs ?? 0) >= atMs);
  return rows.slice(Math.max(0, middle - contextRows), middle + contextRows);
}

function messageRow(scene: Scene, message: number): Omit<Row, 'atMs'> {
  const { model } = scene;
  const { from, to } = model.messages;
  return {
    where: `${model.nameOf(from[message] ?? 0)} → ${model.nameOf(to[message] ?? 0)}`,
    text: `${model.typeOf(message)}: ${describeMessage(model, message)}, ${describeDelivery(scene, message)}`,
    selection: { kind: 'message', message },
  };
}

/** The panel with the details of the selected item. */

import { firstAbove } from '../../../../model/collections.ts';
import { causeOf, requestOf, responseOf } from './causes.ts';
import { describeFault } from './draw-lanes.ts';
import { entryMilestonesOf } from './draw-marks.ts';
import { describeDelivery, describeProgress } from './hit.ts';
import {
  describeMessage,
  describeOperation,
  describeSpan,
  formatValue,
  outcomeDescriptions,
} from './labels.ts';
import type { Operation, Span } from './model.ts';
import type { Scene, Selection } from './scene.ts';
import { formatDuration, formatTimestamp } from './times.ts';

/** Trace times are whole microseconds, so this offset selects the state just before or just after an event. */
const halfMicrosecondMs = 0.0005;

export class DetailPanel {
  readonly #box: HTMLElement;
  readonly #scene: Scene;
  readonly #select: (selection: Selection) => void;

  constructor(box: HTMLElement, scene: Scene, select: (selection: Selection) => void) {
    this.#box = box;
    this.#scene = scene;
    this.#select = select;
  }

  show(selection: Selection | null): void {
    this.#box.replaceChildren();
    if (selection === null) {
      this.#text(
        'p',
        'Nothing is selected. Click an arrow, a lane, an operation or a fault.',
        'soft',
      );
      return;
    }
    switch (selection.kind) {
      case 'message':
        return this.#message(selection.message);
      case 'operation':
        return this.#operation(selection.operation);
      case 'span':
        return this.#span(selection.span);
      case 'mark': {
        const { mark } = selection;
        const where = mark.node < 0 ? '' : `${this.#scene.model.nameOf(mark.node)}: `;
        this.#text('h2', `${where}${mark.kind}`);
        this.#addFields([
          ['when', formatTimestamp(mark.atMs)],
          ['what', mark.text],
        ]);
        return;
      }
      case 'fault': {
        const { fault } = selection;
        const length = fault.toMs - fault.fromMs;
        this.#text('h2', describeFault(fault));
        this.#addFields([
          ['from', formatTimestamp(fault.fromMs)],
          ['for', length > 0 ? formatDuration(length) : 'an instant'],
          ['affects', fault.nodes.map((node) => this.#scene.model.nameOf(node)).join(' ')],
        ]);
        return;
      }
      case 'index':
        return this.#index(selection.index);
      case 'moment':
        return this.#moment(selection.atMs);
    }
  }

  #message(message: number): void {
    const { model } = this.#scene;
    const { from, to, origin, sentMs, endMs, packet } = model.messages;
    const [sender, receiver] = [from[message] ?? 0, to[message] ?? 0];
    this.#text('h2', `${model.typeOf(message)}: ${describeMessage(model, message)}`);
    const by = origin[message] ?? sender;
    const relayed = by === sender ? '' : `, relaying for ${model.nameOf(by)}`;
    this.#addFields([
      ['from', `${model.nameOf(sender)}${relayed}`],
      ['to', model.nameOf(receiver)],
      ['sent', formatTimestamp(sentMs[message] ?? 0)],
      ['delivery', describeDelivery(this.#scene, message)],
    ]);
    if (model.wasReceived(message)) this.#effect(message, receiver);
    this.#messageLink('response to', requestOf(model, message));
    const cause = causeOf(model, message);
    if (requestOf(model, message) === null) this.#messageLink('likely cause', cause);
    if (cause === null)
      this.#text(
        'p',
        'The sender received no message just before this one, so a timer, a client or a disk write triggered it.',
        'soft',
      );
    const response = responseOf(model, message);
    this.#messageLink('answered by', response);
    if (response !== null && model.wasReceived(response)) {
      const trip = (endMs[response] ?? 0) - (sentMs[message] ?? 0);
      this.#addFields([['round trip', formatDuration(trip)]]);
    }
    for (const step of [-1, 1]) {
      for (let near = message + step; packet[near] === packet[message]; near += step) {
        this.#messageLink('bundled with', near);
      }
    }
    const contents = document.createElement('pre');
    contents.textContent = JSON.stringify(model.contents(message), null, 1);
    this.#box.append(contents);
  }

  /** Shows the receiver's state before and after the message. */
  #effect(message: number, receiver: number): void {
    const { model } = this.#scene;
    const atMs = model.messages.endMs[message] ?? 0;
    const before = model.spanAt(receiver, atMs - halfMicrosecondMs);
    const after = model.spanAt(receiver, atMs + halfMicrosecondMs);
    const name = model.nameOf(receiver);
    const fields: [string, string][] = [];
    if (after !== null && after !== before) fields.push([`then ${name} is`, describeSpan(after)]);
    else if (after !== null) fields.push([`${name} was`, describeSpan(after)]);
    const [progressBefore, progressAfter] = [
      describeProgress(this.#scene, receiver, atMs - halfMicrosecondMs),
      describeProgress(this.#scene, receiver, atMs + halfMicrosecondMs),
    ];
    if (progressAfter !== '')
      fields.push([
        progressBefore === progressAfter ? 'log (unchanged)' : 'log afterwards',
        progressAfter,
      ]);
    this.#addFields(fields);
  }

  #operation(operation: Operation): void {
    const { id, invokedMs, completedMs, outcome, node, result, error } = operation;
    const { model } = this.#scene;
    this.#text('h2', `operation ${id}: ${describeOperation(operation)}`);
    this.#addFields([
      ['sent to', model.nameOf(node)],
      ['invoked', formatTimestamp(invokedMs)],
      [outcome === 'open' ? 'waited' : 'took', formatDuration(completedMs - invokedMs)],
      ['outcome', `${outcome}: ${outcomeDescriptions[outcome] ?? ''}`],
      ...(result === null || outcome !== 'ok' ? [] : [['result', formatValue(result)] as const]),
      ...(error === null ? [] : [['error', formatValue(error)] as const]),
    ]);
    const span = model.spanAt(node, invokedMs);
    if (span !== null) this.#addFields([[`${model.nameOf(node)} was`, describeSpan(span)]]);
  }

  #span(span: Span): void {
    const { model } = this.#scene;
    this.#text('h2', `${model.nameOf(span.node)}: ${describeSpan(span)}`);
    this.#addFields([
      ['from', formatTimestamp(span.fromMs)],
      ['for', formatDuration(span.toMs - span.fromMs)],
      ['log at the start', describeProgress(this.#scene, span.node, span.fromMs)],
      ['log at the end', describeProgress(this.#scene, span.node, span.toMs - halfMicrosecondMs)],
    ]);
    const spans = model.spans[span.node] ?? [];
    const at = spans.indexOf(span);
    for (const [name, near] of [
      ['before', at - 1],
      ['then', at + 1],
    ] as const) {
      const other = spans[near];
      if (other !== undefined) this.#link(name, describeSpan(other), { kind: 'span', span: other });
    }
  }

  /** Shows when each node appended, persisted, committed and applied an entry. */
  #index(index: number): void {
    const { model } = this.#scene;
    this.#text('h2', `log entry ${index}`);
    const lanes = entryMilestonesOf(this.#scene, index);
    if (lanes.every((milestones) => milestones.every(({ atMs }) => atMs === null))) {
      this.#text(
        'p',
        'No node has this entry in the trace. Either the log is shorter, or the trace has no logs. To record those of raftwright’s node, give raftwright test the flag --trace FILE.',
        'soft',
      );
      return;
    }
    lanes.forEach((milestones, node) => {
      this.#text('h3', model.nameOf(node));
      for (const { name, atMs } of milestones) {
        if (atMs === null) this.#addFields([[name, 'never']]);
        else this.#link(name, formatTimestamp(atMs), { kind: 'moment', atMs, node });
      }
    });
  }

  #moment(atMs: number): void {
    const { model } = this.#scene;
    this.#text('h2', `at ${formatTimestamp(atMs)}`);
    model.nodes.forEach((name, node) => {
      const span = model.spanAt(node, atMs);
      if (span !== null) this.#link(name, describeSpan(span), { kind: 'span', span });
      const progress = describeProgress(this.#scene, node, atMs);
      if (progress !== '') this.#text('p', progress, 'soft');
    });
    const { messages } = model;
    const next = firstAbove(messages.count, (at) => (messages.sentMs[at] ?? 0) >= atMs);
    this.#messageLink('next message', next < messages.count ? next : null);
  }

  #messageLink(name: string, message: number | null): void {
    if (message === null) return;
    const { model } = this.#scene;
    const { from, to, sentMs } = model.messages;
    const ends = `${model.nameOf(from[message] ?? 0)} → ${model.nameOf(to[message] ?? 0)}`;
    const text = `${describeMessage(model, message)}, ${ends}, ${formatTimestamp(sentMs[message] ?? 0)}`;
    this.#link(name, text, { kind: 'message', message });
  }

  #link(name: string, text: string, selection: Selection): void {
    const row = document.createElement('p');
    row.className = 'fact';
    const term = document.createElement('span');
    term.textContent = name;
    const button = document.createElement('button');
    button.type = 'button';
    button.textContent = text;
    button.addEventListener('click', () => this.#select(selection));
    row.append(term, button);
    this.#box.append(row);
  }

  #addFields(fields: readonly (readonly [string, string])[]): void {
    for (const [name, text] of fields) {
      if (text === '') continue;
      const row = document.createElement('p');
      row.className = 'fact';
      const term = document.createElement('span');
      term.textContent = name;
      row.append(term, text);
      this.#box.append(row);
    }
  }

  #text(tag: 'h2' | 'h3' | 'p', text: string, className = ''): void {
    const element = document.createElement(tag);
    element.textContent = text;
    element.className = className;
    this.#box.append(element);
  }
}

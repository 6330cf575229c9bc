/** Shows the cluster at one moment (cluster/section.ts), and lets the reader choose the moment. */

import { type ClusterEvent, guideAnchors } from '../../cluster/events.ts';
import { type EntryId, logsOf, type NodeAtMoment } from '../../cluster/moment.ts';
import type { Span } from '../../timeline.ts';
import { element } from '../parts/data.ts';
import { drawLogs } from '../parts/logs.ts';
import { draw, drawSvg, type Shape, shape } from '../parts/shapes.ts';
import { pictureHeight, pictureShapes } from './picture.ts';

/** The event list shows this many events before the selected time, and as many after it. */
const eventsAround = 100;

export interface Moment {
  readonly atMs: number;
  /** The time range that the slider covers. */
  readonly range: Span;
  readonly nodes: readonly NodeAtMoment[];
  readonly events: readonly ClusterEvent[];
  readonly guideUrl: string;
  /** See `ClusterHistory.note`. */
  readonly note?: string | undefined;
  /** An entry to outline in the logs. */
  readonly marked?: EntryId | null;
}

export class MomentView {
  readonly #slider = element<HTMLInputElement>('#scrub input');
  readonly #eventList = element('#story');
  readonly #pageOf: (node: string) => string | null;
  /** The time and layout of the highlighted event at the last redraw. The list is scrolled only when they change. */
  #highlightKey = '';

  /** @param pageOf returns the address of a node's own page, or null */
  constructor(onSelect: (atMs: number) => void, pageOf: (node: string) => string | null) {
    this.#pageOf = pageOf;
    this.#slider.step = '50';
    this.#slider.addEventListener('input', () => {
      // The slider's value is always a multiple of its step, so treat a value within one step of `max` as `max`.
      const { valueAsNumber: atMs, step, max } = this.#slider;
      onSelect(atMs + Number(step) > Number(max) ? Number(max) : atMs);
    });
    this.#eventList.addEventListener('click', ({ target }) => {
      if (target instanceof HTMLButtonElement) onSelect(Number(target.value));
    });
  }

  show({ atMs, range, nodes, events, guideUrl, note = '', marked = null }: Moment): void {
    const source = element('#source');
    source.hidden = note === '';
    if (source.textContent !== note) source.textContent = note;
    this.#slider.min = String(Math.ceil(range.fromMs));
    this.#slider.max = String(range.toMs);
    this.#slider.valueAsNumber = atMs;
    element('#scrub output').textContent = timeText(atMs);
    drawSvg(element('#picture'), pictureHeight(nodes.length), (width) =>
      pictureShapes(nodes, width, this.#pageOf),
    );
    drawLogs(element('#logs'), logsOf(nodes, marked));
    this.#showEvents(events, atMs, guideUrl);
  }

  #showEvents(events: readonly ClusterEvent[], atMs: number, guideUrl: string): void {
    const list = this.#eventList;
    const position = events.findLastIndex((event) => event.atMs <= atMs);
    const current = events[position];
    const near = events.slice(Math.max(0, position - eventsAround), position + eventsAround);
    const items = near.map((event) => eventShape(event, event === current, guideUrl));
    draw(
      list,
      items.length > 0 ? items : [shape('li', { class: 'soft' }, 'No election or fault.')],
    );
    const item = list.querySelector<HTMLElement>('[aria-current]');
    const highlightKey = `${current?.atMs} ${item?.offsetTop} ${item?.offsetHeight} ${list.clientHeight}`;
    if (item === null || highlightKey === this.#highlightKey) return;
    this.#highlightKey = highlightKey;
    const y = item.offsetTop - list.scrollTop;
    const isHidden = y < 0 || y + item.offsetHeight > list.clientHeight;
    if (isHidden) list.scrollTop = item.offsetTop - list.clientHeight / 2;
  }
}

function eventShape(
  { atMs, text, lesson, evidence }: ClusterEvent,
  isCurrent: boolean,
  guideUrl: string,
): Shape {
  const link = { href: `${guideUrl}#${guideAnchors[lesson]}`, target: '_blank' };
  const proof = evidence?.length ? [shape('pre', { tabindex: 0 }, evidence.join('\n'))] : [];
  const attributes = {
    ...(isCurrent && { 'aria-current': 'time' }),
    ...(evidence && { class: 'violation' }),
  };
  return shape('li', attributes, [
    shape('button', { type: 'button', value: atMs, title: 'Show this moment' }, timeText(atMs)),
    shape('div', {}, [shape('span', {}, `${text} `), shape('a', link, lesson), ...proof]),
  ]);
}

function timeText(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

/** Creates a blob URL for the Raft guide's HTML, so that links to it need neither a server nor a second file. */
export function guideUrlOf(html: string): string {
  return URL.createObjectURL(new Blob([html], { type: 'text/html' }));
}

/** Shows the cluster at one moment (cluster/section.ts), and lets the reader choose the moment. */

import type { EntryId, NodeAtMoment } from '../../cluster/moment.ts';
import { lessons, type Sentence } from '../../cluster/story.ts';
import type { Span } from '../../timeline.ts';
import { element } from '../parts/data.ts';
import { draw, drawSvg, type Shape, shape } from '../parts/shapes.ts';
import { logsHeight, logsShapes } from './logs.ts';
import { pictureHeight, pictureShapes } from './picture.ts';

/** The event list shows this many events before the selected time, and as many after it. */
const sentencesAround = 100;

export interface Moment {
  readonly atMs: number;
  /** The time range that the slider covers. */
  readonly range: Span;
  readonly nodes: readonly NodeAtMoment[];
  readonly story: readonly Sentence[];
  readonly guideUrl: string;
  /** See `ClusterHistory.note`. */
  readonly note?: string | undefined;
  /** An entry to outline in the logs. */
  readonly marked?: EntryId | null;
}

export class MomentView {
  readonly #slider = element<HTMLInputElement>('#scrub input');
  readonly #story = element('#story');
  readonly #pageOf: (node: string) => string | null;
  /** The time and offset of the highlighted event at the last redraw. The list scrolls only when these change. */
  #place = '';

  /** @param pageOf returns the address of a node's own page, or null */
  constructor(onChosen: (atMs: number) => void, pageOf: (node: string) => string | null) {
    this.#pageOf = pageOf;
    this.#slider.step = '50';
    this.#slider.addEventListener('input', () => {
      // Snap to the maximum when within one step of it. The slider alone can reach only multiples of its step.
      const { valueAsNumber: atMs, step, max } = this.#slider;
      onChosen(atMs + Number(step) > Number(max) ? Number(max) : atMs);
    });
    this.#story.addEventListener('click', ({ target }) => {
      if (target instanceof HTMLButtonElement) onChosen(Number(target.value));
    });
  }

  show({ atMs, range, nodes, story, guideUrl, note = '', marked = null }: Moment): void {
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
    drawSvg(element('#logs'), logsHeight(nodes.length), (width) =>
      logsShapes(nodes, width, marked),
    );
    this.#showStory(story, atMs, guideUrl);
  }

  #showStory(story: readonly Sentence[], atMs: number, guideUrl: string): void {
    const list = this.#story;
    const position = story.findLastIndex((sentence) => sentence.atMs <= atMs);
    const current = story[position];
    const near = story.slice(Math.max(0, position - sentencesAround), position + sentencesAround);
    const items = near.map((sentence) => sentenceShape(sentence, sentence === current, guideUrl));
    draw(
      list,
      items.length > 0 ? items : [shape('li', { class: 'soft' }, 'No election or fault.')],
    );
    const item = list.querySelector<HTMLElement>('[aria-current]');
    const place = `${current?.atMs} ${item?.offsetTop}`;
    if (item === null || place === this.#place) return;
    this.#place = place;
    const y = item.offsetTop - list.scrollTop;
    const isHidden = y < 0 || y + item.offsetHeight > list.clientHeight;
    if (isHidden) list.scrollTop = item.offsetTop - list.clientHeight / 2;
  }
}

function sentenceShape(
  { atMs, text, lesson, evidence }: Sentence,
  isCurrent: boolean,
  guideUrl: string,
): Shape {
  const link = { href: `${guideUrl}#${lessons[lesson]}`, target: '_blank' };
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

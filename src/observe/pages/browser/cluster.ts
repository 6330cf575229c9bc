/** The browser script of the cluster page (src/observe/pages/cluster.ts). */

import { sampleIntervalMs } from '../../samples/sample.ts';
import { withFaults } from '../cluster/events.ts';
import { countReplies, replyRateAt } from '../cluster/graphs.ts';
import { type ClusterHistory, clusterHistory } from '../cluster/history.ts';
import { type InferredTimeline, inferTimeline } from '../cluster/inferred-timeline.ts';
import { clusterAt, headline } from '../cluster/moment.ts';
import { withRelaying } from '../cluster/relaying.ts';
import type { ClusterResponseHeader } from '../cluster/response-header.ts';
import { formatCount, formatTime } from '../format.ts';
import { outcomeStyles } from '../outcomes.ts';
import type { Span } from '../timeline.ts';
import { graphPlots } from './cluster/graph-plots.ts';
import { guideUrlOf, MomentView } from './cluster/moment-view.ts';
import { retentionMs, SampleFeed } from './cluster/sample-feed.ts';
import { element } from './parts/data.ts';
import { draw, shape } from './parts/shapes.ts';
import { showTips, Tip } from './parts/tip.ts';
import { LanesPlot } from './plots/lanes-plot.ts';
import { type Plot, paint } from './plots/plot.ts';

/** The page polls this long after each scheduled sampling time, so that every node has recorded its new sample. */
const pollOffsetMs = 100;

/** A page in a hidden tab polls less often. */
const hiddenPauseMs = 5000;

/** Caps the wait after a slow redraw. On a busy host, a redraw is slow because it waits for the CPU. */
const maxPauseMs = 1000;

/** The page says how old its data is once that is longer than between two polls. */
const staleMs = maxPauseMs + 2 * sampleIntervalMs;

interface PageState extends InferredTimeline {
  readonly history: ClusterHistory;
  readonly range: Span;
}

const feed = new SampleFeed();
const tip = new Tip();
const momentView = new MomentView(freezeAt, (node) => feed.pageOf(node));
let pageState: PageState | null = null;
/** The time at which the user has frozen the display; null while the page follows the live run. */
let frozenAtMs: number | null = null;
let guideUrl = 'guide.html';
/** When the latest response arrived, on the page's clock. */
let respondedMs = 0;
let hasResponded = false;

/** Caches the Raft guide in the browser, so that links to the guide still work after the node has exited. */
async function cacheGuide(): Promise<void> {
  const response = await fetch(guideUrl);
  if (response.ok) guideUrl = guideUrlOf(await response.text());
}

async function watch(): Promise<never> {
  for (;;) {
    const { zeroMs } = feed;
    hasResponded = await feed.refresh();
    const { head } = feed;
    const startMs = performance.now();
    if (hasResponded) respondedMs = startMs;
    if (feed.zeroMs !== zeroMs) frozenAtMs = null; // another run has begun
    if (head !== null && hasResponded) update(head);
    showAge();
    // The browser competes with the nodes for CPU, so wait longer after a slow redraw. Large clusters redraw slowly.
    const pauseMs = document.hidden
      ? hiddenPauseMs
      : Math.min(maxPauseMs, 4 * (performance.now() - startMs));
    const dueMs = sampleIntervalMs - ((Date.now() + pauseMs - pollOffsetMs) % sampleIntervalMs);
    await new Promise((resolve) => setTimeout(resolve, pauseMs + dueMs));
  }
}

function update(head: ClusterResponseHeader): void {
  const { samples, zeroMs } = feed;
  const firstMs = Math.min(...[...samples.values()].map(([first]) => first?.atMs ?? head.nowMs));
  const fromMs = Math.max(firstMs, head.nowMs - retentionMs) - zeroMs;
  const range = { fromMs, toMs: Math.max(fromMs + 1, head.nowMs - zeroMs) };
  const history = withRelaying(clusterHistory(samples, zeroMs, range));
  pageState = { history, range, ...inferTimeline(history, samples, head, zeroMs, feed.pausedAt) };
  element('main').hidden = false;
  showPages(history.nodes);
  showReplyCounts();
  show();
}

function freezeAt(atMs: number | null): void {
  frozenAtMs = atMs;
  show();
}

function show(): void {
  if (pageState === null) return;
  const { history, lanes, faults, range } = pageState;
  const atMs = Math.min(range.toMs, Math.max(range.fromMs, frozenAtMs ?? Infinity));
  const nodes = clusterAt(history, lanes, atMs);
  const events = withFaults(history.story, faults, range.toMs).filter(
    (it) => it.atMs >= range.fromMs,
  );
  element('h1').textContent = headline(nodes);
  document.title = `${headline(nodes)} · raftwright`;
  const rate = replyRateAt(history.graphs, atMs);
  element('#rate').textContent =
    rate === null ? '' : `${formatCount(Math.round(rate))} requests per second`;
  element('#live').textContent = frozenAtMs === null ? 'Hold' : 'Back to now';
  momentView.show({ atMs, range, nodes, events, guideUrl });
  showPlots(pageState, atMs);
}

function showPlots({ history, lanes, faults, range }: PageState, atMs: number): void {
  const { ofClients, ofNodes, stretches } = history.graphs;
  const plots: { readonly [name: string]: Plot } = {
    lanes: new LanesPlot(lanes, faults),
    ...graphPlots([...ofClients, ...ofNodes], stretches, faults),
  };
  const mark = element('.moment');
  mark.hidden = frozenAtMs === null;
  for (const canvas of document.querySelectorAll('canvas')) {
    const plot = plots[canvas.dataset['plot'] ?? ''];
    if (plot === undefined) continue;
    const brush = paint(canvas, plot, range, tip);
    canvas.onclick = ({ offsetX }) => freezeAt(brush.timeAt(offsetX));
    mark.style.transform = `translateX(${brush.x(atMs)}px)`;
  }
}

function showPages(nodes: readonly string[]): void {
  const links = nodes.map((node) => {
    const href = feed.pageOf(node);
    return href === null ? shape('span', { class: 'soft' }, node) : shape('a', { href }, node);
  });
  draw(element('#nodes'), [
    shape('a', { href: './', 'aria-current': 'page' }, 'cluster'),
    ...links,
  ]);
}

function showReplyCounts(): void {
  const lastSamplePerProcess = [...feed.samples.values()].flatMap((nodeSamples) =>
    nodeSamples.filter(
      ({ startedMs }, position) => startedMs !== nodeSamples[position + 1]?.startedMs,
    ),
  );
  const tiles = Object.entries(outcomeStyles).map(([outcome, { name }]) => {
    const total = lastSamplePerProcess.reduce(
      (sum, sample) => sum + countReplies(sample, outcome),
      0,
    );
    return shape('div', {}, [shape('strong', {}, formatCount(total)), shape('span', {}, name)]);
  });
  draw(element('#answers'), tiles);
}

function showAge(): void {
  if (feed.head === null) return;
  const silence = element('#silence');
  const ageMs = performance.now() - respondedMs;
  silence.hidden = hasResponded && ageMs < staleMs;
  const text = hasResponded
    ? `The state below is ${Math.round(ageMs / 1000)} s old, because the host is busy or a node does not answer.`
    : `No node has answered since ${formatTime(feed.head.nowMs)}. Below is the last known state. ` +
      'If the run has ended, “raftwright report store/latest” shows the whole run.';
  if (silence.textContent !== text) silence.textContent = text;
}

element('#live').addEventListener('click', () =>
  freezeAt(frozenAtMs === null ? (pageState?.range.toMs ?? null) : null),
);
addEventListener('resize', show);
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', show);
showTips(tip, '#time');

cacheGuide().catch(() => {}); // if caching fails, links load the guide from the node
setInterval(showAge, sampleIntervalMs);
void watch();

/** The browser script of the node page: polls the node each second, and draws its state (src/observe/pages/live.ts). */

import { formatDuration, formatTime, reasonLabels, roleLabels } from '../format.ts';
import type { LiveMember, LiveStatus, PastScrape } from '../live-status.ts';
import { clusterHeight, clusterShapes, roleColour } from './live/cluster.ts';
import { indexTableShapes, logsOf } from './live/logs.ts';
import { nodePlots } from './live/node-plots.ts';
import { Plots } from './live/plots.ts';
import { parseMetrics } from './live/prometheus-text.ts';
import { StatusHistory } from './live/status-history.ts';
import { maxPoints } from './live/time-series.ts';
import { lanesOf } from './live/timeline.ts';
import { element } from './parts/data.ts';
import { drawLogs } from './parts/logs.ts';
import { draw, drawSvg, row, type Shape, shape } from './parts/shapes.ts';
import { showTips, Tip } from './parts/tip.ts';
import { LanesPlot } from './plots/lanes-plot.ts';
import { paint } from './plots/plot.ts';

const pollIntervalMs = 1000;
/** A page in a hidden tab polls less often. */
const hiddenPollIntervalMs = 5000;
/** The timeout of a request. A paused node accepts the connection, but does not answer. */
const timeoutMs = 2500;

const ranges = [
  { minutes: 1, says: '1 min' },
  { minutes: 5, says: '5 min' },
  { minutes: 30, says: '30 min' },
  { minutes: null, says: 'all' },
] as const;

const statusHistory = new StatusHistory();
const tip = new Tip();
const plots = new Plots(nodePlots);
let range: number | null = 5;
let lastStartedMs = 0;

async function fetchPath(path: string, waitMs = timeoutMs): Promise<Response> {
  const signal = AbortSignal.timeout(waitMs);
  const headers = { Accept: path === 'metrics' ? 'text/plain;version=0.0.4' : 'application/json' };
  const response = await fetch(path, { signal, headers, cache: 'no-store' });
  if (!response.ok) throw new Error(`${path}: ${response.status}`);
  return response;
}

async function fetchStatus(): Promise<LiveStatus> {
  const status = (await (await fetchPath('status')).json()) as Partial<LiveStatus>;
  const { node, marks, terms, members, peers, roleChanges, explanation, checks } = status;
  const lists = [terms, members, peers, roleChanges, explanation, checks];
  const isValid = typeof node === 'string' && marks !== undefined && lists.every(Array.isArray);
  if (!isValid) throw new Error('the status response is not from a raftwright node');
  return status as LiveStatus;
}

async function poll(): Promise<void> {
  const [status, metrics] = await Promise.allSettled([
    fetchStatus(),
    fetchPath('metrics').then((response) => response.text()),
  ]);
  if (status.status === 'rejected') {
    statusHistory.recordNoResponse();
    // Add a gap to the plots. This needs the node's clock, which is known only after its first response.
    if (statusHistory.status !== null)
      plots.add(new Map(), statusHistory.nodeMs(performance.now()));
  } else {
    const { startedMs, nowMs } = status.value;
    statusHistory.recordResponse(status.value, performance.now());
    if (lastStartedMs !== 0 && startedMs !== lastStartedMs) plots.add(new Map(), nowMs - 1); // a restart resets the counters
    lastStartedMs = startedMs;
    plots.add(metrics.status === 'fulfilled' ? parseMetrics(metrics.value) : new Map(), nowMs);
  }
  show();
}

/** Backfills the plots with the metrics that the node recorded before the page was opened. */
async function loadRecent(): Promise<void> {
  // Use a longer timeout, because the `/recent` response is large and the request is not retried.
  const response = await fetchPath('recent', 10 * timeoutMs);
  const lines = (await response.text()).split('\n').slice(0, -1);
  for (const line of lines.slice(-maxPoints)) {
    const { atMs, metrics } = JSON.parse(line) as PastScrape;
    plots.add(parseMetrics(metrics), atMs);
  }
}

async function watch(): Promise<never> {
  await loadRecent().catch(() => {}); // `poll` reports a node that does not answer
  for (;;) {
    const startMs = performance.now();
    await poll();
    const remainingMs =
      (document.hidden ? hiddenPollIntervalMs : pollIntervalMs) - (performance.now() - startMs);
    await new Promise((resolve) => setTimeout(resolve, Math.max(100, remainingMs)));
  }
}

function show(): void {
  const { status } = statusHistory;
  if (status === null) {
    element('#silence').textContent =
      'The node has not answered yet. The page polls it every second.';
    return;
  }
  const nowMs = statusHistory.nodeMs(performance.now());
  showHead(status, nowMs);
  showCluster(status);
  showTimeline(status.node, nowMs);
  showLogs(status);
  plots.draw(nowMs);
}

function showHead(status: LiveStatus, nowMs: number): void {
  const { node, role, term, leader, members, uptimeSeconds, startedMs } = status;
  const label = status.haltReason === null ? roleLabels[role] : 'stopped permanently';
  document.title = `${node}: ${label}, term ${term} · raftwright`;
  draw(element('#head'), [
    shape('h1', {}, node),
    shape('span', { class: `role ${roleColour(status)}`, id: 'role' }, label),
    shape('p', { id: 'leader' }, [
      shape('span', {}, `term ${term}, `),
      ...(leader === null || leader === node
        ? [shape('span', {}, leader === null ? 'no leader' : 'this node leads')]
        : [linkTo(leader, members), shape('span', {}, ' leads')]),
    ]),
    shape(
      'p',
      { class: 'soft', title: `since ${new Date(startedMs).toLocaleString()}` },
      `raftwright ${status.version}, process ${status.process}, up ${formatDuration(1000 * uptimeSeconds)}`,
    ),
  ]);
  draw(element('#nodes'), [
    shape('a', { href: './' }, 'cluster'),
    ...members.map(({ node: name }) =>
      name === node
        ? shape('a', { 'aria-current': 'page', href: 'node' }, name)
        : linkTo(name, members),
    ),
  ]);
  const sinceMs = statusHistory.silentSinceMs;
  const silence = element('#silence');
  silence.hidden = sinceMs === null;
  element('main').classList.toggle('stale', sinceMs !== null);
  if (sinceMs === null) return;
  document.title = `${node}: no answer · raftwright`;
  const text =
    `No answer since ${formatTime(sinceMs)}, for ${formatDuration(nowMs - sinceMs)}: ${node} has been stopped, ` +
    'is paused, or cannot be reached. Its last known state is shown below. Retrying every second.';
  if (silence.textContent !== text) silence.textContent = text;
}

/** Renders a node's name, as a link to its page if the port is known. */
function linkTo(node: string, members: readonly LiveMember[]): Shape {
  const port = members.find((member) => member.node === node)?.port ?? null;
  if (port === null) return shape('span', {}, node);
  return shape('a', { href: pageAt(port) }, node);
}

/** The URL of another node's page, on the same host as this page. */
function pageAt(port: number): string {
  return `${location.protocol}//${location.hostname}:${Number(port)}/node`;
}

function showCluster(status: LiveStatus): void {
  drawSvg(element('#cluster'), clusterHeight, (width) => clusterShapes(status, width));
  draw(element('#sight'), progressNoteShapes(status));
  draw(
    element('#explanation'),
    status.explanation.map((line) =>
      shape('li', line.startsWith(' ') ? { class: 'detail' } : {}, line.trim()),
    ),
  );
  draw(
    element('#checks'),
    status.checks.map(({ probe, name, ok, reason }) =>
      shape('li', ok ? {} : { class: 'failed' }, `${probe} ${name}${ok ? '' : `: ${reason}`}`),
    ),
  );
}

/** A note that only the leader tracks replication progress, with a link to the leader. */
function progressNoteShapes({ node, leader, members }: LiveStatus): Shape[] {
  if (members.length === 1 || leader === node) return [];
  if (leader === null) return [shape('span', {}, 'Only a leader tracks replication progress.')];
  return [
    shape('span', {}, 'Only the leader tracks replication progress: see '),
    linkTo(leader, members),
    shape('span', {}, '.'),
  ];
}

function showTimeline(node: string, nowMs: number): void {
  draw(
    element('#ranges'),
    ranges.map(({ minutes, says: label }) =>
      shape(
        'button',
        { 'data-minutes': String(minutes), 'aria-pressed': String(minutes === range) },
        label,
      ),
    ),
  );
  const { changes, silences } = statusHistory;
  const firstMs = changes[0]?.atMs ?? nowMs;
  const knownMs = Math.max(10_000, nowMs - firstMs);
  const rangeMs = range === null ? knownMs : Math.min(knownMs, range * 60_000);
  const shown = { fromMs: nowMs - rangeMs, toMs: nowMs };
  const plot = new LanesPlot(lanesOf(node, changes, silences, nowMs), [], { formatTime });
  paint(element<HTMLCanvasElement>('#timeline'), plot, shown, tip);
  const head = row('th', ['when', 'role', 'term', 'leader', 'why']);
  const latest = changes.slice(-100).toReversed();
  draw(element('#changes'), [
    head,
    ...latest.map(({ atMs, role, term, leader, reason }) =>
      row('td', [
        formatTime(atMs),
        roleLabels[role],
        String(term),
        leader ?? 'none',
        reasonLabels[reason],
      ]),
    ),
  ]);
}

function showLogs(status: LiveStatus): void {
  drawLogs(element('#logs'), logsOf(status));
  draw(element('#figures'), indexTableShapes(status));
}

element('#ranges').addEventListener('click', ({ target }) => {
  const minutes = target instanceof Element ? target.getAttribute('data-minutes') : null;
  if (minutes === null) return;
  range = minutes === 'null' ? null : Number(minutes);
  show();
});
addEventListener('resize', show);
document.addEventListener('visibilitychange', show);
showTips(tip, 'canvas');

void watch();

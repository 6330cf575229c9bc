/**
 * The space-time diagram of a run as a page: time runs to the right, each node has a lane, each
 * message is an arrow. The page's script, browser/diagram.ts, draws it.
 */

import { escapeHtml } from '../../../observe/pages/html.ts';
import { renderPage } from '../../../observe/pages/page.ts';
import type { TraceEvent, TraceHeader } from '../../../observe/trace/format.ts';
import type { DiagramData, Omissions } from './diagram/format.ts';
import { diagramParts, diagramStyle } from './diagram/style.ts';
import { diagramData } from './diagram-data.ts';

export interface Diagram {
  readonly title: string;
  readonly header: TraceHeader;
  /** The trace events, sorted by time. They are iterated only once. */
  readonly events: Iterable<TraceEvent>;
  /** Other pages of the same run. */
  readonly links: readonly { readonly label: string; readonly href: string }[];
}

export function renderDiagram({ title, header, events, links }: Diagram): string {
  const data = diagramData(header, events);
  return renderPage({
    title,
    style: diagramStyle,
    script: 'diagram',
    data,
    body: [
      `<header><h1>${escapeHtml(title)}</h1>${navigation(links)}</header>`,
      notice(data.leftOut),
      controls,
      drawing,
      summary(data),
      table,
    ].join('\n'),
  });
}

function navigation(links: Diagram['links']): string {
  if (links.length === 0) return '';
  const others = links.map(
    ({ label, href }) => `<a href="${escapeHtml(href)}">${escapeHtml(label)}</a>`,
  );
  return `<nav class="pages" aria-label="Pages of this run">${others.join(
    '',
  )}<a aria-current="page">space-time diagram</a></nav>`;
}

function summary({
  messages,
  nodes,
  startUs,
  endUs,
  operations,
  about,
  leftOut,
}: DiagramData): string {
  const lastedMs = (endUs - startUs) / 1000;
  const lasted =
    lastedMs < 1000 ? `${Math.round(lastedMs)} ms` : `${(lastedMs / 1000).toFixed(2)} s`;
  const between = `${count(messages.count, 'message')} between ${count(nodes.length, 'node')}`;
  const facts = [
    `${nodes.length === 1 ? '1 node' : between} in ${lasted}`,
    ...(operations.count > 0 ? [count(operations.count, 'operation')] : []),
    ...about.map(([name, value]) => `${name}: ${value}`),
    ...(leftOut.contents > 0
      ? [`This page truncates ${count(leftOut.contents, 'long value')}.`]
      : []),
  ];
  return `<p class="soft">${facts.map(escapeHtml).join(' · ')}</p>`;
}

/** A note on the data that the page leaves out, or an empty string. */
function notice(leftOut: Omissions): string {
  const parts = [
    leftOut.messages > 0 &&
      `${count(leftOut.messages, 'message')} (in the grey intervals; early messages far from any fault, election or failure are omitted first)`,
    leftOut.nodes > 0 && count(leftOut.nodes, 'node'),
    leftOut.operations > 0 && count(leftOut.operations, 'operation'),
    leftOut.spansOfNodes > 0 && `${count(leftOut.spansOfNodes, 'later change')} of roles and terms`,
    leftOut.marks > 0 && count(leftOut.marks, 'later mark'),
    leftOut.faults > 0 && count(leftOut.faults, 'later fault'),
    leftOut.progressUs > 0 &&
      `log index changes that are closer together than ${leftOut.progressUs / 1000} ms`,
  ].filter((part) => part !== false);
  if (parts.length === 0) return '';
  const text = `The run is too large to show in full. Omitted: ${parts.join('; ')}.`;
  return `<p class="left-out">${escapeHtml(text)}</p>`;
}

function count(number: number, thing: string): string {
  return `${number.toLocaleString('en')} ${thing}${number === 1 ? '' : 's'}`;
}

const controls = `<details id="tools" open><summary>Go to, search, filter</summary><div class="controls">
<fieldset class="jump"><legend>Go to</legend>
<select id="jump" aria-label="Kind of event"></select>
<button type="button" id="first" title="first event (Shift+N)">first</button>
<button type="button" id="previous" title="previous event (P)" aria-label="Previous">◀</button>
<button type="button" id="next" title="next event (N)" aria-label="Next">▶</button>
<form id="go"><select id="go-kind" aria-label="Kind of target">
<option value="ms">time, ms</option><option value="index">log index</option>
<option value="operation">operation</option><option value="term">term</option></select>
<input id="go-value" inputmode="decimal" size="7" aria-label="Target value" autocomplete="off">
<button type="submit">go</button></form></fieldset>
<fieldset><legend>Show only</legend>
<select id="term" aria-label="Term"></select>
<label><input type="checkbox" id="lost"> lost</label>
<input id="search" type="search" size="14" placeholder="text in messages" aria-label="Text in messages" autocomplete="off">
<output id="found" class="soft"></output></fieldset>
</div></details>
<div class="filters"><div class="kinds scroll" id="kinds" role="group" aria-label="Kinds of messages: legend and filter"></div>
<div class="kinds scroll" id="nodes" role="group" aria-label="Nodes: filter"></div></div>`;

const drawing = `<div class="drawing">
<div class="pictures">
${diagramParts.overview}
<div class="zoom">${diagramParts.zoomButtons}
<label title="shade the causal past and future of the selection"><input type="checkbox" id="cone" checked> cause and effect</label>
<output id="seen" class="soft"></output></div>
${diagramParts.plot}
<div class="legend">
${diagramParts.roleKeys}
<span><i class="paused"></i>paused</span>
<span><i style="background:var(--partition)"></i>partition</span>
<span><i class="bar" style="background:var(--ok)"></i>operation: served</span>
<span><i class="bar" style="background:var(--fail)"></i>failed</span>
<span><i class="bar" style="background:var(--info)"></i>unknown</span>
<span><b class="commit">▾</b> commit index</span>
</div>
<p class="soft" id="help">Drag to pan, wheel or pinch to zoom, click to select. Keys: ← → pan, + − zoom, Home/End go to the start/end, 0 shows the whole run, N/P go to the next/previous event of the chosen kind, Enter selects the message nearest to the centre, A selects its response, C selects its cause, Esc clears the selection.</p>
<p class="sr" id="status" aria-live="polite"></p>
</div>
<aside id="detail" aria-label="Selection details"></aside>
</div>`;

const table = `<h2>Events around this moment</h2>
<div class="scroll tall"><table class="events"><thead><tr><th>time</th><th>node</th><th>event</th></tr></thead>
<tbody id="events"></tbody></table></div>`;

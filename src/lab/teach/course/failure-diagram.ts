/**
 * Renders a failure as an HTML sequence diagram, with one row per event. Each label has its own grid cell, so labels
 * cannot overlap. Failures of cluster runs also include an interactive replay of the cluster.
 */

import { momentSection, momentStyle } from '../../../observe/pages/cluster/section.ts';
import { renderGuide } from '../../../observe/pages/guide.ts';
import { escapeHtml } from '../../../observe/pages/html.ts';
import { renderPage } from '../../../observe/pages/page.ts';
import { timelineStyle } from '../../../observe/pages/plot-style.ts';
import type { ReplayData } from '../../show/pages/replay.ts';
import { type Arrow, lanesOf, type NodeState, type Row, rowsOf } from './failure-rows.ts';
import { failureStyle } from './failure-style.ts';
import type { Failure, Stage } from './stage.ts';

const legend = `<p class="soft">Time runs downwards, one row per step. A node's role is drawn only
where a step reveals it, and between two steps that reveal the same role. × marks a lost message.
A dashed arrow is a message in flight: it arrives in a later row, or not before the failure.</p>`;

/** Renders a failed stage as a complete HTML page. */
export function failureDiagram(stage: Stage, failure: Failure): string {
  const { rule, expected, actual } = failure.violation;
  const title = `Stage ${stage.number}: ${stage.title}`;
  const { replay } = failure;
  const lanes = lanesOf(failure);
  const names = lanes.map((lane, at) => renderOnLane('name', at, escapeHtml(lane)));
  const body = [
    `<h1>${escapeHtml(title)}</h1>`,
    renderField('Rule', rule.text),
    renderField('Situation', failure.situation),
    renderField('Expected', expected),
    renderField('Actual', actual),
    renderField('Impact', rule.harm),
    replay === undefined
      ? ''
      : `<div id="cluster"><h2>The cluster at the failure</h2>${momentSection()}</div>`,
    '<h2>The steps</h2>',
    legend,
    `<div class="steps" style="--lanes:${lanes.length}">`,
    `<div class="row head"><div class="lanes">${names.join('')}</div></div>`,
    ...rowsOf(failure).map((row) => drawRow(row, lanes)),
    `<p class="broken">The check fails here: ${escapeHtml(rule.name)}</p>`,
    '</div>',
  ];
  const page = { title, style: failureStyle, body: body.join('\n') };
  if (replay === undefined) return renderPage(page);
  return renderPage({
    ...page,
    style: timelineStyle + momentStyle + failureStyle,
    script: new URL('../../show/pages/browser/replay.js', import.meta.url),
    data: { ...replay, guide: renderGuide() } satisfies ReplayData,
  });
}

function renderField(name: string, text: string): string {
  return `<p class="fact"><span>${name}</span>${escapeHtml(text)}</p>`;
}

/** Renders an element centered on a lane of the sequence diagram. Each lane spans two CSS grid columns. */
function renderOnLane(classes: string, lane: number, html = ''): string {
  return `<div class="${classes}" style="grid-column:${2 * lane + 1}/span 2">${html}</div>`;
}

function drawRow({ step, columns, arrow, label, bars }: Row, lanes: readonly string[]): string {
  const laneIndexOf = ({ lane }: NodeState): number => lanes.indexOf(lane);
  const picture = [
    ...lanes.map((_, at) => renderOnLane('line', at)),
    ...bars.map((bar) => renderOnLane(`bar ${bar.role ?? ''}`, laneIndexOf(bar))),
    label === null
      ? ''
      : renderOnLane(`label ${label.role ?? ''}`, laneIndexOf(label), formatNodeState(label)),
    arrow === null ? '' : drawArrow(arrow, lanes),
  ];
  const cells = [`${step ?? ''}`, ...columns].map((text) => `<span>${escapeHtml(text)}</span>`);
  const classes = step === null ? 'row soft' : arrow === null ? 'row event' : 'row';
  return `<div class="${classes}"><div class="lanes">${picture.join('')}</div>${cells.join('')}</div>`;
}

function formatNodeState({ role, term }: NodeState): string {
  const termLabel = term === null ? [] : [`${role === 'pre-candidate' ? 'for ' : ''}term ${term}`];
  return [...(role === null ? [] : [role]), ...termLabel].join('<br>');
}

function drawArrow({ from, to, body, status }: Arrow, lanes: readonly string[]): string {
  const [start, end] = [lanes.indexOf(from), lanes.indexOf(to)];
  const name = escapeHtml(nameOf(body));
  if (start === end) return renderOnLane('arrow', start, `↺ ${name}`);
  const classes = `arrow ${start < end ? 'right' : 'left'} ${status}`;
  const draw = (columns: string, text: string): string =>
    `<div class="${classes}" style="grid-column:${columns}">${text}</div>`;
  // For a delayed arrival, draw only the arrowhead: the sender is not involved in this row, and may even be down.
  if (status === 'arrives') return draw(`${2 * end + (start < end ? 1 : 2)}`, '');
  return draw(`${2 * Math.min(start, end) + 2}/${2 * Math.max(start, end) + 2}`, name);
}

/** A message's label, short enough to fit between two lanes. */
function nameOf({ type, success, voteGranted }: Arrow['body']): string {
  if (!type.endsWith('Result')) return type;
  const accepted = type === 'AppendEntriesResult' ? success : voteGranted;
  if (type === 'InstallSnapshotResult') return 'result';
  return accepted === true ? 'yes' : 'no';
}

/**
 * Renders a failure as an HTML page: the violated rule, a space-time diagram and a table of the steps that led to it,
 * and for a cluster run an interactive replay.
 */

import { pathToFileURL } from 'node:url';
import { packageFile } from '../../../common/package-file.ts';
import { momentSection, momentStyle } from '../../../observe/pages/cluster/section.ts';
import { renderGuide } from '../../../observe/pages/guide.ts';
import { escapeHtml } from '../../../observe/pages/html.ts';
import { renderPage } from '../../../observe/pages/page.ts';
import { describeEvent } from '../../check/wire/event-text.ts';
import { diagramParts, diagramStyle } from '../../show/pages/diagram/style.ts';
import type { FailureData } from '../../show/pages/replay.ts';
import { diagramOf } from './failure-events.ts';
import type { Failure, Stage } from './stage.ts';

const style = `${diagramStyle}${momentStyle}
body { max-width: 1500px; }
.facts { columns: 28rem 2; gap: 2rem; margin-bottom: .5rem; line-height: 1.35; }
.fact { grid-template-columns: 4.8rem minmax(0, 1fr); white-space: pre-wrap; margin: 0; padding-block: .08rem; }
.fact > .text { color: inherit; }
.facts > * { break-inside: avoid; }
#plot { max-width: max(30rem, var(--steps) * 11rem); }
.zoom { flex-wrap: nowrap; align-items: baseline; min-height: 2.8rem; }
.zoom output { margin-left: .6rem; overflow-wrap: anywhere; }
.events td:last-child { overflow-wrap: anywhere; } .events .event td:last-child { font-weight: 600; }
.broken { border-top: 3px solid var(--down); color: var(--down); }
#cluster { max-width: 72rem; }
`;

const help = `Time runs to the right, one numbered column per step. A node's role is drawn only where a step reveals it, and
between two steps that reveal the same role. Click a step to read it. Drag to pan, and pinch or use Ctrl and the wheel
to zoom. Keys: ← → pan, + − zoom, N/P go to the next/previous step.`;

/** Renders a failed stage as a complete HTML page. */
export function failureDiagram(stage: Stage, failure: Failure): string {
  const { situation, violation, replay } = failure;
  const { rule, expected, actual } = violation;
  const title = `Stage ${stage.number}: ${stage.title}`;
  const taskUrl = pathToFileURL(packageFile(`docs/learn/course/${stage.page}`)).href;
  const { plot, overview, zoomButtons, roleKeys } = diagramParts;
  const body = `<h1>${escapeHtml(title)}</h1>
<div class="facts">
${renderFact('Rule', withCode(rule.text))}${renderFact('Situation', withCode(situation))}
<div>${renderFact('Expected', withCode(expected))}${renderFact('Actual', escapeHtml(actual))}</div>${renderFact('Impact', withCode(rule.harm))}
${renderFact('Task', `<a href="${escapeHtml(taskUrl)}">${escapeHtml(stage.page)}</a>`)}
</div>
<div class="pictures" style="--steps: ${failure.trace.length}">
${plot}
<div class="zoom"><button type="button" id="previous" title="previous step (P)" aria-label="Previous step">◀</button>
<button type="button" id="next" title="next step (N)" aria-label="Next step">▶</button>
${zoomButtons}<output id="seen"></output></div>
${overview}
<div class="legend">${roleKeys}<span><b>○</b> in flight at the failure</span></div>
<p class="soft" id="help">${help}</p>
</div>
<h2>The steps</h2>
<div class="scroll"><table class="events"><thead><tr><th>step</th><th>time</th><th>nodes</th><th>event</th></tr></thead>
<tbody id="events">${renderSteps(failure)}</tbody></table></div>
<p class="broken">The check fails here: ${escapeHtml(rule.name)}</p>
${replay ? `<div id="cluster"><h2>The cluster at the failure</h2>${momentSection()}</div>` : ''}`;
  const data: FailureData = {
    diagram: diagramOf(failure),
    replay: replay ? { ...replay, guide: renderGuide() } : null,
  };
  return renderPage({ title, style, body, script: 'failure', data });
}

/** Escapes a text of the grader, and renders its backticks as code. */
const withCode = (text: string): string =>
  escapeHtml(text).replace(/`([^`]+)`/g, '<code>$1</code>');

function renderFact(name: string, html: string): string {
  return `<p class="fact"><span>${name}</span><span class="text">${html}</span></p>`;
}

function renderSteps({ trace, violation }: Failure): string {
  const rows = trace.map((event, at) => {
    const button = `<button type="button" title="Show this step in the diagram">${at + 1}</button>`;
    const cells = [button, ...describeEvent(event, violation).map(escapeHtml)];
    const attributes = event.kind === 'message' ? '' : ' class="event"';
    return `<tr${attributes}>${cells.map((cell) => `<td>${cell}</td>`).join('')}</tr>`;
  });
  return rows.join('\n');
}

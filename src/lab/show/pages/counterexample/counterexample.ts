/**
 * The page that shows why a history is not linearizable. For each invalid key it has a minimal
 * invalid subset of the history, a partial linearization, and the operation that cannot be linearized after it.
 */

import { escapeHtml } from '../../../../observe/pages/html.ts';
import { renderPage } from '../../../../observe/pages/page.ts';
import { plural } from '../../../model/counts.ts';
import { describeProcess } from '../../../model/workload/manual-process.ts';
import { formatTime } from '../report/formatting.ts';
import type {
  CounterexampleInput,
  NonLinearizableKey,
  ShownDeadEnd,
  ShownOperation,
} from './input.ts';
import { timeline } from './timeline.ts';

/** The maximum number of attempted linearization orders that the page lists per key. */
const maxOrders = 12;

/** Renders the counterexample as a self-contained HTML page. */
export function renderCounterexample(input: CounterexampleInput): string {
  const { title, links, summary, keys, moreKeys } = input;
  const others = links.map(
    ({ label, href }) => `<a href="${escapeHtml(href)}">${escapeHtml(label)}</a>`,
  );
  const contents =
    keys.length < 2
      ? ''
      : `<p>${keys.map(({ key }) => `<a href="#${anchor(key)}">${nameOf(key)}</a>`).join(' · ')}</p>`;
  const more =
    moreKeys === 0
      ? ''
      : `<p class="soft">${plural(moreKeys, 'more key')} not linearizable; not shown here.</p>`;
  return renderPage({
    title: `${title}: counterexample`,
    style: counterexampleStyle,
    script: 'counterexample',
    body: [
      `<nav class="pages">${others.join('')}<a href="counterexample.html" aria-current="page">counterexample</a></nav>`,
      `<h1>${escapeHtml(title)} <span class="verdict invalid">not linearizable</span></h1>`,
      `<p>${escapeHtml(summary)} The operations below are a subset of the history that cannot be linearized. Each must take effect between its invocation and its completion, but in every such order, one result contradicts the register’s value.</p>`,
      legend,
      contents,
      ...keys.map((invalidKey) => section(invalidKey, input.diagram)),
      more,
    ].join('\n'),
  });
}

const legend = `<p class="legend"><span><i class="ok"></i>from invocation to completion</span><span><i class="open"></i>may have happened, at any time or never</span><span><i class="impossible"></i>cannot be linearized</span><span><i class="place"></i>linearization point, numbered in order</span><span><i class="held"></i>register value</span></p>
<p class="soft">Events are ordered from left to right and evenly spaced. Time is not to scale.</p>`;

/** The URL fragment of a key's section. */
function anchor(key: string | null): string {
  return escapeHtml(`key=${encodeURIComponent(key ?? '')}`);
}

function nameOf(key: string | null): string {
  return key === null ? 'The register' : `Key ${escapeHtml(key)}`;
}

function section(invalidKey: NonLinearizableKey, diagram: string | null): string {
  const { key, why, operations, leftOut, deadEnds } = invalidKey;
  const impossible = operations.find(({ isImpossible }) => isImpossible);
  const label = impossible === undefined ? '' : `: ${escapeHtml(impossible.label)}`;
  return `<section class="key" id="${anchor(key)}">
<h2>${nameOf(key)}${label} is impossible</h2>
<p class="why">${escapeHtml(why)}</p>
${timeline(invalidKey, diagram)}
${table(operations, diagram)}
${orders(deadEnds, operations)}
${leftOut.map((line) => `<p class="soft">${escapeHtml(line)}</p>`).join('\n')}
</section>`;
}

function table(operations: readonly ShownOperation[], diagram: string | null): string {
  const ordered = operations
    .filter(({ linearizationPosition }) => linearizationPosition !== null)
    .sort((a, b) => (a.linearizationPosition ?? 0) - (b.linearizationPosition ?? 0));
  const others = operations.filter(
    ({ linearizationPosition, isImpossible }) => linearizationPosition === null && !isImpossible,
  );
  const impossible = operations.filter(({ isImpossible }) => isImpossible);
  const rows = [...ordered, ...impossible, ...others].map((it) => {
    const {
      linearizationPosition,
      label,
      process,
      node,
      invokedMs,
      completedMs,
      valueAfter,
      isImpossible,
    } = it;
    const time = (ms: number | null): string => (ms === null ? '' : formatTime(ms));
    const from = time(invokedMs);
    const link =
      diagram === null || invokedMs === null
        ? from
        : `<a href="${escapeHtml(diagram)}#ms=${invokedMs.toFixed(1)}&amp;operation=${it.id}">${from}</a>`;
    const effect = isImpossible
      ? 'cannot be linearized'
      : linearizationPosition === null
        ? 'not needed in this order'
        : `register holds ${valueAfter ?? ''}`;
    return `<tr${isImpossible ? ' class="impossible"' : ''}><th scope="row">${isImpossible ? '✗' : (linearizationPosition ?? '')}</th><td class="text">${escapeHtml(label)}</td><td class="text">${escapeHtml(describeProcess(process))}</td><td class="text">${escapeHtml(node)}</td><td>${link}</td><td>${it.completedRank === null ? 'open' : time(completedMs)}</td><td class="text">${escapeHtml(effect)}</td></tr>`;
  });
  return `<div class="scroll"><table>
<thead><tr><th>order</th><th class="text">operation</th><th class="text">process</th><th class="text">node</th><th>invoked</th><th>completed</th><th class="text">effect</th></tr></thead>
<tbody>${rows.join('\n')}</tbody></table></div>`;
}

function orders(
  deadEnds: readonly ShownDeadEnd[] | null,
  operations: readonly ShownOperation[],
): string {
  if (deadEnds === null || deadEnds.length === 0) return '';
  const name = (at: number): string => `<b>${escapeHtml(operations[at]?.label ?? '')}</b>`;
  const items = deadEnds.slice(0, maxOrders).map(({ order, registerValue, blocked }) => {
    const before = order.length === 0 ? 'Initially' : `After ${order.map(name).join(', ')}`;
    const next = blocked.map(name).join(' or ');
    return `<li>${before} the register holds ${escapeHtml(registerValue)}; the next operation would have to be ${next}.</li>`;
  });
  const more = deadEnds.length - items.length;
  const rest = more > 0 ? `<p class="soft">and ${plural(more, 'more order')}, none longer</p>` : '';
  const all = deadEnds.length === 1 ? 'The only order' : `All ${deadEnds.length} orders`;
  return `<details class="orders"${items.length <= 4 ? ' open' : ''}><summary>${all}, up to the first contradiction</summary><ol>${items.join('\n')}</ol>${rest}</details>`;
}

/** Styles that only the counterexample page has. */
const counterexampleStyle = `
h1 .verdict { display: inline-block; }
body { overflow-wrap: anywhere; }
section.key { border-top: 1px solid var(--line); padding-top: .4rem; margin-top: 1.6rem; }
.why { font-size: 1.1rem; border-left: 4px solid var(--info); padding: .2rem .8rem; margin: .8rem 0; }
.timeline { margin: .6rem 0; } .timeline svg { font: 13px system-ui, sans-serif; display: block; }
.timeline text { fill: var(--ink); dominant-baseline: middle; }
.timeline .soft { fill: var(--soft); }
.timeline a { text-decoration: none; } .timeline a:hover .label { text-decoration: underline; }
.lane { stroke: var(--line); } .catch { fill: transparent; }
.bar { stroke-width: 1.5; } .bar.ok, .bar.fail { fill: var(--panel); stroke: var(--ok); }
.bar.open { fill: var(--panel); stroke: var(--info); stroke-dasharray: 4 3; }
.bar.impossible { fill: url(#hatch); stroke: var(--info); stroke-width: 2; }
.impossible-back { fill: var(--paper); } .impossible-line { stroke: var(--info); stroke-width: 2; }
.arrow { fill: none; stroke: var(--info); stroke-width: 1.5; }
.timeline .label { font-weight: 600; } .timeline .label.impossible { fill: var(--info); }
.effect { stroke: var(--accent); stroke-dasharray: 2 3; }
.point { fill: var(--accent); } .timeline .place { fill: var(--paper); text-anchor: middle;
  font-size: 12px; font-weight: 600; }
.holds { fill: var(--mark); stroke: var(--line); }
.timeline .held { text-anchor: middle; font-weight: 600; }
.legend i.ok, .legend i.open, .legend i.impossible { height: .7em; width: 1.4em;
  border: 1.5px solid var(--ok); background: var(--panel); }
.legend i.open { border: 1.5px dashed var(--info); border-right: 0; }
.legend i.impossible { border-color: var(--info); background: repeating-linear-gradient(135deg,
  var(--info) 0 1.5px, var(--paper) 1.5px 4px); }
.legend i.place { border-radius: 50%; width: 1em; height: 1em; background: var(--accent); }
.legend i.held { background: var(--mark); border: 1px solid var(--line); width: 1.4em; }
.text { text-align: left; } td.wrap { white-space: normal; }
tr.impossible td, tr.impossible th { color: var(--info); font-weight: 600; }
.orders li { margin: .25rem 0; } .orders b { font-weight: 600; }
@media print { .scroll { overflow: visible; } }
`;

/** The report of a run, with statistics, plots and tables. Only the plots need the page's script. */

import { momentSection } from '../../../../observe/pages/cluster/section.ts';
import { escapeHtml } from '../../../../observe/pages/html.ts';
import { renderPage } from '../../../../observe/pages/page.ts';
import { faultClass, faultLabel } from '../../../../observe/pages/timeline.ts';
import { formatThousands } from '../../../model/counts.ts';
import { isMissed, outcomes, reportData, sampleForPlot } from './data.ts';
import { distribution } from './distribution.ts';
import { outcomeLabels } from './formatting.ts';
import { type Link, type Outcome, outcomeOf, type ReportInput } from './input.ts';
import { errorTable, statisticsNotes, statisticsTable, tiles } from './statistics.ts';
import { reportStyle } from './style.ts';
import { faultTable, leaderTable, messageTable, missedTable, operationTables } from './tables.ts';

/** Renders a run's report as a self-contained HTML page. */
export function renderReport(input: ReportInput): string {
  const { title, verdict } = input;
  const word = verdict === 'valid' ? input.validLabel : verdict;
  const shown = sampleForPlot(input.operations);
  return renderPage({
    title: `${title}: ${verdict}`,
    style: reportStyle,
    script: new URL('../browser/report.js', import.meta.url),
    data: reportData(input, shown),
    body: [
      navigation(input.links),
      `<h1>${escapeHtml(title)} <span class="verdict ${verdict}">${escapeHtml(word)}</span></h1>`,
      ...input.warnings.map((it) => `<p class="warning">${escapeHtml(it)}</p>`),
      violations(input),
      counterexampleLink(input.links),
      ...input.reasons.map((it) => `<pre class="reason">${escapeHtml(it)}</pre>`),
      tiles(input),
      statisticsTable(input),
      statisticsNotes(input),
      checkerStatisticsTable(input),
      notes(input, shown.length),
      input.durationMs > 0 ? timePlots(input) : '',
      distribution(input.operations),
      operationTables(input),
      errorTable(input.operations),
      missedTable(input.bound),
      faultTable(input.faults),
      leaderTable(input.lanes),
      messageTable(input),
      runDetails(input),
    ].join('\n'),
  });
}

/** Renders the navigation bar: the report, followed by links to the run's other pages. */
function navigation(links: readonly Link[]): string {
  const others = links.map(
    ({ label, href }) => `<a href="${escapeHtml(href)}">${escapeHtml(label)}</a>`,
  );
  return `<nav class="pages"><a href="report.html" aria-current="page">report</a>${others.join('')}</nav>`;
}

/** Renders a prominent link to the counterexample, if there is one. */
function counterexampleLink(links: readonly Link[]): string {
  const link = links.find(({ href }) => href === 'counterexample.html');
  if (link === undefined) return '';
  return `<p class="lead"><a href="${link.href}">Why it is not linearizable: see the counterexample</a></p>`;
}

/** Violations of Raft's invariants. They do not affect the verdict, which is about what clients saw. */
function violations({ cluster }: ReportInput): string {
  const items = (cluster?.story ?? [])
    .filter(({ evidence }) => evidence !== undefined)
    .map(
      ({ atMs, text }) =>
        `<li><a href="#ms=${atMs}">${(atMs / 1000).toFixed(2)} s</a>: ${escapeHtml(text)}</li>`,
    );
  if (items.length === 0) return '';
  return `<div class="warning" id="violations">The nodes’ messages violate Raft’s invariants. The verdict above covers only what clients saw.
<ul>${items.join('')}</ul></div>`;
}

/** Renders the table of the workload checker's statistics. */
function checkerStatisticsTable({ checkerStatistics: all }: ReportInput): string {
  if (all.length === 0) return '';
  return `<h2>Checker statistics</h2>\n${namedValues(all)}`;
}

/** Notes on data that the page leaves out. */
function notes({ operations, omitted }: ReportInput, shown: number): string {
  const lines = [...omitted];
  if (shown < operations.length) {
    lines.push(
      `The latency plot shows ${formatThousands(shown)} of ${formatThousands(operations.length)} operations: the slow ones, the unserved ones, and an even sample of the others. The statistics and the other plots cover all operations.`,
    );
  }
  return lines.map((line) => `<p class="soft note">${escapeHtml(line)}</p>`).join('\n');
}

function timePlots(input: ReportInput): string {
  const { operations, bound, sends, lanes } = input;
  const parts = [
    input.cluster === undefined ? '' : `<h2>Cluster state over time</h2>\n${momentSection()}`,
    `<div class="bar" id="bar" hidden><p id="range"></p><button type="button" id="whole" disabled>Whole run</button>
<p class="soft">Drag over a time range to zoom in, double-click to see the whole run. With the keyboard: Tab to the plots, then ← → + − 0.</p></div>`,
    '<noscript><p class="soft">The time plots need JavaScript; statistics and tables do not.</p></noscript>',
    '<div id="plots" role="group" aria-label="What happened over time" tabindex="0">',
  ];
  if (lanes.length > 0) {
    parts.push(
      '<h2>Nodes</h2>',
      laneLegend(input),
      canvas('lanes', 'A lane for each node: its role and term, and when it was down or cut off'),
    );
  }
  if (operations.length > 0) {
    parts.push(
      '<h2>Latency</h2>',
      latencyLegend(input),
      canvas('latency', 'Latency of each operation, at the time of its invocation'),
      '<h2>Throughput</h2>',
      `<p class="legend">${outcomesIn(input)
        .map((outcome) => lineKey(outcome, outcomeLabels[outcome]))
        .join('')}</p>`,
      canvas('rate', 'Operations completed per second, by outcome'),
      '<h2>Availability</h2>',
      `<p class="legend">${lineKey('answered', 'served requests, by invocation time')}${
        bound === null ? '' : '<span><i class="could"></i>servable despite the faults</span>'
      }</p>`,
      canvas('availability', 'The share of operations that were served, over time'),
    );
  }
  if (sends !== null && operations.length > 0) {
    parts.push(
      '<h2>Messages per operation</h2>',
      '<p class="legend"><span>messages between servers, divided by the operations invoked in the same interval</span></p>',
      canvas('messages', 'Messages between servers per operation, over time'),
    );
  }
  parts.push('<div id="graphs"></div>', '</div>');
  return parts.join('\n');
}

function canvas(name: string, label: string): string {
  return `<canvas data-plot="${name}" role="img" aria-label="${escapeHtml(label)}"></canvas>`;
}

function lineKey(name: string, label: string): string {
  return `<span><i class="line ${name}"></i>${label}</span>`;
}

const roleOrder = ['leader', 'follower', 'pre-candidate', 'candidate', 'learner'];
const conditionLabels = [
  ['down', 'down'],
  ['paused', 'paused'],
  ['cut-off', 'cut off from every majority'],
] as const;

function laneLegend({ lanes, whyNoRoles }: ReportInput): string {
  const roles = new Set(lanes.flatMap((lane) => lane.roles.map(({ role }) => role)));
  const conditions = new Set(
    lanes.flatMap((lane) => lane.conditions.map(({ condition }) => condition)),
  );
  const keys = [
    ...roleOrder
      .filter((role) => roles.has(role))
      .map((role) => `<span><i class="${role}"></i>${role}</span>`),
    ...conditionLabels
      .filter(([condition]) => conditions.has(condition))
      .map(([condition, label]) => `<span><i class="${condition}"></i>${label}</span>`),
  ];
  if (roles.size > 0) keys.push('<span>numbers are terms</span>');
  const why = whyNoRoles === null ? '' : `<p class="soft">${escapeHtml(whyNoRoles)}</p>`;
  return `${why}<p class="legend">${keys.join('')}</p>`;
}

/** The outcomes to list in legends. Negative replies are listed only if the run has any. */
function outcomesIn({ operations }: ReportInput): readonly Outcome[] {
  const hasNegativeReplies = operations.some((it) => outcomeOf(it) === 'no');
  return outcomes.filter((outcome) => outcome !== 'no' || hasNegativeReplies);
}

const meanings: { readonly [O in Outcome]: string } = {
  ok: 'ok',
  no: 'negative reply: cas mismatch or missing key',
  fail: 'fail: did not happen',
  info: 'info: may have happened',
};

function latencyLegend(input: ReportInput): string {
  const { faults, operations, diagram } = input;
  const keys = outcomesIn(input).map(
    (outcome) => `<span><i class="dot ${outcome}"></i>${meanings[outcome]}</span>`,
  );
  if (operations.some(isMissed)) {
    keys.push('<span><i class="ring"></i>missed: servable, but not served</span>');
  }
  for (const kind of new Set(faults.map(({ kind }) => kind))) {
    const name = escapeHtml(faultLabel(kind));
    keys.push(`<span><i class="swatch ${faultClass(kind)}"></i>${name}</span>`);
  }
  if (diagram !== null) keys.push('<span>click a dot to see it in the diagram</span>');
  return `<p class="legend">${keys.join('')}</p>`;
}

function runDetails({ settings: all }: ReportInput): string {
  if (all.length === 0) return '';
  return `<h2>Run details</h2>\n${namedValues(all)}`;
}

function namedValues(all: readonly (readonly [name: string, value: string])[]): string {
  const rows = all.map(
    ([name, value]) =>
      `<tr><th scope="row">${escapeHtml(name)}</th><td>${escapeHtml(value)}</td></tr>`,
  );
  return `<table class="facts"><tbody>${rows.join('')}</tbody></table>`;
}

/**
 * The report of a run. Its first screen shows the verdict, the reasons and the timeline; the other plots and the tables
 * are folded. Only the plots need the page's script.
 */

import { momentSection } from '../../../../observe/pages/cluster/section.ts';
import { escapeHtml } from '../../../../observe/pages/html.ts';
import { renderPage } from '../../../../observe/pages/page.ts';
import { reportData, sampleForPlot } from './data.ts';
import { distribution } from './distribution.ts';
import { fold } from './fold.ts';
import type { Link, ReportInput } from './input.ts';
import { errorTable, statisticsNotes, statisticsTable, tiles } from './statistics.ts';
import { reportStyle } from './style.ts';
import { faultTable, leaderTable, messageTable, missedTable, operationTables } from './tables.ts';
import { metricPlots, operationPlots, timeline } from './time-plots.ts';
import { verdictSection } from './verdict.ts';

/** Renders a run's report as a self-contained HTML page. */
export function renderReport(input: ReportInput): string {
  const { title, verdict, operations } = input;
  const shown = sampleForPlot(operations);
  const hasCluster = input.cluster !== undefined && input.durationMs > 0;
  return renderPage({
    title: `${title}: ${verdict}`,
    style: reportStyle,
    script: 'report',
    data: reportData(input, shown),
    body: [
      navigation(input.links),
      verdictSection(input),
      timeline(input),
      tiles(input),
      ...input.omitted.map((line) => `<p class="soft note">${escapeHtml(line)}</p>`),
      '<div id="folds">',
      fold('cluster', 'Cluster state over time', hasCluster ? [momentSection()] : []),
      fold('performance', 'Latency, throughput and availability', [
        operationPlots(input, shown.length),
        distribution(operations),
      ]),
      fold('metrics', 'Metrics of nodes', [metricPlots(input)]),
      fold('statistics', 'Statistics and errors', [
        statisticsTable(input),
        statisticsNotes(input),
        namedValues('<h2>Checker statistics</h2>', input.checkerStatistics),
        errorTable(operations),
        messageTable(input),
      ]),
      fold('operations', 'Slow and unserved operations', [
        operationTables(input),
        missedTable(input.bound),
      ]),
      fold('faults', 'Faults and leaders', [faultTable(input.faults), leaderTable(input.lanes)]),
      fold('run', 'Run details', [namedValues('', input.settings)]),
      '</div>',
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

function namedValues(
  heading: string,
  all: readonly (readonly [name: string, value: string])[],
): string {
  if (all.length === 0) return '';
  const rows = all.map(
    ([name, value]) =>
      `<tr><th scope="row">${escapeHtml(name)}</th><td>${escapeHtml(value)}</td></tr>`,
  );
  return `${heading}<table class="facts"><tbody>${rows.join('')}</tbody></table>`;
}

/**
 * Writes the pages of a run into its directory: the report, the diagram if there is a trace, and
 * the counterexample if the history is not linearizable. The pages link to each other.
 */

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { renderGuide } from '../../../observe/pages/guide.ts';
import { renderCounterexample } from '../pages/counterexample/counterexample.ts';
import { renderDiagram } from '../pages/diagram.ts';
import { renderReport } from '../pages/report/report.ts';
import { counterexampleInput } from './counterexample-input.ts';
import { reportInput } from './report-input.ts';
import type { RunRecord } from './run-record.ts';

const report = { label: 'report', href: 'report.html' };
const diagram = { label: 'space-time diagram', href: 'diagram.html' };
const counterexample = { label: 'counterexample', href: 'counterexample.html' };

/** Writes the run's HTML pages to `directory` and returns their file names. Deletes pages that no longer apply. */
export function writeRunPages(directory: string, run: RunRecord): string[] {
  const hasDiagram = run.trace !== null;
  const hasCounterexample = run.checked?.verdict === 'invalid';
  const diagramUrl = hasDiagram ? diagram.href : null;
  const pages = [
    report,
    ...(hasDiagram ? [diagram] : []),
    ...(hasCounterexample ? [counterexample] : []),
  ];
  const others = (page: { readonly href: string }) => pages.filter((it) => it.href !== page.href);

  const write = (name: string, html: string | null): void => {
    const file = join(directory, name);
    if (html === null) rmSync(file, { force: true });
    else writeFileSync(file, html);
  };
  const { title, trace } = run;
  const links = others(diagram);
  write(diagram.href, trace === null ? null : renderDiagram({ ...trace, title, links }));
  const reported = reportInput(run, others(report), diagramUrl);
  write(report.href, renderReport(reported));
  // The report's event list links to the Raft guide, so write the guide next to the report.
  if (reported.cluster !== undefined) write('guide.html', renderGuide());
  const { checked } = run;
  const nodes = run.hasRoamingClients === true ? [] : run.nodes;
  const input =
    checked === null
      ? null
      : counterexampleInput({ ...run, nodes, checked }, others(counterexample), diagramUrl);
  write(counterexample.href, input === null ? null : renderCounterexample(input));
  return pages.map(({ href }) => href);
}

/** The page of a soak test (many simulations): which seeds ran, how fast, and which failed. */

import { escapeHtml } from '../../../../observe/pages/html.ts';
import { renderPage } from '../../../../observe/pages/page.ts';
import { countByName } from '../../../model/collections.ts';
import { formatThousands, plural } from '../../../model/counts.ts';
import { formatTime } from '../report/formatting.ts';

export interface SoakInput {
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  /** The planned range of seeds, and the number that actually ran. */
  readonly from: number;
  readonly to: number;
  readonly seeds: number;
  readonly failures: readonly SoakFailure[];
  /** The seeds for which the checker could not decide whether the history is linearizable. */
  readonly undecided: readonly number[];
  readonly counts: readonly (readonly [what: string, count: number])[];
  readonly simulatedSeconds: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly traceHash: string;
  /** The command that repeats the soak. */
  readonly command: string;
}

export interface SoakFailure {
  readonly seed: number;
  readonly net: string;
  readonly rule: string;
  readonly node: string | null;
  readonly timeMs: number;
  /** The first line of the failure's description. */
  readonly detail: string;
  /** The failure's pages, relative to this one. Only the first failures have pages. */
  readonly links: readonly { readonly label: string; readonly href: string }[];
}

const maxRows = 500;

const verdictLabels = { valid: 'every rule held', invalid: 'invalid', unknown: 'unknown' } as const;

/** Descriptive labels for the counters in the summary of `raftwright simulate`. */
const counterLabels: { readonly [what: string]: string } = {
  elections: 'elections won',
  committed: 'entries committed',
  ok: 'successful operations',
  fail: 'failed operations (rejected, or cas mismatch)',
  info: 'operations with an unknown outcome',
};

/** Renders the results of a soak test as a self-contained HTML page. */
export function renderSoak(input: SoakInput): string {
  const { verdict, from, to, seeds } = input;
  const planned = to - from + 1;
  const short =
    seeds < planned
      ? `<p class="warning">Only ${formatThousands(seeds)} of ${plural(planned, 'seed')} ran: the failure limit was reached, or the run was interrupted.</p>`
      : '';
  return renderPage({
    title: `Simulations: ${verdict}`,
    style,
    body: `<h1>Simulations: seeds ${from} to ${to} <span class="verdict ${verdict}">${verdictLabels[verdict]}</span></h1>
${short}
${tiles(input)}
${failureTables(input)}
${undecided(input)}
<h2>Totals</h2>
<table><tbody>
${input.counts.map(([what, count]) => row(counterLabels[what] ?? what, formatThousands(count))).join('\n')}
</tbody></table>
<h2>Run details</h2>
<table class="facts"><tbody>
${row('to reproduce', `<code>${escapeHtml(input.command)}</code>`)}
${row('trace hash', `<code>${escapeHtml(input.traceHash)}</code>`)}
${row('duration', `${input.seconds.toFixed(1)} s, ${input.cpuSeconds.toFixed(1)} s of CPU time`)}
</tbody></table>`,
  });
}

function row(name: string, html: string): string {
  return `<tr><th scope="row">${escapeHtml(name)}</th><td>${html}</td></tr>`;
}

function tiles({ seeds, failures, simulatedSeconds, seconds, cpuSeconds }: SoakInput): string {
  const speed = cpuSeconds > 0 ? simulatedSeconds / cpuSeconds : 0;
  const shown: (readonly [string, string])[] = [
    [formatThousands(seeds), seeds === 1 ? 'seed ran' : 'seeds ran'],
    [
      formatThousands(failures.length),
      failures.length === 1 ? 'violated a rule' : 'violated rules',
    ],
    [duration(simulatedSeconds), 'simulated'],
    [formatThousands(Math.round(speed)), 'simulated seconds per CPU second'],
    [seconds > 0 ? (seeds / seconds).toFixed(1) : '', 'seeds per second'],
  ];
  const items = shown.map(([figure, what]) => `<div><strong>${figure}</strong>${what}</div>`);
  return `<div class="tiles">${items.join('')}</div>`;
}

function duration(seconds: number): string {
  if (seconds < 120) return `${seconds.toFixed(0)} s`;
  if (seconds < 7200) return `${(seconds / 60).toFixed(0)} min`;
  return `${(seconds / 3600).toFixed(1)} h`;
}

function failureTables({ failures }: SoakInput): string {
  if (failures.length === 0) return '';
  const byRule = countByName(failures.map(({ net, rule }) => `${net}: ${rule}`));
  const rules = [...byRule]
    .sort(([, a], [, b]) => b - a)
    .map(([name, count]) => row(name, String(count)));
  const rows = failures.slice(0, maxRows).map((failure) => {
    const { seed, net, rule, node, timeMs, detail, links } = failure;
    const pages = links.map(
      ({ label, href }) => `<a href="${escapeHtml(href)}">${escapeHtml(label)}</a>`,
    );
    return `<tr><th scope="row">${seed}</th><td class="text">${pages.join(' ')}</td><td class="text wrap"><strong>${escapeHtml(net)}: ${escapeHtml(rule)}</strong><br>${escapeHtml(detail)}</td><td class="text">${escapeHtml(node ?? '')}</td><td>${formatTime(timeMs)}</td></tr>`;
  });
  const more = failures.length - rows.length;
  const rest = more > 0 ? `<p class="soft">and ${formatThousands(more)} more</p>` : '';
  const without = failures.some(({ links }) => links.length === 0)
    ? '<p class="soft">For seeds without pages, run <code>raftwright simulate --seed N</code> with the other flags unchanged.</p>'
    : '';
  return `<h2>Violated rules</h2>
<table><tbody>${rules.join('\n')}</tbody></table>
<h2>Failing seeds</h2>
<div class="scroll"><table class="failures">
<thead><tr><th>seed</th><th class="text">pages</th><th class="text">rule</th><th class="text">node</th><th>at</th></tr></thead>
<tbody>${rows.join('\n')}</tbody></table></div>${rest}${without}`;
}

function undecided({ undecided: seeds }: SoakInput): string {
  if (seeds.length === 0) return '';
  const shown = seeds.slice(0, 100).join(' ');
  const more = seeds.length > 100 ? ` and ${seeds.length - 100} more` : '';
  return `<h2>Undecided seeds</h2><p>The checker gave up on the histories of ${plural(seeds.length, 'seed')}: ${shown}${more}.</p>`;
}

const style = `
h1 .verdict { display: inline-block; }
.warning { border: 2px solid var(--info); border-radius: .5rem; padding: .6rem .9rem; }
.text { text-align: left; } .wrap { white-space: normal; min-width: 16rem; overflow-wrap: anywhere; }
th[scope=row] { white-space: normal; }
.failures td, .failures th { vertical-align: top; }
.facts td { text-align: left; white-space: normal; overflow-wrap: anywhere; }
`;

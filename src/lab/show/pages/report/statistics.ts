/** Renders a run's statistics: the headline figures, a table for each kind of operation, and explanations. */

import { truncate } from '../../../../observe/pages/format.ts';
import { escapeHtml } from '../../../../observe/pages/html.ts';
import { formatThousands, plural } from '../../../model/counts.ts';
import { formatMs, outcomeLabels, percent, whyAnsweredAnyway } from './formatting.ts';
import {
  type Bound,
  type Outcome,
  outcomeOf,
  type ReportInput,
  type ReportOperation,
} from './input.ts';

/** Renders the headline statistics. */
export function tiles({ statistics, bound, operations }: ReportInput): string {
  const { all, longestWithoutOkMs, messages } = statistics;
  const shown: [figure: string, what: string][] = [];
  if (bound !== null && bound.attainable > 0) {
    shown.push([percent(bound.attainedShare), 'of the servable requests were served']);
  }
  const answered = all.ok + countNegativeReplies(operations);
  const share = percent(answered / Math.max(1, all.invoked));
  shown.push([share, `of ${plural(all.invoked, 'operation')} served`]);
  if (all.latencyMs !== null) {
    const { median, p99 } = all.latencyMs;
    shown.push([formatMs(median), `median latency; p99 ${formatMs(p99)}`]);
  }
  if (operations.length > 0) {
    shown.push([formatMs(longestWithoutOkMs), 'longest gap between successes']);
  }
  if (messages !== null) {
    const figure = messages.serverMessagesPerOperation;
    shown.push([String(Number(figure.toFixed(2))), 'messages between servers per operation']);
  }
  const items = shown.map(([figure, what]) => `<div><strong>${figure}</strong>${what}</div>`);
  return `<div class="tiles">${items.join('')}</div>`;
}

/** Counts negative replies: cas mismatches and missing keys. */
function countNegativeReplies(operations: readonly ReportOperation[]): number {
  return operations.filter((it) => outcomeOf(it) === 'no').length;
}

export function statisticsTable({ statistics, operations }: ReportInput): string {
  const { all, byFunction } = statistics;
  const hasNegativeReplies = countNegativeReplies(operations) > 0;
  const rows = Object.entries({ ...byFunction, all }).map(([name, row]) => {
    const { invoked, ok, fail, info, latencyMs } = row;
    const rowOperations = row === all ? operations : operations.filter(({ f }) => f === name);
    const no = countNegativeReplies(rowOperations);
    const counts = [invoked, ok, ...(hasNegativeReplies ? [no] : []), fail - no, info].map(
      formatThousands,
    );
    const times =
      latencyMs === null
        ? ['', '', '', '']
        : [latencyMs.median, latencyMs.p95, latencyMs.p99, latencyMs.max].map(formatMs);
    const cells = [...counts, ...times].map((cell) => `<td>${cell}</td>`).join('');
    return `<tr><th scope="row">${escapeHtml(name)}</th>${cells}</tr>`;
  });
  return `<div class="scroll"><table class="figures">
<thead><tr><th></th><th>invoked</th><th>ok</th>${hasNegativeReplies ? '<th>negative reply</th>' : ''}<th>fail</th><th>info</th><th>median</th><th>p95</th><th>p99</th><th>max</th></tr></thead>
<tbody>${rows.join('\n')}</tbody>
</table></div>`;
}

/** Renders the notes that explain the statistics. */
export function statisticsNotes({
  statistics,
  bound,
  operations,
  answersAlone,
  forwardsAsClient = false,
}: ReportInput): string {
  const { messages, faults } = statistics;
  const sentences = ['Latencies cover successful operations only.'];
  if (countNegativeReplies(operations) > 0) {
    sentences.push(
      'A negative reply is a compare-and-set mismatch or a missing key. Histories and <code>results.json</code> count that as <code>fail</code>.',
    );
  }
  if (messages !== null) {
    const lost = messages.lost ? `, ${formatThousands(messages.lost)} lost to faults` : '';
    sentences.push(`Messages between servers: ${formatThousands(messages.servers)}${lost}.`);
  }
  const { kills, pauses, restarts, restartMs } = faults;
  const hits = [kills > 0 ? `killed: ${kills}` : '', pauses > 0 ? `paused: ${pauses}` : ''];
  if (kills + pauses > 0) sentences.push(`Nodes ${hits.filter((hit) => hit !== '').join(', ')}.`);
  if (restarts > 0 && restartMs === null) sentences.push(`Restarts: ${restarts}.`);
  if (restartMs !== null) {
    sentences.push(
      `Restarts: ${restarts}; time until <code>init</code> was answered: median ${formatMs(restartMs.median)}, longest ${formatMs(restartMs.max)}.`,
    );
  }
  return `<p>${sentences.join(' ')}</p>${bound === null ? '' : boundText(bound, answersAlone, forwardsAsClient)}`;
}

function boundText(
  { attainable, attained, unattainable, uncertain }: Bound,
  answersAlone: ReportInput['answersAlone'],
  forwardsAsClient: boolean,
): string {
  const servableText =
    attainable === 0
      ? 'No request was servable.'
      : `${formatThousands(attained)} of the ${plural(attainable, 'servable request')} ${attained === 1 ? 'was' : 'were'} served.`;
  const unservableText =
    unattainable.invoked === 0
      ? ''
      : ` ${formatThousands(unattainable.invoked)} ${unattainable.invoked === 1 ? 'was' : 'were'} not servable.`;
  const uncertainText =
    uncertain.invoked === 0
      ? ''
      : ` ${formatThousands(uncertain.invoked)} may or may not have been servable; ${answeredOf(uncertain)}.`;
  const wrong =
    unattainable.answered === 0
      ? ''
      : ` <strong>${formatThousands(unattainable.answered)} of them ${unattainable.answered === 1 ? 'was' : 'were'} served anyway</strong>, ${whyAnsweredAnyway(answersAlone, forwardsAsClient)}.`;
  const criterion =
    answersAlone === true
      ? 'was running'
      : 'had time for two round trips to a majority, through other nodes if necessary';
  return `<p>${servableText} A request is servable if its node ${criterion}, in spite of the faults.${unservableText}${wrong}${uncertainText}</p>`;
}

function answeredOf({ answered }: Bound['uncertain']): string {
  if (answered === 0) return 'none of these was served';
  return `${formatThousands(answered)} of these ${answered === 1 ? 'was' : 'were'} served`;
}

/** The maximum number of rows in the error table. */
const maxErrors = 12;

/** A table of the errors that clients received, with their counts. */
export function errorTable(operations: readonly ReportOperation[]): string {
  const counts = new Map<
    string,
    { outcome: Outcome; error: string; count: number; f: Set<string> }
  >();
  for (const operation of operations) {
    const outcome = outcomeOf(operation);
    if (outcome === 'ok') continue;
    const error = errorKind(operation.error);
    const row = counts.get(`${outcome} ${error}`) ?? { outcome, error, count: 0, f: new Set() };
    row.count++;
    row.f.add(operation.f);
    counts.set(`${outcome} ${error}`, row);
  }
  if (counts.size === 0) return '';
  const sorted = [...counts.values()].sort((a, b) => b.count - a.count);
  const rows = sorted
    .slice(0, maxErrors)
    .map(
      ({ outcome, error, count, f }) =>
        `<tr><th scope="row"><i class="dot ${outcome}"></i>${outcomeLabels[outcome]}</th><td>${formatThousands(count)}</td><td class="text">${escapeHtml([...f].join(', '))}</td><td class="text">${escapeHtml(error)}</td></tr>`,
    );
  const more = sorted.length - rows.length;
  const rest = more > 0 ? `<p class="soft">and ${plural(more, 'more kind')}</p>` : '';
  return `<h2>Errors</h2>
<div class="scroll"><table>
<thead><tr><th></th><th>count</th><th class="text">operations</th><th class="text">error</th></tr></thead>
<tbody>${rows.join('\n')}</tbody></table></div>${rest}`;
}

/** Masks the numbers in an error's text, to group errors that differ only in a value or a node name. */
function errorKind(error: string | null): string {
  const [code, ...words] = truncate(error ?? 'no error message', 80).split(' ');
  return [code, ...words.map((word) => word.replace(/\d+/g, '…'))].join(' ');
}

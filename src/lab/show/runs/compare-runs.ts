/** The main results of runs, side by side. */

import type { RunRecord } from './run-record.ts';

/** A shorter time without a successful operation can be chance. */
const minOutageMs = 250;

const unknown = 'unknown';

const inMs = (ms: number | undefined): string =>
  ms === undefined ? unknown : `${ms < 100 ? ms.toFixed(1) : Math.round(ms)} ms`;

/** A row that needs the nodes' roles. */
const ofRoles =
  (measure: (spans: RoleSpans) => string | number) =>
  ({ roles }: RunRecord): string | number =>
    roles.size === 0 ? unknown : measure([...roles.values()].flat());

type RoleSpans = NonNullable<ReturnType<RunRecord['roles']['get']>>;

const inRole = (spans: RoleSpans, role: string): RoleSpans =>
  spans.filter((span) => span.role === role);

const rows: readonly [name: string, measure: (run: RunRecord) => string | number][] = [
  ['verdict', ({ verdict }) => verdict],
  ['operations', ({ statistics }) => statistics.all.invoked],
  ['with an unknown outcome', ({ statistics }) => statistics.all.info],
  [
    'servable, but not served',
    ({ bound }) => (bound ? bound.attainable - bound.attained : unknown),
  ],
  ['highest term', ofRoles((spans) => spans.reduce((max, { term }) => Math.max(max, term), 0))],
  ['elections under load', ofRoles((spans) => inRole(spans, 'candidate').length)],
  ['terms with a leader', ofRoles((spans) => inRole(spans, 'leader').length)],
  ['time with two leaders', ofRoles((spans) => inMs(overlapMs(inRole(spans, 'leader'))))],
  [`outages of ${minOutageMs} ms or more`, countOutages],
  ['longest outage', ({ statistics }) => inMs(statistics.longestWithoutOkMs)],
  ['median latency', ({ statistics }) => inMs(statistics.all.latencyMs?.median)],
  ['p99 latency', ({ statistics }) => inMs(statistics.all.latencyMs?.p99)],
  [
    'messages per operation',
    ({ statistics }) => statistics.messages?.serverMessagesPerOperation.toFixed(1) ?? unknown,
  ],
];

/** Returns a row for each result: its name, and its value in each run. */
export function compareRuns(runs: readonly RunRecord[]): string[][] {
  return rows.map(([name, measure]) => [name, ...runs.map((run) => String(measure(run)))]);
}

/** The time that more than one of the spans covers. */
function overlapMs(spans: RoleSpans): number {
  let [totalMs, coveredMs, countedMs] = [0, Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY];
  for (const { fromMs, toMs } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, coveredMs);
    totalMs += Math.max(0, endMs - Math.max(fromMs, countedMs));
    countedMs = Math.max(countedMs, endMs);
    coveredMs = Math.max(coveredMs, toMs);
  }
  return totalMs;
}

function countOutages({ events }: RunRecord): number {
  const ofClients = events.filter(({ process }) => process !== 'nemesis');
  const isBound = (at: number): boolean => at === 0 || at === ofClients.length - 1;
  const timesMs = ofClients
    .filter(({ type }, at) => type === 'ok' || isBound(at))
    .map(({ time }) => time / 1e6);
  return timesMs.filter((ms, at) => ms - (timesMs[at - 1] ?? ms) >= minOutageMs).length;
}

/** Log warnings and doctor findings about slow peer links. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { LinkMeasures } from '../../../../src/replica/index.ts';
import type { Link, Report } from '../../../../src/store/api/doctor.ts';
import { formatResult, resultOf } from '../../../../src/store/cli/ctl/doctor.ts';
import { Backlogs, pollMs } from '../../../../src/store/server/doctor/backlogs.ts';
import { diagnose } from '../../../../src/store/server/doctor/diagnose.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { threeReports, unreachable } from './reports.ts';

const linkOf = (from: string, to: string, overrides: Partial<Link> = {}): Link => ({
  from,
  to,
  roundTripMicros: 300,
  waitingBytes: 0,
  backlogMs: 0,
  fullMs: 0,
  bytesPerSecond: 0,
  ...overrides,
});

/** The state of a link for some seconds. Null means that the peer is unresponsive. */
type Phase = readonly [seconds: number, link: Partial<LinkMeasures> | null];

const idle = {
  roundTripMs: 1,
  responseTimeoutMs: 2,
  waitingBytes: 0,
  backlogMs: 0,
  bytesPerSecond: null,
};

/** The log of a member after its link has gone through these phases. */
function logAfter(...phases: readonly Phase[]): string[] {
  const lines: string[] = [];
  const problems = new Problems(new VirtualClock(), (_, text) => void lines.push(text));
  const backlogs = new Backlogs(problems);
  for (const [seconds, link] of phases) {
    const links = new Map(link === null ? [] : [['n3', { ...idle, ...link }]]);
    for (let ms = 0; ms < 1000 * seconds; ms += pollMs) backlogs.poll(links);
  }
  return lines;
}

const [warning, end] = ['a link is too slow for the load', 'a problem has ended'];

const full = { waitingBytes: 900_000, backlogMs: 1000 };

test('a frequently saturated link is logged once, and again when it recovers', () => {
  const busy = Array.from({ length: 50 }, (_, at): Phase => (at % 2 === 0 ? [1, full] : [4, {}]));
  assert.deepEqual(logAfter(...busy), [warning]);
  assert.deepEqual(logAfter(...busy, [15, {}], [1, full]), [warning, end]);
  assert.deepEqual(logAfter(...busy, [15, null]), [warning, end]);
});

test('queueing delay on a saturated link is not mistaken for network latency', () => {
  assert.deepEqual(logAfter([1, {}], [60, { ...full, roundTripMs: 400 }]), [warning]);
});

test('a link that keeps up with its load causes no warning', () => {
  const far = { roundTripMs: 600 };
  const cases: Record<string, Phase[]> = {
    'one large write': [[2, full]],
    'a member that returns from a pause': [
      [9, null],
      [0.5, { ...full, backlogMs: 9000 }],
    ],
    'a fast link under heavy load': [[60, { waitingBytes: 8e6, backlogMs: 80 }]],
    'a high-latency link during TCP slow start': [[60, { ...full, ...far, backlogMs: 3000 }]],
    'a link whose latency has increased': [
      [1, {}],
      [1, far],
      [60, { ...full, ...far }],
    ],
    'small writes that wait for a lost packet': [[60, { waitingBytes: 3000, backlogMs: 1500 }]],
  };
  for (const [name, phases] of Object.entries(cases)) {
    assert.deepEqual(logAfter(...phases), [], name);
  }
});

const headlines = (reports: readonly Report[]): string[] =>
  diagnose(reports).findings.map(({ severity, what }) => `${severity}: ${what}`);

const slowLinkProblem = (peer: string) => ({
  kind: 'link',
  peer,
  what: warning,
  cause: 'c',
  remedy: 'r',
});

test('the doctor notes a briefly saturated link with its measurements', () => {
  const links = [linkOf('n1', 'n3', { fullMs: 1750, bytesPerSecond: 480_000 })];
  const { verdict, findings } = diagnose(threeReports({}, { n1: { links } }));
  assert.deepEqual(
    [verdict, ...findings.flatMap(({ what, cause }) => [what, cause])],
    [
      'well',
      'The link from n1 to n3 was briefly saturated',
      'the link was saturated for 2 of the last 30 s, and carried about 3.8 Mbit/s',
    ],
  );
});

test('the doctor merges all slow links from one member into one finding', () => {
  assert.deepEqual(
    headlines(
      threeReports({}, { n1: { problems: [slowLinkProblem('n2'), slowLinkProblem('n3')] } }),
    ),
    ['attention: The links from n1 to n2 and n3 are too slow for the load'],
  );
});

test('the doctor does not report the link to a dead member as slow', () => {
  const reports = threeReports(
    { sees: { n3: unreachable } },
    { n1: { problems: [slowLinkProblem('n3')] } },
  );
  assert.deepEqual(headlines(reports.slice(0, 2)), ['attention: n3 is unreachable']);
});

test('the doctor treats a delayed commit as an outage unless slow links explain it', () => {
  const verdictWith = (...slow: string[]): string => {
    const links = slow.map((to) => linkOf('n1', to, full));
    return diagnose(threeReports({}, { n1: { isStuck: true, links } })).verdict;
  };
  assert.deepEqual([verdictWith('n2', 'n3'), verdictWith('n3')], ['well', 'broken']);
});

test('the doctor shows every measured round-trip time between members', () => {
  const far = { roundTripMicros: 600_000 };
  const reports = threeReports(
    {},
    {
      n1: { links: [linkOf('n1', 'n2'), linkOf('n1', 'n3', far)] },
      n3: { links: [linkOf('n3', 'n1', far)] },
    },
  );
  const result = resultOf({ reports, failures: [], foreignEndpoints: [] });
  assert.equal(result.verdict, 'well');
  assert.deepEqual(formatResult(result, 100).split('\n\n')[2]?.split('\n'), [
    'ROUND TRIP  n1      n2      n3',
    'n1          -       0.3 ms  600 ms',
    'n2          -       -       -',
    'n3          600 ms  -       -',
  ]);
});

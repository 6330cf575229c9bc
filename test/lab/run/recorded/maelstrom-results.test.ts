/**
 * Tests that the reasons for Maelstrom's verdict reach the user. Maelstrom 0.2.4 wrote the files in `maelstrom-results/`,
 * for deliberately faulty nodes or without one of its programs. Only their whitespace was changed.
 */

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readMaelstromOutcome } from '../../../../src/lab/cli/maelstrom-presets/maelstrom-outcome.ts';
import { reportCommand } from '../../../../src/lab/cli/report-command.ts';
import { RunFiles } from '../../../../src/lab/run/recorded/files.ts';
import { runLikeProcess } from '../../../cli/run-in-process.ts';
import { repositoryFile } from '../../../support/process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-maelstrom-results-'));
after(() => rmSync(scratch, { recursive: true }));

function fixture(name: string): string {
  return readFileSync(
    repositoryFile(`test/lab/run/recorded/maelstrom-results/${name}.edn`),
    'utf8',
  );
}

/** Creates a run with the given `results.edn`. Its history is valid, so every reason is Maelstrom's. */
function runWith(results: string): string {
  const directory = mkdtempSync(join(scratch, 'run-'));
  cpSync(repositoryFile('test/lab/run/recorded/maelstrom'), directory, { recursive: true });
  writeFileSync(join(directory, 'results.edn'), results);
  return directory;
}

const outcomeOf = (directory: string) => readMaelstromOutcome(new RunFiles(directory));
const pageOf = (directory: string) => readFileSync(join(directory, 'report.html'), 'utf8');

const cases: readonly (readonly [name: string, status: number, ...reasons: RegExp[]])[] = [
  ['no-gnuplot', 2, /perf\/latency-graph is unknown: .*verify gnuplot is installed.*No such file/],
  ['no-graphviz', 2, /workload is unknown: .*Cannot run program \S+dot\S+ error=2/],
  [
    'no-cas',
    1,
    /stats\/by-f\/cas is invalid: no operation succeeded \(19 fail, 0 info\)/,
    /availability is invalid: :ok-fraction 0\.65/,
  ],
  ['lost-writes', 1, /workload\/results\/0\/linearizable is invalid: .*read 2 from register 3/],
  ['echo', 1, /workload is invalid: :errors \(first of 30\) .*Please echo 122/],
  ['broadcast', 1, /workload is invalid:.*\n {2}:lost \[7 9 12 /s],
  ['kafka', 1, /workload is invalid:.*\n {2}:bad-error-types \[:inconsistent-offsets\]/s],
  ['txn-list-append', 1, /:anomaly-types \[:G-single-item :G0 :incompatible-order\]/],
  ['unique-ids', 1, /:duplicated-count 33/],
  ['pn-counter', 1, /:final-reads \[141\]\n {2}:acceptable \[\[-28 -28\]\]/],
  ['g-set-no-read', 1, /stats\/by-f\/read is invalid/, /workload is unknown:.*:stable-count 0/s],
  ['malformed-replies', 1, /stats\/by-f\/txn is invalid/, /:empty-transaction-graph/],
];

for (const [name, expectedStatus, ...expected] of cases) {
  test(`report, report.html and maelstrom/run give the reasons in ${name}.edn`, () => {
    const directory = runWith(fixture(name));
    const { status, out } = runLikeProcess(reportCommand, directory);
    assert.equal(status, expectedStatus, out);
    const { reasons } = outcomeOf(directory).results;
    assert.equal(reasons.length, expected.length, reasons.join('\n'));
    for (const text of [out, pageOf(directory), reasons.join('\n')]) {
      for (const reason of expected) assert.match(text, reason);
    }
    for (const line of reasons.join('\n').split('\n')) assert.ok(line.length <= 300, line);
  });
}

test('markup and control characters from a node are escaped in the reasons', () => {
  const directory = runWith(fixture('echo'));
  const { out } = runLikeProcess(reportCommand, directory);
  assert.ok(out.includes('<script>alert(1)</script>\\u001b[31m'), out);
  assert.ok(pageOf(directory).includes('&lt;script&gt;alert(1)&lt;/script&gt;\\u001b[31m'));
  assert.ok(!pageOf(directory).includes('<script>alert'));
});

test('client exceptions are reported as a reason by report, and as a node warning by maelstrom/run', () => {
  const directory = runWith(fixture('malformed-replies'));
  const { out } = runLikeProcess(reportCommand, directory);
  assert.match(out, /^Maelstrom: 18 client exceptions, such as: Malformed RPC response/m);
  assert.match(
    outcomeOf(directory).findings.nodeWarnings[0]?.text ?? '',
    /^Malformed RPC response/,
  );
});

test('only five failures of a checker are described, invalid before unknown', () => {
  const keys = Array.from(
    { length: 100 },
    (_, key) => `${key} {:valid? ${key < 99 ? ':unknown' : 'false'}}`,
  );
  const results = `{:workload {:valid? false, :results {${keys.join(', ')}}}, :valid? false}`;
  assert.deepEqual(outcomeOf(runWith(results)).results.reasons, [
    'workload/results/99 is invalid',
    ...[0, 1, 2, 3].map((key) => `workload/results/${key} is unknown`),
    'workload has 95 more failures; see results.edn',
  ]);
});

test('an invalid part of a valid result is not a reason', () => {
  // Jepsen tolerates that kafka's `crash` operations never succeed.
  const stats = '{:valid? true, :by-f {:crash {:valid? false, :ok-count 0}}}';
  const { results } = outcomeOf(
    runWith(`{:stats ${stats}, :availability {:valid? false, :ok-fraction 0.9}, :valid? false}`),
  );
  assert.deepEqual(results.reasons, ['availability is invalid: :ok-fraction 0.9']);
  assert.equal(results.lacksOnlyAvailability, true);
  assert.equal(outcomeOf(runWith(fixture('no-cas'))).results.lacksOnlyAvailability, false);
});

for (const [what, results, message] of [
  ['empty', '', /results\.edn is empty/],
  ['truncated', fixture('no-cas').slice(0, 200), /results\.edn is truncated or malformed: line 4/],
  ['without a verdict', '{}', /results\.edn is not a map with a :valid\? verdict/],
] as const) {
  test(`report and maelstrom/run reject a results.edn that is ${what}`, () => {
    const directory = runWith(results);
    const { status, err } = runLikeProcess(reportCommand, directory);
    assert.equal(status, 254);
    assert.match(err, message);
    const { verdict, reasons } = outcomeOf(directory).results;
    assert.equal(verdict, 'aborted');
    assert.match(reasons.join('\n'), message);
  });
}

/** Tests that a failure's sequence diagram agrees with its trace, for both cluster and single-node tests. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { wholeCluster } from '../../../../src/lab/teach/course/cluster/stage.ts';
import { failureDiagram } from '../../../../src/lab/teach/course/failure-diagram.ts';
import { lanesOf, type Row, rowsOf } from '../../../../src/lab/teach/course/failure-rows.ts';
import type { Failure } from '../../../../src/lab/teach/course/stage.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { Chromium, withoutChromium } from '../../../support/browser/chromium.ts';
import { isDeep } from '../../../support/tiers.ts';
import { temporaryDirectory } from '../../../system/package/packed.ts';
import { clusterFailures } from './cluster-mistakes.ts';
import { mistakes } from './mistakes/index.ts';
import { shortRaft } from './short-raft.ts';

const failures: Failure[] = [];

before(async () => {
  failures.push(...(await clusterFailures()));
  for (const { stage, replacements } of mistakes.filter((_, at) => isDeep || at % 4 === 0)) {
    const failure = await stages[stage]?.check(shortRaft(replacements));
    if (failure) failures.push(failure);
  }
});

const textOf = (rows: readonly Row[]): string => rows.map((it) => it.columns.join(' ')).join('\n');

test('the failure diagram has a lane for every node that the failure mentions', () => {
  assert.ok(failures.some((failure) => lanesOf(failure).includes('n5')));
  for (const failure of failures) {
    const text = `${failure.situation}\n${failure.violation.message}\n${textOf(rowsOf(failure))}`;
    // Skip quoted names such as "n1", which are object keys rather than mentions of a node.
    for (const node of text.match(/(?<!")\bn\d+\b/g) ?? [])
      assert.ok(lanesOf(failure).includes(node), text);
  }
});

test('the failure diagram orders node lanes numerically', () => {
  const failure = { ...(failures[0] ?? assert.fail()), situation: 'n20 and n10 ask n2.' };
  const lanes = lanesOf(failure).filter((lane) => /^n(2|10|20)$/.test(lane));
  assert.deepEqual(lanes, ['n2', 'n10', 'n20']);
});

/** Parses a node's role and term from a row's text: `leader 3`, `down`, or `? 3` if only the term is known. */
function revealedState({ step, columns: [, route, what] }: Row, node: string): string | null {
  if (step === null) return null;
  if (what === `the grader crashes ${node}`) return 'down';
  if (what.startsWith(`${node} restarts`)) return 'starts';
  const leaderMatch = new RegExp(`${node}(?: now|, which)? leads term (\\d+)`).exec(what);
  if (leaderMatch !== null) return `leader ${leaderMatch[1]}`;
  const [, type, term] = /^([A-Z]\w+) .*?\bterm=(\d+)/.exec(what) ?? [];
  const isSuccess = /(success|voteGranted)=true/.test(what);
  if (
    type === undefined ||
    !route.startsWith(`${node} `) ||
    (type === 'PreVoteResult' && isSuccess)
  )
    return null;
  if (type.endsWith('Result')) return `${isSuccess ? 'follower' : '?'} ${term}`;
  return `${{ RequestVote: 'candidate', PreVote: 'pre-candidate' }[type] ?? 'leader'} ${term}`;
}

test('the failure diagram draws only roles and terms that the trace reveals', () => {
  for (const failure of failures) {
    const rows = rowsOf(failure);
    for (const node of lanesOf(failure)) {
      const revealedStates = rows.map((row) => revealedState(row, node));
      for (const [at, { bars }] of rows.entries()) {
        const drawn = bars
          .filter(({ lane }) => lane === node)
          .map(({ role, term }) => `${role ?? '?'} ${term ?? ''}`.trim());
        const context = `${node} in row ${at + 1}:\n${textOf(rows)}`;
        const here = revealedStates[at];
        if (here && !here.startsWith('?')) assert.deepEqual(drawn, [here], context);
        for (const drawnState of drawn) {
          const agrees = (it: string | null | undefined): boolean =>
            it === drawnState || it === drawnState.replace(/^\S+/, '?');
          assert.ok(agrees(revealedStates.slice(0, at + 1).findLast(Boolean)), context);
          assert.ok(
            drawnState === 'down' || agrees(revealedStates.slice(at).find(Boolean)),
            context,
          );
        }
      }
    }
  }
});

test("the failure diagram draws each lane's messages in chronological order", () => {
  let delayedCount = 0;
  for (const failure of failures) {
    const rows = rowsOf(failure);
    const times = new Map<string, number>();
    const touch = (lane: string, ms: number): void => {
      assert.ok(
        lane === 'clients' || ms >= (times.get(lane) ?? 0),
        `${lane} at ${ms} ms:\n${textOf(rows)}`,
      );
      times.set(lane, ms);
    };
    for (const { step, columns, arrow } of rows) {
      const event = failure.trace[(step ?? 0) - 1];
      if (arrow?.status === 'arrives') {
        touch(arrow.to, Number.parseInt(columns[0], 10));
        delayedCount += 1;
      }
      if (arrow === null || event?.kind !== 'message') continue;
      assert.equal(arrow.status === 'lost', columns[2].endsWith('(lost)'));
      if (arrow.from.startsWith('n')) touch(arrow.from, event.atMs);
      if (arrow.status === 'delivered') touch(arrow.to, Number(event.arrivesMs));
    }
  }
  assert.ok(delayedCount > 0);
});

/** Finds overlapping text. It skips the cluster view, whose event list scrolls behind other text. */
const overlaps = `(() => {
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const boxes = [];
  while (walker.nextNode()) {
    const range = document.createRange();
    range.selectNode(walker.currentNode);
    const node = walker.currentNode;
    if (node.parentElement.closest('#cluster') !== null) continue;
    if (node.data.trim() !== '') for (const box of range.getClientRects()) boxes.push({ node, box });
  }
  const meet = (a, b) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
  return boxes.flatMap((a, at) => boxes.slice(at + 1)
    .filter((b) => a.node !== b.node && meet(a.box, b.box))
    .map((b) => a.node.data + ' | ' + b.node.data));
})()`;

test('labels in the failure diagram do not overlap', { skip: withoutChromium }, async (t) => {
  const browser = Chromium.launch();
  t.after(() => browser.close());
  const file = join(temporaryDirectory(), 'diagram.html');
  const longest = failures.toSorted((a, b) => b.trace.length - a.trace.length);
  for (const [at, failure] of longest.filter((_, at) => at % 6 === 0).entries()) {
    writeFileSync(file, failureDiagram(wholeCluster(), failure));
    const viewport = { width: at % 2 === 0 ? 1400 : 400, height: 900, scheme: 'light' } as const;
    const page = await browser.open(pathToFileURL(file).href, viewport);
    assert.deepEqual(await page.evaluate(overlaps), []);
    assert.deepEqual(page.errors, []);
    await page.close();
  }
});

test('the HTML report of a failed cluster test opens its replay at the violation', {
  skip: withoutChromium,
}, async (t) => {
  const withoutElectionRestriction = shortRaft([[' || !(isLater || isAsLong)', '']]);
  const failure = (await wholeCluster().check(withoutElectionRestriction)) ?? assert.fail();
  const [, leader, term] = /(n\d), the leader of term (\d+)/.exec(failure.violation.expected) ?? [];
  const file = join(temporaryDirectory(), 'diagram.html');
  writeFileSync(file, failureDiagram(wholeCluster(), failure));
  const browser = Chromium.launch();
  t.after(() => browser.close());

  const viewport = { width: 1400, height: 900, scheme: 'light' } as const;
  const page = await browser.open(`${pathToFileURL(file)}#cluster`, viewport);

  const text = (selector: string): Promise<string> =>
    page.evaluate(`document.querySelector('#cluster ${selector}').textContent`);
  assert.match(await text('#story [aria-current]'), /Violation of leader-completeness/);
  assert.match(await text('#picture'), new RegExp(`${leader}\\s*term ${term}\\s*leader`));
  assert.deepEqual(page.errors, []);
});

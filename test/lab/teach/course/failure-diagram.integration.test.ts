/** Tests that a failure's space-time diagram agrees with its trace, for both cluster and single-node tests. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { describeEvent } from '../../../../src/lab/check/wire/event-text.ts';
import { Model } from '../../../../src/lab/show/pages/browser/diagram/model.ts';
import { wholeCluster } from '../../../../src/lab/teach/course/cluster/stage.ts';
import { failureDiagram } from '../../../../src/lab/teach/course/failure-diagram.ts';
import { diagramOf } from '../../../../src/lab/teach/course/failure-events.ts';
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

type Row = ReturnType<typeof describeEvent>;

const rowsOf = ({ trace, violation }: Failure): Row[] =>
  trace.map((event) => describeEvent(event, violation));
const textOf = (rows: readonly Row[]): string => rows.map((it) => it.join(' ')).join('\n');
const lanesOf = (failure: Failure): readonly string[] => diagramOf(failure).nodes;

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
function revealedState([, route, what]: Row, node: string): string | null {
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
  if (type === 'PreVote') return 'preCandidate';
  if (type.endsWith('Result')) return `${isSuccess ? 'follower' : '?'} ${term}`;
  return `${type === 'RequestVote' ? 'candidate' : 'leader'} ${term}`;
}

/** The state that the diagram draws for a node in a step, in the notation of `revealedState`; empty if there is none. */
function drawnStates(model: Model, lane: number, step: number): string[] {
  const { role, term } = model.spanAt(lane, step + 0.5) ?? assert.fail();
  if (role === 'down') return ['down'];
  if (role === 'unknown') return ['starts'];
  if (role === 'unseen') return term < 0 ? [] : [`? ${term}`];
  return [term < 0 ? role : `${role} ${term}`];
}

test('the failure diagram draws only roles and terms that the trace reveals', () => {
  for (const failure of failures) {
    const rows = rowsOf(failure);
    const model = new Model(diagramOf(failure));
    for (const [lane, node] of model.nodes.entries()) {
      const revealedStates = rows.map((row) => revealedState(row, node));
      for (const at of rows.keys()) {
        const drawn = drawnStates(model, lane, at);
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
    const model = new Model(diagramOf(failure));
    const sends = failure.trace.filter((event) => event.kind === 'message');
    assert.equal(model.messages.count, sends.length);
    const ends = sends.flatMap((event, at) => {
      const { atMs, arrivesMs, message } = event;
      const [sent = 0, received = 0] = [model.messages.sentMs[at], model.messages.endMs[at]];
      assert.equal(Math.floor(sent), failure.trace.indexOf(event));
      const fate = arrivesMs === null ? 'lost' : arrivesMs === Infinity ? 'inFlight' : 'received';
      assert.equal(model.fateOf(at), fate);
      if (Math.floor(received) > Math.floor(sent)) delayedCount += 1;
      return [
        ...(message.src.startsWith('n') ? [{ lane: message.src, x: sent, ms: atMs }] : []),
        ...(fate === 'received'
          ? [{ lane: message.dest, x: received, ms: Number(arrivesMs) }]
          : []),
      ];
    });
    const times = new Map<string, number>();
    for (const { lane, ms } of ends.sort((a, b) => a.x - b.x)) {
      assert.ok(ms >= (times.get(lane) ?? 0), `${lane} at ${ms} ms:\n${textOf(rowsOf(failure))}`);
      times.set(lane, ms);
    }
  }
  assert.ok(delayedCount > 0);
});

/** Redraws the diagram, and returns its texts with their boxes, except those behind the node names. */
const canvasTexts = `(async () => {
  const { canvas, scene } = diagram.canvases;
  const context = canvas.getContext('2d');
  const texts = [];
  context.fillText = (text, x, y) => {
    const size = context.measureText(text);
    const [left, right] = [x - size.actualBoundingBoxLeft, x + size.actualBoundingBoxRight];
    const [top, bottom] = [y - size.actualBoundingBoxAscent, y + size.actualBoundingBoxDescent];
    if (text !== '' && left >= scene.layout.left) texts.push({ text, left, right, top, bottom });
  };
  await new Promise(requestAnimationFrame);
  texts.length = 0;
  diagram.canvases.scheduleDraw();
  await new Promise(requestAnimationFrame);
  delete context.fillText;
  return texts;
})()`;

const overlaps = `${canvasTexts}.then((texts) => {
  const meet = (a, b) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
  return texts.flatMap((a, at) => texts.slice(at + 1).filter((b) => meet(a, b)).map((b) => a.text + ' | ' + b.text));
})`;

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
    assert.equal(await page.overflow(), 0);
    assert.deepEqual(page.errors, []);
    await page.close();
  }
});

test('on a small laptop, the failure page opens on the last step with labelled messages, and a click selects another', {
  skip: withoutChromium,
}, async (t) => {
  const isSecondVote = ({ violation, replay }: Failure): boolean =>
    violation.rule.name === 'no-second-vote' && replay !== undefined;
  const failure = failures.find(isSecondVote) ?? assert.fail();
  const rows = rowsOf(failure);
  const file = join(temporaryDirectory(), 'diagram.html');
  writeFileSync(file, failureDiagram(wholeCluster(), failure));
  const browser = Chromium.launch();
  t.after(() => browser.close());

  const viewport = { width: 1366, height: 650, scheme: 'light' } as const;
  const page = await browser.open(pathToFileURL(file).href, viewport);

  const caption = `document.querySelector('#seen')`;
  const isShown = (step: number): string =>
    `${caption}.textContent.startsWith('Step ${step},') && ${caption}.textContent.endsWith(${JSON.stringify(rows[step - 1]?.[2])})`;
  await page.until(isShown(rows.length));
  assert.ok(await page.evaluate(`${caption}.getBoundingClientRect().bottom <= innerHeight`));
  const texts = (await page.evaluate<{ text: string }[]>(canvasTexts)).map(({ text }) => text);
  for (const label of [/^vote\? t\d+$/, /^yes t\d+$/, /^The check fails here: no-second-vote$/])
    assert.ok(
      texts.some((text) => label.test(text)),
      `${label} in ${texts.join(' | ')}`,
    );
  assert.ok(!(await page.evaluate<string>('document.body.innerText')).includes('`'));
  assert.ok(
    await page.evaluate(`!!document.querySelector('a[href*="12-"]')`),
    'a link to the task',
  );
  await page.send('Input.dispatchKeyEvent', { type: 'keyDown', key: 'p', text: 'p' });
  await page.until(isShown(rows.length - 1));
  await page.click('#previous');
  await page.until(isShown(rows.length - 2));
  await page.click('#events button');
  await page.until(`${isShown(1)} && diagram.canvases.scene.view.fromMs <= 0`);
  assert.deepEqual(page.errors, []);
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

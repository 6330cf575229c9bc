/** The stages accept every correct Raft, and blame the right rule for each classic mistake. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../../src/lab/teach/course/cluster/stage.ts';
import type { Program } from '../../../../src/lab/teach/course/program.ts';
import type { Failure, Stage } from '../../../../src/lab/teach/course/stage.ts';
import * as rules from '../../../../src/lab/teach/course/stages/rules/index.ts';
import { is } from '../../../../src/lab/teach/course/stages/scene/messages.ts';
import { show } from '../../../../src/lab/teach/course/stages/scene/store.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { deepTest, deepUnless, isDeep } from '../../../support/tiers.ts';
import { byThePages } from './by-the-pages.ts';
import { mistakes } from './mistakes/index.ts';
import { reseeded, shortRaft } from './short-raft.ts';
import { variants } from './variants.ts';

const ofOneNode = stages.filter(({ number }) => number <= 11);
const rounds = isDeep ? [0, 1, 2] : [0];

/** Each command that the verdict names is in the story: as a request, in an entry, or in a remark. */
function assertStoryShowsRequests({ mistake, story }: Failure): void {
  const shown = story.flatMap((it) => {
    if (it.kind !== 'message') return it.kind === 'remark' ? [it.text] : [];
    const { body } = it.message;
    return is(body, 'AppendEntries')
      ? body.entries.map(({ command }) => show(command))
      : [show(body)];
  });
  const named = mistake.message.match(/\b(read|write|cas)\([^)]*\)/g) ?? [];
  const missing = named.filter((command) => !shown.some((text) => text.includes(command)));
  assert.deepEqual(missing, [], mistake.message);
}

/** `passes`, or the first failure as `stage 2, grant-vote: expected …`. */
async function verdict(program: Program, checked: readonly Stage[]): Promise<string> {
  for (const stage of checked) {
    const failure = await stage.check(program);
    if (failure === null) continue;
    if (stage.number !== 12) assertStoryShowsRequests(failure);
    return `stage ${stage.number}, ${failure.mistake.message}`;
  }
  return 'passes';
}

async function assertVerdict(
  program: Program,
  checked: readonly Stage[],
  start: string,
): Promise<void> {
  for (const round of rounds) {
    const came = await verdict(reseeded(program, round), checked);
    assert.ok(came.startsWith(start), `expected "${start}" in round ${round}, but: ${came}`);
  }
}

test('the short Raft passes stages 0 to 12', async () => {
  const cluster = wholeCluster({ from: 1, to: isDeep ? 12 : 3 });
  await assertVerdict(shortRaft(), [...ofOneNode, cluster], 'passes');
});

for (const [name, replacements] of Object.entries(variants)) {
  const isUsual = /^(pipelining|reads by|pre-vote,|a candidate repeats|forwarding)/.test(name);
  deepUnless(isUsual)(`a correct Raft passes stages 0 to 11: ${name}`, async () => {
    await assertVerdict(shortRaft(replacements), ofOneNode, 'passes');
  });

  deepTest(`a correct Raft passes stage 12: ${name}`, async () => {
    assert.equal(await verdict(shortRaft(replacements), [wholeCluster()]), 'passes');
  });
}

for (const { number } of ofOneNode) {
  test(`pages 0 to ${number} are enough for stages 0 to ${number}, and for no more`, async () => {
    const start = number === 11 ? 'passes' : `stage ${number + 1},`;
    await assertVerdict(byThePages(number), ofOneNode, start);
  });
}

deepTest('pages 0 to 11 are enough for stage 12', async () => {
  assert.equal(await verdict(byThePages(11), [wholeCluster()]), 'passes');
});

for (const { name, stage, rule, replacements } of mistakes) {
  test(`stage ${stage} blames ${rule} if ${name}`, async () => {
    // Only `make deep` takes the time to see that the earlier stages pass.
    const checked = stages.filter(
      ({ number }) => number === stage || (isDeep && number < Math.min(stage, 12)),
    );
    await assertVerdict(shortRaft(replacements), checked, `stage ${stage}, ${rule}:`);
  });
}

test('each rule of the scenes has a mistake that breaks it in the stage that teaches it', () => {
  const unbroken = Object.values(rules).filter(
    ({ name, stage }) => !mistakes.some((it) => it.rule === name && it.stage === stage),
  );
  assert.deepEqual(
    unbroken.map(({ name }) => name),
    [],
  );
});

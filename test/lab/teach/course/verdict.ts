/** Grades a program in the test's process. */

import assert from 'node:assert/strict';
import type { Program } from '../../../../src/lab/teach/course/program.ts';
import type { Failure, Stage } from '../../../../src/lab/teach/course/stage.ts';
import { is } from '../../../../src/lab/teach/course/stages/fixture/messages.ts';
import { formatBody } from '../../../../src/lab/teach/course/stages/fixture/store.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { isDeep } from '../../../support/tiers.ts';
import type { ClassicMistake } from './mistakes/mistake.ts';
import { reseeded, shortRaft } from './short-raft.ts';

const rounds = isDeep ? [0, 1, 2] : [0];

/** Asserts that every command named in a failure message appears in the trace, as a request, log entry or note. */
function assertTraceShowsRequests({ violation, trace }: Failure): void {
  const shown = trace.flatMap((it) => {
    if (it.kind !== 'message') return it.kind === 'remark' ? [it.text] : [];
    const { body } = it.message;
    return is(body, 'AppendEntries')
      ? body.entries.map(({ command }) => formatBody(command))
      : [formatBody(body)];
  });
  const named = violation.message.match(/\b(read|write|cas)\([^)]*\)/g) ?? [];
  const missing = named.filter((command) => !shown.some((text) => text.includes(command)));
  assert.deepEqual(missing, [], violation.message);
}

/** Asserts that each response in a trace follows its request, or a remark that messages are omitted. */
function assertTraceMarksOmissions({ violation, trace }: Failure): void {
  const requests = new Set<string>();
  for (const event of trace) {
    if (event.kind === 'remark' && event.text.includes(' omitted')) return;
    if (event.kind !== 'message') continue;
    const { src, dest, body } = event.message;
    requests.add(`${src} ${body['msg_id']}`);
    if (body['in_reply_to'] === undefined || violation.rule.guide.startsWith('course/')) continue;
    assert.ok(requests.has(`${dest} ${body['in_reply_to']}`), `${violation.message}: ${body.type}`);
  }
}

/** Grades a program. Returns `passes`, or the first failure in the form `stage 2, grant-vote: expected …`. */
export async function verdict(program: Program, checked: readonly Stage[]): Promise<string> {
  for (const stage of checked) {
    const failure = await stage.check(program);
    if (failure === null) continue;
    if (stage.number !== 12) assertTraceShowsRequests(failure);
    assertTraceMarksOmissions(failure);
    return `stage ${stage.number}, ${failure.violation.message}`;
  }
  return 'passes';
}

/** Asserts that the grader's verdict begins with `start`. `make deep` repeats this with additional random seeds. */
export async function assertVerdict(
  program: Program,
  checked: readonly Stage[],
  start: string,
): Promise<void> {
  for (const round of rounds) {
    const actual = await verdict(reseeded(program, round), checked);
    assert.ok(actual.startsWith(start), `expected "${start}" in round ${round}, got: ${actual}`);
  }
}

/** Asserts that a seeded mistake fails the expected stage, and that the grader reports the expected rule. */
export function assertReportsRule({ stage, rule, replacements }: ClassicMistake): Promise<void> {
  // Checking that the earlier stages still pass is slow, so only `make deep` does it.
  const checked = stages.filter(
    ({ number }) => number === stage || (isDeep && number < Math.min(stage, 12)),
  );
  return assertVerdict(shortRaft(replacements), checked, `stage ${stage}, ${rule}:`);
}

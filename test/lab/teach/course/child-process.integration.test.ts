/** The grader diagnoses a learner's process that crashes, hangs or floods its output. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '../../../../src/lab/check/wire/violation.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { ChildProcess } from '../../../../src/lab/teach/course/child-process.ts';
import { ChildProgram } from '../../../../src/lab/teach/course/child-program.ts';
import type { Program } from '../../../../src/lab/teach/course/program.ts';
import { detectWallClockUse } from '../../../../src/lab/teach/course/wall-clock-detection.ts';

const init: Message = {
  src: 'c0',
  dest: 'n1',
  body: { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] },
};
const tick: Message = { src: 'clock', dest: 'n1', body: { type: 'tick', now: 10 } };
const save = '{"src":"n1","dest":"disk","body":{"type":"save","state":{}}}';
const syncOk = (id: number): string =>
  `{"src":"n1","dest":"grader","body":{"type":"sync_ok","in_reply_to":${id}}}`;

function start(script: string) {
  const clock = new VirtualClock();
  const slow: string[] = [];
  const node = new ChildProcess({
    command: { file: '/bin/sh', args: ['-c', script] },
    clock,
    hangSeconds: 30,
    onSlow: (name) => slow.push(name),
    onStderr: null,
  });
  return { node, clock, slow };
}

test('the grader pipelines messages to a slow process, and attributes output to the right message', async () => {
  const reads = 'read a; read b; read c; read d';
  const { node, clock, slow } = start(
    `${reads}; echo '${syncOk(1)}'; echo '${save}'; echo '${syncOk(2)}'; read e`,
  );
  const delivered = node.deliver([init, tick]);
  while (clock.runNext(30_000));
  assert.deepEqual(await delivered, [[], [JSON.parse(save)]]);
  assert.deepEqual(slow, ['n1']);
  await node.stop();
});

const immediateFailures: readonly (readonly [string, string, RegExp])[] = [
  ['a crash', 'echo boom >&2; exit 3', /status 3[\s\S]*stderr:\n {2}boom/],
  ['a crash whose child process keeps the pipes open', 'sleep 9999 & exit 1', /status 1/],
  ['a flood of messages', `yes '${save}'`, /more than 10000 messages/],
  ['a flood of stderr output', 'yes >&2', /32 MB on stderr/],
  ['an endless line', 'cat /dev/zero', /a newline after at most 4 MB/],
  ['output that is not UTF-8', String.raw`printf '\377\376\n'; read a`, /not UTF-8/],
  ['a wrong sync_ok', `echo '${syncOk(2)}'`, /one sync_ok for each sync/],
];

for (const [name, script, expectedError] of immediateFailures) {
  test(`the grader reports ${name} without waiting for the hang timeout`, async () => {
    await assert.rejects(start(script).node.deliver([init]), expectedError);
  });
}

test('the grader fails a process whose total stdout exceeds 128 MB', async () => {
  const { node } = start(
    `big=$(printf '%1000000s'); i=0; while read a; read b; do echo "$big"'${save}'; echo '${syncOk(0).replace('0', `'$((i+=1))'`)}'; done`,
  );
  await assert.rejects(async () => {
    for (let count = 0; count < 200; count++) await node.deliver([count === 0 ? init : tick]);
  }, /128 MB on stdout/);
});

test('the grader blames a timer or thread when a node prints output after sync_ok', async () => {
  const { node } = start(`read a; printf '%s\\n' '${syncOk(1)}' '${save}'; cat >/dev/null`);
  await node.deliver([init]);
  await assert.rejects(node.deliver([tick]), /time-is-a-message/);
});

const hangs: readonly (readonly [string, string, number, RegExp])[] = [
  ['output that is not flushed', `cat >/dev/null; echo '${syncOk(1)}'`, 31, /is not flushed/],
  ['a missing newline', `printf '{}'; cat >/dev/null`, 31, /without a newline/],
  ['an unanswered sync', 'cat >/dev/null', 31, /does not answer sync/],
  ['a busy loop', 'while :; do :; done', 34, /infinite loop/],
];

for (const [name, script, seconds, expectedError] of hangs) {
  test(`the grader diagnoses ${name} after the hang timeout`, async () => {
    const { node, clock } = start(script);
    const delivered = node.deliver([init]);
    while (clock.runNext(seconds * 1000));
    await assert.rejects(delivered, expectedError);
  });
}

test('the grader distinguishes a node that uses wall-clock time from an idle node', async () => {
  const detect = async (readsClock: boolean) => {
    const clock = new VirtualClock();
    const program: Program = {
      start: () => ({
        deliver: async () => [readsClock && clock.now() > 500 ? [init] : []],
        stop: async () => {},
      }),
    };
    const found = detectWallClockUse(program, [init, tick], clock);
    await clock.advance(2000);
    return (await found)?.rule.name;
  };
  assert.equal(await detect(true), 'time-is-a-message');
  assert.equal(await detect(false), undefined);
});

test('the grader spawns a spare process, uses it for the next node, and kills it on stop', async () => {
  const pids: number[] = [];
  let onStart = (): void => {};
  const program = new ChildProgram({
    command: {
      file: '/bin/sh',
      args: ['-c', `echo $$ >&2; read a; read b; echo '${syncOk(1)}'; read c`],
    },
    clock: new VirtualClock(),
    hangSeconds: 30,
    onSlow: () => {},
    onStderr: (_, pid) => {
      pids.push(Number(pid));
      onStart();
    },
  });
  for (const _ of [1, 2, 3]) assert.deepEqual(await program.start().deliver([init]), [[]]);
  while (pids.length < 4)
    await new Promise<void>((resolve) => {
      onStart = resolve;
    });
  await program.stop();
  assert.equal(pids.length, 4);
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});

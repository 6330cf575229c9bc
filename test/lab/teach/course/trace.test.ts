/** The trace of a failure shows each message, or counts it in a remark. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { is } from '../../../../src/lab/teach/course/stages/fixture/messages.ts';
import { Trace } from '../../../../src/lab/teach/course/stages/fixture/trace.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { shortRaft } from './short-raft.ts';

function heartbeat(trace: Trace, atMs: number, leaderCommit = 0): void {
  const message = { src: 'n2', dest: 'n1', body: { type: 'AppendEntries', leaderCommit } };
  trace.add({ kind: 'message', atMs, message, arrivesMs: atMs });
}

const stepsOf = (trace: Trace): (string | number)[] =>
  trace.summarize('').map((it) => (it.kind === 'remark' ? it.text : it.atMs));

test('the trace of a failure keeps the last of many equal heartbeats, and counts the others', () => {
  const trace = new Trace();
  for (let atMs = 0; atMs <= 500; atMs += 50) heartbeat(trace, atMs);
  assert.deepEqual(stepsOf(trace), [0, '9 repeated messages omitted.', 500]);
});

test('the trace of a failure keeps every message that differs from the one before', () => {
  const trace = new Trace();
  for (let at = 0; at < 100; at++) heartbeat(trace, 10 * at, at);
  assert.equal(stepsOf(trace).length, 100);
});

test('the trace of a failure counts the messages that a stage or the size limit has removed', () => {
  const trace = new Trace();
  for (let at = 0; at < 10_000; at++) {
    heartbeat(trace, 10 * at, at);
    if (at === 5 || at === 9) trace.rewind(2);
  }
  const steps = stepsOf(trace);
  assert.deepEqual(steps.slice(0, 4), [0, 10, '8 messages omitted.', 100]);
  const counts = steps.map((it) => (typeof it === 'string' ? Number(it.replace(/\D/g, '')) : 1));
  assert.equal(
    counts.reduce((a, b) => a + b),
    10_000,
  );
});

/** The appends that the learner's node has received in the trace of a stage's failure. */
async function appendsShown(stage: number, replacement: readonly [string, string]) {
  const failure = (await stages[stage]?.check(shortRaft([replacement]))) ?? assert.fail();
  const messages = failure.trace.filter((event) => event.kind === 'message');
  const appends = messages.filter(({ message }) => message.body.type === 'AppendEntries');
  return { messages, last: appends.at(-1) ?? assert.fail() };
}

test('the trace shows the last heartbeat that a follower has ignored', async () => {
  const { messages, last } = await appendsShown(4, [
    'this.leaderId = leaderId;\n    this.resetElectionTimer();',
    'this.leaderId = leaderId;',
  ]);
  const request = messages.findLast(({ message }) => message.body.type === 'RequestVote');
  const silenceMs = (request?.atMs ?? Number.NaN) - last.atMs;
  assert.ok(silenceMs < 150, `the election seems to follow ${silenceMs} ms of silence`);
});

test('the trace shows the append whose leaderCommit a follower has not capped', async () => {
  const { messages } = await appendsShown(8, [
    'this.commit(Math.min(leaderCommit, matchIndex));',
    'this.commit(leaderCommit);',
  ]);
  const isBeyondMatch = ({ body }: (typeof messages)[number]['message']): boolean =>
    is(body, 'AppendEntries') && body.leaderCommit > body.prevLogIndex + body.entries.length;
  assert.ok(messages.some(({ message }) => isBeyondMatch(message)));
});

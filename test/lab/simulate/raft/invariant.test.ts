/** What `simulate` offers for a machine whose operations depend on earlier results. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobQueue } from '../../../../examples/job-queue.ts';
import { simulate } from '../../../../src/lab/simulator.ts';

type Command = Parameters<JobQueue['apply']>[0];

/** Gives every lease the same token. */
class SameToken extends JobQueue {
  override apply(command: Command) {
    this.state.leases = 0;
    return super.apply(command);
  }
}

function run(machine: () => JobQueue, onFinished: () => void = () => {}) {
  return simulate<Command, null, ReturnType<JobQueue['apply']>, JobQueue['state'], JobQueue>({
    seed: 1,
    machine,
    plan: { nodes: 3, faultyMs: 1500 },
    workload(random, _client, earlier) {
      const outcome = earlier.at(-1)?.outcome;
      const result = outcome?.kind === 'done' ? outcome.result : null;
      if (result === true) onFinished();
      if (typeof result === 'object' && result?.token)
        return { kind: 'command', command: { finish: result.token } };
      return { kind: 'command', command: random() < 0.5 ? { add: 'a' } : { lease: true } };
    },
    invariant({ state }) {
      const tokens = state.jobs.flatMap(({ token }) => token ?? []);
      return new Set(tokens).size === tokens.length;
    },
  });
}

test("the simulator's generator sees a client's earlier results", async (t) => {
  const onFinished = t.mock.fn();
  const { verdict } = await run(() => new JobQueue(), onFinished);
  assert.equal(verdict, 'valid');
  assert.ok(onFinished.mock.callCount() > 0, 'no worker has finished a job with its token');
});

test('the simulator reports the command after which an invariant is false', async () => {
  const { violation } = await run(() => new SameToken());
  assert.equal(violation?.rule, 'the invariant of the state machine holds');
  assert.match(violation.detail, /false after .*lease/);
});

test('the simulator reports an exception of the machine with its stack and command', async () => {
  class Throwing extends JobQueue {
    override apply(command: Command) {
      if ('finish' in command) throw new RangeError('no such token');
      return super.apply(command);
    }
  }
  const { violation } = await run(() => new Throwing());
  assert.match(violation?.detail ?? '', /no such token, while applying .*finish/);
  assert.match(violation?.stack ?? '', /\n +at Throwing\.apply .*invariant\.test\.ts:\d+/);
});

test('runs without pre-vote or check-quorum are valid, and never use lease reads', async () => {
  for (let seed = 1; seed <= 9; seed++) {
    const settings = { preVote: seed % 3 === 1, checkQuorum: seed % 3 === 2 };
    const { violation } = await simulate({ seed, plan: { nodes: 3, faultyMs: 1500, settings } });
    assert.equal(violation, null, `seed ${seed}`);
  }
});

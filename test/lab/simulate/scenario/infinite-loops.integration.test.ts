/** If the Raft core loops forever, the scenario fails with an error instead of hanging. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { type Effect, Raft } from '../../../../src/raft/index.ts';

const play = (script: string) => () => runScenario(parseScript('endless.txt', script));

test('a scenario fails instead of hanging if the core keeps producing effects', (t) => {
  const { drain } = Raft.prototype;
  t.mock.method(Raft.prototype, 'drain', function (this: Raft<unknown>): Effect<unknown>[] {
    const { id } = this.view;
    return [
      ...drain.call(this),
      { kind: 'drop', from: id, message: 'voteRequest', reason: 'stale' },
    ];
  });
  assert.throws(play('cluster n1 n2 n3\ntick n1\n'), /n1 is in an infinite loop/);
});

test('a scenario fails instead of hanging if the leader never sends a heartbeat', (t) => {
  const { step } = Raft.prototype;
  t.mock.method(Raft.prototype, 'step', function (this: Raft<unknown>, input: never) {
    const isIgnored =
      (input as { kind: string }).kind === 'tick' && this.state.role.kind === 'leader';
    if (!isIgnored) step.call(this, input);
  });
  const script = 'cluster n1 n2 n3\ntimeout n1\nsettle\nheartbeat n1\n';
  assert.throws(play(script), /n1 never sends a heartbeat/);
});

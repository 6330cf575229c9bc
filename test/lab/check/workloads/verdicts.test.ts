/** Tests each workload's verdict, and that its explanation names the anomaly, client and node. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findWorkload } from '../../../../src/lab/check/workloads/index.ts';
import type {
  ClientOperation,
  Completion,
  WorkloadResult,
} from '../../../../src/lab/check/workloads/workload-definition.ts';
import { History } from '../../../../src/lab/model/history/history.ts';
import { checkWorkloadHistory } from '../../../../src/lab/run/harness/check-run.ts';
import { ExactNumber, type Json } from '../../../../src/machine/json.ts';

/** Builds a history for two nodes and three clients. Processes 0 and 2 send requests to n0, and process 1 to n1. */
class HistoryBuilder {
  readonly #history = new History();
  #ms = 0;

  /** Records an invocation and its successful completion. */
  ok(process: number, f: string, argument: Json, value?: Json, final?: true): this {
    const completion: Completion = value === undefined ? { type: 'ok' } : { type: 'ok', value };
    return this.completes(
      process,
      { f, key: null, value: argument, ...(final ? { final } : {}) },
      completion,
    );
  }

  final(process: number, value: Json): this {
    return this.ok(process, 'read', null, value, true);
  }

  completes(process: number, operation: ClientOperation, completion: Completion): this {
    this.#history.invoke(this.#ms++, process, operation);
    this.#history.complete(this.#ms++, process, operation, completion);
    return this;
  }

  fault(): this {
    this.#history.fault(this.#ms++, { f: 'stop-partition' });
    return this;
  }

  silenced(node: string): this {
    this.#history.fault(this.#ms++, { f: 'silenced', node, why: 'a late answer' });
    return this;
  }

  check(name: string, consistencyModels: readonly string[] = []): WorkloadResult {
    const workload = findWorkload(name) ?? assert.fail(name);
    const context = { nodes: ['n0', 'n1'], concurrency: 3, consistencyModels };
    return checkWorkloadHistory(workload, this.#history.events, context);
  }
}

const timedOut: Completion = { type: 'info', error: 'net-timeout' };
const read: ClientOperation = { f: 'read', key: null, value: null };

test('the echo workload reports a changed value with its client and node', () => {
  const builder = new HistoryBuilder().ok(0, 'echo', 'Please echo 1', 'Please echo 1');
  assert.equal(builder.check('echo').verdict, 'valid');
  const { verdict, reasons } = builder
    .ok(1, 'echo', 'Please echo 2', 'please echo 2')
    .check('echo');
  assert.equal(verdict, 'invalid');
  assert.deepEqual(reasons, [
    'Mismatch: "Please echo 2" came back to process 1 at n1 (lines 3–4) as "please echo 2".',
  ]);
});

test('the unique-ids workload compares IDs as JSON values', () => {
  const builder = new HistoryBuilder()
    .ok(0, 'generate', null, [1, 2])
    .ok(1, 'generate', null, '[1,2]');
  assert.equal(builder.check('unique-ids').verdict, 'valid');
  const { verdict, reasons } = builder.ok(2, 'generate', null, [1, 2]).check('unique-ids');
  assert.equal(verdict, 'invalid');
  assert.deepEqual(reasons, [
    'Not unique: [1,2] was given to process 0 at n0 (lines 1–2), process 2 at n0 (lines 5–6).',
  ]);
});

test('the g-set workload reports who added a lost element, and which nodes still have it', () => {
  const builder = new HistoryBuilder()
    .ok(1, 'add', 7)
    .fault()
    .final(0, [])
    .final(1, [7])
    .final(2, []);
  const { verdict, reasons, figures } = builder.check('g-set');
  assert.equal(verdict, 'invalid');
  assert.deepEqual(reasons, [
    'Lost: element 7, acknowledged to process 1 at n1 (lines 1–2). It is missing in the final reads of n0; it is in the final reads of n1.',
  ]);
  assert.equal(figures['lost'], 1);
  assert.equal(figures['final reads answered'], 3);
});

test('the broadcast workload uses the set checker, but its reports say "message" instead of "element"', () => {
  const builder = new HistoryBuilder()
    .ok(1, 'broadcast', 7)
    .final(0, [7, 8, 7])
    .final(1, [7])
    .final(2, [7]);
  assert.deepEqual(builder.check('broadcast').reasons, [
    'Unexpected: message 8 in the read of process 0 at n0 (lines 3–4): it was never added.',
    'Duplicated: message 7 appears 2 times in the read of process 0 at n0 (lines 3–4).',
  ]);
});

test('workloads compare and print integers independently of their JSON notation', () => {
  const written = new HistoryBuilder()
    .ok(1, 'add', 10)
    .final(0, [new ExactNumber('10.0')])
    .final(1, []);
  const { verdict, reasons } = written.final(2, [10]).check('g-set');
  assert.equal(verdict, 'invalid');
  assert.deepEqual(reasons, [
    'Lost: element 10, acknowledged to process 1 at n1 (lines 1–2). It is missing in the final reads of n1; it is in the final reads of n0.',
  ]);
});

test('a node need not answer a final read if the harness has stopped reading its output', () => {
  const builder = new HistoryBuilder().ok(1, 'add', 7).silenced('n1').final(0, [7]);
  const { verdict } = builder.completes(1, { ...read, final: true }, timedOut).check('g-set');
  assert.equal(verdict, 'valid');
});

test('if all final reads on a node fail, the verdict is unknown and names that node', () => {
  const builder = new HistoryBuilder().ok(1, 'add', 7).final(0, [7]);
  const failed: Completion = { type: 'fail', error: 'net-timeout' };
  const { verdict, reasons } = builder
    .completes(1, { ...read, final: true }, failed)
    .check('g-set');
  assert.equal(verdict, 'unknown');
  assert.deepEqual(reasons, ['No final read was answered by n1: losses there cannot be detected.']);
});

test('a history without final reads has an unknown verdict, unless it is checked for linearizability', () => {
  for (const [name, value, seen] of [
    ['g-set', 7, [7]],
    ['g-counter', 7, 7],
  ] as const) {
    const builder = new HistoryBuilder().ok(1, 'add', value).ok(0, 'read', null, seen);
    assert.equal(builder.check(name).verdict, 'unknown', name);
    assert.match(builder.check(name).reasons[0] ?? '', /^No final read succeeded/);
    assert.equal(builder.check(name, ['linearizable']).verdict, 'valid', name);
  }
});

test('set and counter workloads allow stale reads unless the model is linearizable', () => {
  for (const [name, before, after] of [
    ['g-set', [], [7]],
    ['pn-counter', 0, 7],
  ] as const) {
    const builder = new HistoryBuilder().ok(1, 'add', 7).ok(0, 'read', null, before);
    builder.final(0, after).final(1, after).final(2, after);
    assert.equal(builder.check(name).verdict, 'valid', name);
    const { verdict, reasons } = builder.check(name, ['linearizable']);
    assert.equal(verdict, 'invalid', name);
    assert.match(reasons[0] ?? '', /^Not linearizable: .*process 0 at n0 \(lines 3–4\)/);
  }
});

test('a valid history is also checked against stricter consistency models, without affecting its verdict', () => {
  const strictVerdictKey = 'if held to linearizable';
  const builder = new HistoryBuilder().ok(0, 'add', 7);
  const fresh = builder.final(0, [7]).final(1, [7]).check('g-set');
  assert.deepEqual([fresh.verdict, fresh.figures[strictVerdictKey]], ['valid', 'valid']);
  const late = new HistoryBuilder()
    .ok(0, 'add', 7)
    .ok(1, 'read', null, [])
    .final(0, [7])
    .final(1, [7]);
  const { verdict, reasons, figures } = late.check('g-set');
  assert.deepEqual([verdict, reasons], ['valid', []]);
  assert.match(
    String(figures[strictVerdictKey]),
    /^invalid: Not linearizable: element 7 was acknowledged to/,
  );
  assert.equal(strictVerdictKey in late.check('g-set', ['linearizable']).figures, false);
  assert.equal(
    strictVerdictKey in new HistoryBuilder().ok(0, 'add', 7).final(0, []).check('g-set').figures,
    false,
  );
});

test('counter workloads report a wrong sum with the acknowledged sum and the possible values', () => {
  const builder = new HistoryBuilder()
    .ok(0, 'add', 4)
    .completes(1, { f: 'add', key: null, value: 3 }, timedOut);
  assert.equal(
    new HistoryBuilder().ok(0, 'add', 4).final(0, 4).check('g-counter').verdict,
    'valid',
  );
  const { verdict, reasons } = builder.final(0, 7).final(4, 5).final(2, 7).check('g-counter');
  assert.equal(verdict, 'invalid');
  assert.deepEqual(reasons, [
    'Wrong sum: 5 in the final read of process 4 at n1 (lines 7–8). Acknowledged adds sum to 4; a final read must be 4, or 7, since it is unknown whether 1 add happened.',
  ]);
});

test('if final reads disagree only about an indeterminate add, the verdict is unknown rather than invalid', () => {
  const builder = new HistoryBuilder()
    .completes(1, { f: 'add', key: null, value: 3 }, timedOut)
    .ok(0, 'add', 1);
  const { verdict, reasons } = builder.final(0, 4).final(4, 1).final(2, 4).check('pn-counter');
  assert.equal(verdict, 'unknown');
  assert.deepEqual(reasons, [
    'Disagreement: final reads differ (4 by n0; 1 by n1). Only adds whose outcome is unknown can explain that.',
  ]);
});

test('workloads describe the first few anomalies, and only count the rest', () => {
  const builder = new HistoryBuilder();
  for (let element = 0; element < 12; element++) builder.ok(0, 'add', element);
  const { reasons } = builder.final(0, []).final(1, []).final(2, []).check('g-set');
  assert.equal(reasons.length, 6);
  assert.equal(reasons[5], 'and 7 more elements lost');
});

test('workloads accept an empty history', () => {
  for (const name of ['lin-kv', 'echo', 'unique-ids', 'g-set', 'broadcast', 'pn-counter']) {
    assert.deepEqual(new HistoryBuilder().check(name).reasons, [], name);
  }
});

test('the figures of each workload keep the keys that releases have stored in results.json', () => {
  const advisory = 'if held to linearizable';
  const ofSets = [
    'acknowledged',
    'lost',
    'unexpected',
    'duplicated',
    'never read afterwards',
    'missing in a read for a while',
    'until visible to every read',
    'final reads answered',
    advisory,
  ];
  const ofCounters = [
    'sum of acknowledged adds',
    'adds whose end is unknown',
    'a final read may be',
    'final reads answered',
    'final reads with a wrong sum',
    advisory,
  ];
  const one = (f: string, argument: Json, value?: Json) =>
    new HistoryBuilder().ok(0, f, argument, value);
  const added = (f: string, final: Json) => one(f, 7).final(0, final).final(1, final);
  for (const [name, builder, keys] of [
    ['echo', one('echo', 'a', 'a'), ['came back the same', 'came back changed']],
    ['unique-ids', one('generate', null, 1), ['ids given out', 'given out more than once']],
    ['g-set', added('add', [7]), ['elements asked for', ...ofSets]],
    ['broadcast', added('broadcast', [7]), ['messages asked for', ...ofSets]],
    ['g-counter', added('add', 7), ofCounters],
    ['pn-counter', added('add', 7), ofCounters],
    ['kafka', one('poll', {}, {}), [`${advisory}, contiguous-offsets`]],
  ] as const) {
    const { figures } = builder.check(name);
    assert.deepEqual(
      keys.filter((key) => !(key in figures)),
      [],
      name,
    );
  }
});

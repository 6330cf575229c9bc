import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CheckResult, checkHistory } from '../../../../src/lab/check/checker/index.ts';
import { deepTest, deepUnless } from '../../../support/tiers.ts';
import { readJsonlHistory } from './json-lines.ts';
import { type RandomHistoryOptions, randomHistory } from './random.ts';
import { Recorder } from './recorder.ts';
import { type SimulatedHistoryOptions, simulatedHistory } from './simulated.ts';

const load: RandomHistoryOptions = {
  operations: 20_000,
  processes: 15,
  values: 5,
  info: 0.005,
  refusal: 0.02,
  lie: 0,
  reads: 0.4,
  cas: 0.3,
};

const loads: readonly Partial<RandomHistoryOptions>[] = [
  { processes: 20, info: 0.001 },
  { processes: 10, info: 0.02 },
];

for (const [at, variation] of loads.entries()) {
  const name = `20,000 operations on one key ${JSON.stringify(variation)}`;
  const lines = randomHistory(at, { ...load, ...variation });

  const register = deepUnless(at === 0);

  register(`checkHistory accepts ${name}`, () => {
    assert.equal(checkHistory(readJsonlHistory(lines), { strict: true }).verdict, 'valid');
  });

  register(`checkHistory locates a late read of an unwritten value in ${name}`, () => {
    const line = lastOkRead(lines, lines.length - 300);
    const result = checkHistory(readJsonlHistory(replaceValue(lines, line, -1)));
    assert.equal(result.verdict, 'invalid');
    assert.equal(failingLine(result), line + 1);
  });
}

test('checkHistory locates a stale read near the end of 20,000 operations with unique values', () => {
  const lines = randomHistory(7, { ...load, values: 1_000_000 });
  const stale = JSON.parse(lines[lastOkRead(lines, lines.length / 2)] ?? '');
  const line = lastOkRead(lines, lines.length - 300);
  const result = checkHistory(readJsonlHistory(replaceValue(lines, line, stale.value)));
  assert.equal(result.verdict, 'invalid');
  assert.equal(failingLine(result), line + 1);
});

test('checkHistory rejects 1,000 concurrent increments if two of them saw the same value', () => {
  const { history, start, run } = new Recorder();
  run('write', 0);
  for (let value = 0; value < 1000; value += 10) {
    const batch = Array.from({ length: 10 }, (_, i) => start('cas', [value + i, value + i + 1]));
    for (const end of batch.reverse()) end();
  }
  assert.equal(checkHistory(history()).verdict, 'valid');
  run('cas', [500, 501]);
  assert.equal(checkHistory(history()).verdict, 'invalid');
});

test('checkHistory applies each indeterminate write at most once, so 40 of them explain 40 value changes but not 41', () => {
  const { history, start, run } = new Recorder();
  for (let i = 0; i < 40; i += 1) start('write', i % 5);
  for (let i = 0; i < 40; i += 1) run('read', i % 5);
  assert.equal(checkHistory(history()).verdict, 'valid');
  run('read', 0);
  assert.equal(checkHistory(history()).verdict, 'invalid');
});

test('checkHistory rejects a read of a never-written value after 80 indeterminate updates', () => {
  const { history, start, run } = new Recorder();
  for (let i = 0; i < 40; i += 1) {
    start('write', i % 5);
    start('cas', [i % 5, (i * 3 + 1) % 5]);
  }
  for (let i = 0; i < 30; i += 1) run('read', (i * 2) % 5);
  assert.equal(checkHistory(history()).verdict, 'valid');
  run('read', 5);
  assert.equal(checkHistory(history()).verdict, 'invalid');
});

test('checkHistory lets any one of 100 concurrent writes determine the final value, but rejects two final values', () => {
  const { history, start, run } = new Recorder();
  const ends = Array.from({ length: 100 }, (_, value) => start('write', value));
  for (const end of ends) end();
  for (let i = 0; i < 20; i += 1) run('read', 37);
  assert.equal(checkHistory(history()).verdict, 'valid');
  run('read', 38);
  assert.equal(checkHistory(history()).verdict, 'invalid');
});

test('checkHistory reaches a verdict on 100 concurrent writes that are each seen by a long-running read', () => {
  const { history, start, run } = new Recorder();
  const writes = Array.from({ length: 100 }, (_, value) => start('write', value));
  const reads = Array.from({ length: 100 }, () => start('read', null));
  for (const end of writes) end();
  for (const [value, end] of reads.entries()) end(value);
  run('read', 40);
  assert.equal(checkHistory(history()).verdict, 'valid');
  run('read', 41);
  assert.equal(checkHistory(history()).verdict, 'invalid');
});

const manyClients: SimulatedHistoryOptions = { seed: 1, operations: 2000, clients: 100, values: 5 };

deepTest('checkHistory accepts 2,000 operations by 100 clients, mostly cas on 5 values', () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    const lines = simulatedHistory({ ...manyClients, seed, reads: 0.3, cas: 0.68 });
    assert.equal(checkHistory(readJsonlHistory(lines ?? [])).verdict, 'valid', `seed ${seed}`);
  }
});

for (const anomaly of ['stale read', 'double cas'] as const) {
  test(`checkHistory finds a ${anomaly} in 2,000 operations by 100 clients with unique values`, () => {
    const lines = simulatedHistory({ ...manyClients, values: 'unique', anomaly });
    assert.equal(checkHistory(readJsonlHistory(lines ?? [])).verdict, 'invalid');
  });

  test(`checkHistory finds a ${anomaly} in 1,000 operations by 30 clients, 5 % of them indeterminate`, () => {
    const small: SimulatedHistoryOptions = {
      ...manyClients,
      operations: 1000,
      clients: 30,
      info: 0.05,
    };
    const lines = simulatedHistory({ ...small, values: 'unique', anomaly });
    assert.equal(checkHistory(readJsonlHistory(lines ?? [])).verdict, 'invalid');
  });
}

test('checkHistory returns unknown when it reaches maxConfigurations, and reports where it stopped', () => {
  const { history, start, run } = new Recorder();
  for (let i = 0; i < 30; i += 1) {
    start('write', i % 5);
    start('cas', [i % 5, (i * 3 + 1) % 5]);
  }
  for (let i = 0; i < 200; i += 1) run('read', (i * i + 3 * i) % 5);

  const result = checkHistory(history(), { maxConfigurations: 200 });

  assert.equal(result.verdict, 'unknown');
  const [key] = result.keys;
  assert.ok(key?.verdict === 'unknown');
  assert.ok(key.configurations >= 200 && key.configurations < 300);
  assert.equal(key.stoppedAt.f, 'read');
});

/** Returns the index of the last line before `before` that completes a read successfully. */
function lastOkRead(lines: readonly string[], before: number): number {
  return lines.findLastIndex((line, at) => at < before && /"ok","f":"read"/.test(line));
}

function replaceValue(lines: readonly string[], line: number, value: unknown): readonly string[] {
  return lines.map((text, at) =>
    at === line ? JSON.stringify({ ...JSON.parse(text), value }) : text,
  );
}

function failingLine({ keys: [key] }: CheckResult): number | undefined {
  return key?.verdict === 'invalid' ? key.counterexample.operation.completed?.line : undefined;
}

import assert from 'node:assert/strict';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { registerNodejsFamilies } from '../../../src/observe/metrics/nodejs-families.ts';
import { registerProcessFamilies } from '../../../src/observe/metrics/process-families.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { samplesOf } from './samples.ts';

/** The one value of a family without labels. */
function soleValue(registry: Registry, name: string): number {
  const [sample = ''] = samplesOf(registry, name);
  return Number.parseFloat(sample.replace(/^: /, ''));
}

/** Blocks the event loop. */
function block(durationMs: number): void {
  const startMs = performance.now();
  while (performance.now() - startMs < durationMs);
}

test('process metrics use the correct units', () => {
  const registry = new Registry();
  registerProcessFamilies(registry);
  const before = soleValue(registry, 'process_cpu_seconds_total');
  block(30);
  const spent = soleValue(registry, 'process_cpu_seconds_total') - before;
  assert.ok(spent > 0 && spent < 10, `cpu: ${spent}`);
  assert.ok(soleValue(registry, 'process_resident_memory_bytes') > 1e7);
});

test('process_start_time_seconds agrees with the wall clock of the file system', (t) => {
  const minSeconds = process.uptime();
  const directory = mkdtempSync(join(tmpdir(), 'metrics-start-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const registry = new Registry();
  registerProcessFamilies(registry);
  const ageSeconds =
    statSync(directory).mtimeMs / 1e3 - soleValue(registry, 'process_start_time_seconds');
  assert.ok(ageSeconds > minSeconds - 5 && ageSeconds < process.uptime() + 5, `${ageSeconds}`);
});

test('file descriptor counts and limits are read from /proc where available', (t) => {
  const proc = mkdtempSync(join(tmpdir(), 'metrics-proc-'));
  t.after(() => rmSync(proc, { recursive: true }));
  const registry = new Registry();
  registerProcessFamilies(registry, proc);
  assert.deepEqual(samplesOf(registry, 'process_open_fds'), []);
  assert.deepEqual(samplesOf(registry, 'process_max_fds'), []);

  mkdirSync(join(proc, 'fd'));
  for (const fd of ['0', '1', '2', '17']) writeFileSync(join(proc, 'fd', fd), '');
  const limits = (soft: string) =>
    writeFileSync(
      join(proc, 'limits'),
      `Limit Soft Hard\nMax open files   ${soft}   4096  files\n`,
    );
  limits('1024');
  assert.deepEqual(samplesOf(registry, 'process_open_fds'), [': 3']);
  assert.deepEqual(samplesOf(registry, 'process_max_fds'), [': 1024']);
  limits('unlimited');
  assert.deepEqual(samplesOf(registry, 'process_max_fds'), []);
});

test('process_open_fds counts a newly opened file', {
  skip: !existsSync('/proc/self/fd') && 'requires /proc',
}, () => {
  const registry = new Registry();
  registerProcessFamilies(registry);
  const before = soleValue(registry, 'process_open_fds');
  const fd = openSync('/dev/null', 'r');
  const during = soleValue(registry, 'process_open_fds');
  closeSync(fd);
  assert.equal(during, before + 1);
});

test('nodejs_version_info has the Node.js version in its labels', () => {
  const registry = new Registry();
  registerNodejsFamilies(registry);
  const [major, minor, patch] = process.versions.node.split('.');
  assert.deepEqual(registry.families().find(({ name }) => name === 'nodejs_version_info')?.labels, [
    'version',
    'major',
    'minor',
    'patch',
  ]);
  assert.deepEqual(samplesOf(registry, 'nodejs_version_info'), [
    `${process.version},${major},${minor},${patch}: 1`,
  ]);
  assert.ok(soleValue(registry, 'nodejs_heap_size_used_bytes') > 1e6);
});

/** Scrapes the event loop lag statistics that have a value. */
function lagOf(registry: Registry): Map<string, number> {
  const lag = new Map<string, number>();
  for (const family of registry.collect()) {
    const name = /^nodejs_eventloop_lag_(?:(.+)_)?seconds$/.exec(family.name);
    if (name === null || family.type !== 'gauge') continue;
    for (const { value } of family.samples) lag.set(name[1] ?? 'turn', value);
  }
  return lag;
}

/**
 * Lets the event loop run for a while. The monitor samples every 10 ms, and needs two samples for one measurement.
 */
async function idle(durationMs: number): Promise<void> {
  const startMs = performance.now();
  while (performance.now() - startMs < durationMs) await setImmediate();
}

test('a blocked event loop appears in the lag statistics of the next scrape, which then resets them', async () => {
  const registry = new Registry();
  registerNodejsFamilies(registry);
  assert.deepEqual([...lagOf(registry)], [], 'the first scrape has no lag statistics');
  // Retry, because on a busy machine the monitor may not have run before the first attempt.
  for (let round = 0; round < 4; round++) {
    await idle(40);
    block(100);
  }
  await idle(40);
  const lag = lagOf(registry);
  for (const statistic of ['max', 'p99']) {
    const seconds = lag.get(statistic) ?? 0;
    assert.ok(seconds > 0.07 && seconds < 10, `${statistic}: ${seconds}`);
  }
  assert.deepEqual([...lag.keys()].sort(), [
    'max',
    'mean',
    'min',
    'p50',
    'p90',
    'p99',
    'stddev',
    'turn',
  ]);
  assert.deepEqual([...lagOf(registry).keys()], ['turn'], 'a scrape resets the statistics');
});

test('a delayed event loop iteration appears in the next scrape', async () => {
  const registry = new Registry();
  registerNodejsFamilies(registry);
  lagOf(registry);
  block(50);
  await setImmediate();
  const seconds = lagOf(registry).get('turn') ?? 0;
  assert.ok(seconds >= 0.05 && seconds < 10, `${seconds}`);
});

test('garbage collections are timed by kind', async () => {
  const registry = new Registry();
  registerNodejsFamilies(registry);
  const counts = (): Map<string | undefined, number> => {
    const family = registry.collect().find(({ name }) => name === 'nodejs_gc_duration_seconds');
    assert.ok(family?.type === 'histogram');
    return new Map(family.samples.map(({ labels, count }) => [labels[0], count]));
  };
  assert.deepEqual(
    [...counts()],
    [
      ['incremental', 0],
      ['major', 0],
      ['minor', 0],
      ['weakcb', 0],
    ],
  );
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  while (counts().get('major') === 0) await setImmediate();
});

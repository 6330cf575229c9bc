/** The package's entry points reject arguments that would otherwise be silently ignored or misread. */

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import * as checker from '../../src/lab/check/checker/index.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { runPlan } from '../../src/lab/simulate/raft/simulate.ts';
import * as simulator from '../../src/lab/simulator.ts';
import { LocalNetwork, startNode } from '../../src/library/index.ts';
import { EchoMachine } from '../../src/machine/echo.ts';
import { SessionMachine } from '../../src/machine/sessions.ts';
import { KeyValueService, MaelstromNode } from '../../src/maelstrom/index.ts';
import { Registry } from '../../src/observe/metrics/index.ts';
import { Engine, nodeDisk } from '../../src/store/lsm/index.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { Sum } from './cluster.ts';

/** Bypasses the type checker, to pass a value as plain JavaScript could. */
const untyped = (value: unknown): never => value as never;

async function assertRefused(calls: readonly [() => unknown, RegExp][]): Promise<void> {
  for (const [call, message] of calls) {
    await assert.rejects(async () => call(), { name: 'TypeError', message }, `${call}`);
  }
}

test('the node, state machine and disk APIs reject invalid arguments', async () => {
  const clock = new VirtualClock();
  const node = await startNode({
    id: 'a',
    nodes: ['a'],
    machine: () => new Sum(),
    storage: 'memory',
    clock,
  });
  const service = new KeyValueService(new MaelstromNode({ output: new PassThrough() }), 'lin-kv');
  const sessions = (options: object) =>
    new SessionMachine(untyped(new EchoMachine()), untyped(options));
  await assertRefused([
    [
      () => node.command(1, untyped({ retries: 3 })),
      /unknown option retries: its options are \{ timeoutMs, signal \}/,
    ],
    [() => node.query('sum', untyped({ stale: true })), /unknown option stale/],
    [() => startNode(untyped(Promise.resolve({}))), /is an await missing/],
    [() => new LocalNetwork(untyped({ latency: 5 })), /\{ delayMs \}/],
    [() => sessions({ limit: {} }), /did you mean limits/],
    [() => sessions({ limits: { maxSession: 1 } }), /did you mean maxSessions/],
    [() => nodeDisk('x', untyped({ neverWaits: true })), /nodeDisk\(path, observer, options\)/],
    [() => service.read('k', untyped({ timeout: 5 })), /did you mean timeoutMs/],
    [() => service.cas('k', 1, 2, untyped({ create_if_not_exists: true })), /createIfNotExists/],
  ]);
  await node.stop();
});

test('the storage engine rejects invalid arguments', async () => {
  const disk = nodeDisk(temporaryDirectory());
  await assertRefused([
    [() => Engine.open(untyped('a/path')), /nodeDisk\(path\)/],
    [() => Engine.open(disk, untyped({ cacheSize: 5 })), /cacheBytes/],
    [() => Engine.open(disk, { memtableBytes: Number.NaN }), /at least 0/],
  ]);
  const engine = await Engine.open(disk);
  const key = Buffer.from('k');
  const all = { from: new Uint8Array(0), to: null };
  await assertRefused([
    [() => engine.write(untyped([['k', key]])), /a key must be a Uint8Array/],
    [() => engine.write(untyped([[key, 'v']])), /a value must be a Uint8Array/],
    [() => engine.write([untyped(key), untyped(key)]), /a change must be \[key, value\]/],
    [() => engine.write([], untyped({ index: 1 })), /metadata/],
    [() => engine.get(untyped('k')), /a key must be/],
    [() => engine.read(untyped({ from: 'a', to: null }), 1), /range\.from must be/],
    [() => engine.read(all, untyped(undefined)), /read\(range, limit, isReverse\)/],
    [() => engine.read(all, 1, untyped({ reverse: false })), /a number and a boolean/],
  ]);
  engine.write(untyped(new Map([[key, key]]).entries()));
  assert.deepEqual([...((await engine.get(key)) ?? [])], [...key]);
  await engine.close();
});

test('the simulator and the checkers reject invalid arguments', async () => {
  const plan = simulator.drawPlan(1);
  await assertRefused([
    [() => simulator.drawPlan(untyped({ seed: 1 })), /seed must be a number/],
    [() => simulator.drawPlan(1, untyped({ node: 3 })), /did you mean nodes/],
    [() => runPlan(plan, untyped({ onEvents() {} })), /did you mean onEvent/],
    [
      () => simulator.simulate(untyped({ seed: 1, workload() {} })),
      /machine is required when workload is set/,
    ],
    [() => simulator.explainFailure(plan, runPlan, untyped({ runs: 1 })), /maxRuns/],
    [() => checker.checkHistory(untyped([])), /readHistory/],
    [() => checker.checkHistory({ keys: [] }, untyped({ model: 'queue' })), /unknown option model/],
    [() => checker.checkKafka([], untyped({ linearisable: true })), /did you mean linearizable/],
    [
      () => checker.checkListAppend([], untyped(['serialisable'])),
      /array of these names: .*serializable/,
    ],
  ]);
});

test('the metrics API rejects invalid arguments', async () => {
  const registry = new Registry();
  const definition = { name: 'size', help: 'A size.' };
  const gauge = registry.gauge({ name: 'level', help: 'A level.' });
  await assertRefused([
    [() => registry.gauge(untyped({ ...definition, labelNames: ['a'] })), /use labels/],
    [() => registry.gauge(untyped({ ...definition, labels: 'path' })), /must be an array/],
    [() => registry.gauge(untyped({ help: 'A size.' })), /requires the options \{ name, help \}/],
    [() => registry.histogram(untyped({ ...definition, buckets: [1] })), /use upperBounds/],
    [
      () =>
        registry.collectGauge(
          definition,
          untyped(async () => 1),
        ),
      /must be a synchronous function/,
    ],
    [() => gauge.set(untyped({ path: '/' })), /the value must be a number/],
    [() => gauge.set(untyped(undefined)), /the value must be a number/],
  ]);
  const counter = registry.counter({ name: 'bytes_total', help: 'Bytes.' });
  for (const instrument of [counter, gauge]) {
    for (const amount of ['1', '2']) instrument.inc(untyped(amount));
    assert.equal(instrument.value, 3);
  }
});

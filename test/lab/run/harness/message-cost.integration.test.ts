/** Tests that `--message-cost` consumes CPU time, and applies backpressure to nodes and clients. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MaelstromNetwork } from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { Cluster } from '../../../../src/lab/run/harness/cluster.ts';
import { MessageCost } from '../../../../src/lab/run/harness/message-cost.ts';
import { realClock } from '../../../../src/replica/index.ts';
import { linKv, nodeProgram, resultsOf, runHarnessUntil, store } from './run-harness.ts';

test("--message-cost delays reading a node's output while earlier messages use CPU time, and a kill loses no output", async () => {
  const directory = mkdtempSync(join(store, 'logs-'));
  const network = new MaelstromNetwork({
    clock: realClock,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  let finishCharge: (() => void) | null = null;
  let isFree = true;
  const cluster = new Cluster({
    nodes: ['n1'],
    bin: nodeProgram('scripted'),
    args: [],
    env: {},
    network,
    clock: realClock,
    logDirectory: directory,
    onBadLine: ({ problem }) => assert.fail(problem),
    onStderrLine: () => {},
    onRestarted: () => {},
    onOverflow: () => {},
    onRead: (_lines, done) => {
      if (isFree) done();
      else finishCharge = done;
    },
  });
  const received: string[] = [];
  network.add('c8', 'client', ({ message }) => received.push(String(message.body['text'])));
  network.add('c9', 'client', () => {});
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
  };
  const sendFromNode = async (text: string): Promise<void> => {
    const file = join(directory, text);
    const line = JSON.stringify({ src: 'n1', dest: 'c8', body: { type: 'say', text } });
    network.send({ src: 'c9', dest: 'n1', body: { type: 'print', text: `${line}\n`, file } });
    await until(() => existsSync(file));
  };
  try {
    await cluster.start();
    isFree = false;
    await sendFromNode('first');
    await until(() => finishCharge !== null);
    await sendFromNode('second');
    cluster.kill(['n1']);
    assert.deepEqual(received, ['first']);
    isFree = true;
    (finishCharge as (() => void) | null)?.();
    await until(() => received.length === 2);
    assert.deepEqual(received, ['first', 'second']);
  } finally {
    await cluster.stop();
  }
});

test('MessageCost consumes the configured CPU time', async () => {
  const messages = 50;
  const cost = new MessageCost(4, 1, realClock);
  const before = process.cpuUsage();
  const line = Buffer.from('{"src":"n1","dest":"n2","body":{"type":"note"}}\n');
  for (let times = 0; times < messages; times++) {
    await new Promise<void>((done) => cost.onRead(line, done));
  }
  const { user, system } = process.cpuUsage(before);
  await cost.end();
  // The total cost is 200 ms. Allow a margin, because CPU speed varies with other load.
  assert.ok((user + system) / 1000 > 100, `${user + system} µs`);
});

test('--message-cost limits the rate at which operations start', async () => {
  const flags = ['--node-count', '1', '--concurrency', '20', '--rate', '2000'];
  const costly = [...flags, '--time-limit', '2', '--message-cost', '10'];
  // On a slow machine, the verdict may be unknown.
  const ended = await runHarnessUntil(linKv, costly, [], () => true);
  assert.match(ended.stdout, /10 ms of CPU time per message/);
  const results = readFileSync(join(resultsOf(ended), 'results.json'), 'utf8');
  const { options, statistics } = JSON.parse(results);
  // Two threads at 50 ms per operation allow about 40 operations per second. The limit leaves room for varying CPU
  // speed.
  const perSecond = statistics.all.invoked / options.timeLimitSeconds;
  assert.ok(perSecond < 200, `${perSecond} operations per second`);
});

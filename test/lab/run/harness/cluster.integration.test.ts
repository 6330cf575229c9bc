/** Tests how the harness kills, pauses and restarts node processes. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  MaelstromNetwork,
  type NetworkEvent,
} from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { Client } from '../../../../src/lab/model/workload/client.ts';
import { Cluster } from '../../../../src/lab/run/harness/cluster.ts';
import type { Json } from '../../../../src/machine/json.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import { type Clock, realClock } from '../../../../src/replica/index.ts';
import { TimerScope } from '../../../../src/replica/timer-scope.ts';
import { hangMs } from '../../../support/process.ts';
import { nodeProgram, store } from './run-harness.ts';

/** A clock that keeps slow nodes from timing out. */
const longTimeoutClock: Clock = {
  ...realClock,
  after: (ms, action) => realClock.after(ms < 5000 ? ms : hangMs, action),
};

/** A cluster of test/lab/nodes/scripted.ts processes, and a client that controls them. */
class ScriptedCluster {
  readonly clock = new TimerScope(longTimeoutClock);
  readonly events: NetworkEvent[] = [];
  readonly badLines: string[] = [];
  readonly lateLines: string[] = [];
  readonly restarted: string[] = [];
  readonly trailingTexts: string[] = [];
  overflowed = 0;
  readonly network = new MaelstromNetwork({
    clock: this.clock,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: (event) => this.events.push(event),
  });
  readonly logs: string = mkdtempSync(join(store, 'logs-'));
  /** The path of a marker file. While it exists, no node answers `init`. */
  readonly silentWhile: string = join(this.logs, 'silent');
  readonly cluster: Cluster;
  readonly client = new Client(this.network, this.clock, 'c9');
  /** Unsolicited messages from the nodes. */
  readonly received: Json[] = [];
  #onRestarted: () => void = () => {};

  constructor(nodes: readonly string[]) {
    this.cluster = new Cluster({
      nodes,
      bin: nodeProgram('scripted'),
      args: ['--colour', 'red'],
      env: { RAFTWRIGHT_RUN: 'this run', SILENT_WHILE: this.silentWhile },
      logDirectory: this.logs,
      network: this.network,
      clock: this.clock,
      onBadLine: ({ problem, isLate }) => (isLate ? this.lateLines : this.badLines).push(problem),
      onTrailingText: (_, text) => this.trailingTexts.push(text),
      onStderrLine: () => {},
      onRestarted: (node) => {
        this.restarted.push(node);
        this.#onRestarted();
      },
      onOverflow: () => this.overflowed++,
    });
    this.network.add('c8', 'client', ({ message }) =>
      this.received.push(message.body['text'] ?? null),
    );
  }

  async call(node: string, type: string, text = ''): Promise<Body> {
    const reply = await Promise.race([
      this.client.call(node, { type, text }, 5000),
      this.cluster.failed,
    ]);
    assert.ok(reply !== null, `no reply from ${node}`);
    return reply;
  }

  send(node: string, type: string, text: string): void {
    this.network.send({ src: 'c9', dest: node, body: { type, text } });
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  /** Waits until pending output has been read. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }

  async untilRestarted(count: number): Promise<void> {
    while (this.restarted.length < count) {
      const next = new Promise<void>((resolve) => {
        this.#onRestarted = resolve;
      });
      await Promise.race([next, this.cluster.failed]);
    }
  }
}

async function withCluster(
  nodes: readonly string[],
  run: (scripted: ScriptedCluster) => Promise<void>,
): Promise<void> {
  const scripted = new ScriptedCluster(nodes);
  try {
    await scripted.cluster.start();
    await run(scripted);
  } finally {
    scripted.clock.end();
    await scripted.cluster.stop();
  }
}

/** Makes a node print `text`, and returns before this process has read it. */
async function printFromNode(scripted: ScriptedCluster, node: string, text: string): Promise<void> {
  const file = join(scripted.logs, 'printed');
  scripted.network.send({ src: 'c9', dest: node, body: { type: 'print', text, file } });
  await scripted.nextTurn();
  const sleepCell = new Int32Array(new SharedArrayBuffer(4));
  for (let waitedMs = 0; !existsSync(file); waitedMs += 10) {
    assert.ok(waitedMs < hangMs, 'timed out waiting for the node to print');
    Atomics.wait(sleepCell, 0, 0, 10);
  }
}

function messageLine(src: string, text: string): string {
  return `${JSON.stringify({ src, dest: 'c8', body: { type: 'say', text } })}\n`;
}

function isAlive(pid: Json | undefined): boolean {
  try {
    process.kill(Number(pid), 0);
    return true;
  } catch {
    return false;
  }
}

test('a killed node is restarted with the same arguments and environment, and receives a new init message', () =>
  withCluster(['n1', 'n2'], async (scripted) => {
    const { cluster } = scripted;
    const before = await scripted.call('n1', 'who');
    assert.deepEqual(cluster.kill(['n1']), ['n1']);
    assert.deepEqual(cluster.kill(['n1']), [], 'a killed node cannot be killed again');
    assert.deepEqual(cluster.pause(['n1']), [], 'a killed node cannot be paused');
    assert.deepEqual(cluster.startAll(), ['n1']);
    await scripted.untilRestarted(1);
    const now = await scripted.call('n1', 'who');
    assert.notEqual(now['pid'], before['pid']);
    assert.equal(isAlive(before['pid']), false);
    assert.deepEqual(now['heard'], ['init', 'who']);
    assert.deepEqual(now['args'], ['--colour', 'red']);
    assert.equal(now['run'], 'this run');
    assert.deepEqual(
      (await scripted.call('n2', 'who'))['heard'],
      ['init', 'who'],
      'n2 was not restarted',
    );
  }));

test('the harness ignores all further output of a node that has replied to a client that no longer exists', () =>
  withCluster(['n1', 'n2'], async (scripted) => {
    const { client } = scripted;
    const late = JSON.stringify({
      src: 'n1',
      dest: 'c0',
      body: { type: 'init_ok', in_reply_to: 1 },
    });
    await printFromNode(scripted, 'n1', `${late}\n${messageLine('n1', 'unheard')}`);
    while (scripted.lateLines.length === 0) await scripted.nextTurn();
    assert.deepEqual(scripted.lateLines, [
      'n1 sent init_ok to c0, which had already received its reply and left',
    ]);
    void client.call('n1', { type: 'echo' }, 60_000);
    await scripted.wait(50);
    client.giveUp();
    assert.equal((await scripted.call('n2', 'who')).type, 'who_ok');
    assert.deepEqual([scripted.received, scripted.badLines], [[], []]);
  }));

/** Starts a shell script as a node, and returns the resulting startup failure. */
async function failureOf(
  script: string,
  isOutputRead: (explanation: string) => boolean = () => true,
): Promise<string> {
  const directory = mkdtempSync(join(store, 'program-'));
  const bin = join(directory, 'node');
  writeFileSync(bin, script, { mode: 0o755 });
  const clock = new VirtualClock();
  const network = new MaelstromNetwork({
    clock,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  const cluster = new Cluster({
    nodes: ['n1'],
    bin,
    args: [],
    env: {},
    logDirectory: directory,
    network,
    clock,
    onBadLine: ({ problem }) => assert.fail(problem),
    onStderrLine: () => {},
    onRestarted: () => {},
    onOverflow: () => {},
  });
  let failure: Error | null = null;
  const started = cluster.start().catch((error) => {
    failure = error;
  });
  const request = { client: 'c0', type: 'init', msgId: 1 };
  while (failure === null && !isOutputRead(cluster.explainMissingReply('n1', request))) {
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  await clock.advance(10_000);
  await started;
  await cluster.stop();
  return (failure as Error | null)?.message ?? assert.fail('expected startup to fail');
}

test('if a node does not reply to init, the error shows what it printed instead', async () => {
  const answer = '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}';
  const unfinished = `#!/bin/sh\nread line; printf '${answer}'; read line\n`;
  assert.match(
    await failureOf(unfinished, (explanation) => explanation.includes('no newline')),
    /^node n1 did not answer init within 10000 ms\nThe node printed this .*no newline.*\n {2}\{"src"/s,
  );
});

test('cluster startup fails immediately if a node exits or prints an invalid line before replying to init', async () => {
  const isNever = (): boolean => false;
  assert.match(
    await failureOf(
      '#!/bin/sh\necho Server started; echo oops >&2; read line; read line\n',
      isNever,
    ),
    /^before it answered init, node n1 printed a line .*Server started\n.*Write log output to stderr/,
  );
  assert.match(
    await failureOf(
      `#!/bin/sh\necho '{"src":null,"dest":"c0","body":{}}'; read line; read line\n`,
      isNever,
    ),
    /\(src is null, which is not a string\).*\n.* Set src to the node_id in init/,
  );
  assert.match(
    await failureOf('#!/bin/sh\nprintf "usage: node"; exit 3\n', isNever),
    /exited with status 3 before the end of the run\nIts last lines on stdout:\n {2}usage: node\nIt printed nothing/,
  );
  assert.match(
    await failureOf('#!/opt/nowhere/sh\n', isNever),
    /^node n1 could not be started \(.*\n.*\/opt\/nowhere\/sh does not exist/,
  );
  assert.match(
    await failureOf('#!/usr/bin/env node18\n', isNever),
    /exited with status 127 .*\n.*node18 is not in PATH/,
  );
});

test('the harness adds an ID to a message and preserves its content, whatever its JSON formatting', () =>
  withCluster(['n1', 'n2'], async (scripted) => {
    const body = '{"type":"note","text":"é }","number":1.0}';
    const encodings = [
      `{"src":"n1","dest":"n2","body":${body}}`,
      `{"id":7,"src":"n1","dest":"n2","body":${body}}`,
      `{"src":"n1","dest":"n2","body":${body},"id":7}`,
      `{"src":"n1","dest":"n2","body":${body}} `,
      `{ "body": ${body}, "dest": "n2", "src": "n1" }`,
      `{"src":"\\u006e1","dest":"n2","body":${body}}`,
    ];
    scripted.send('n1', 'print', `${encodings.join('\n')}\n`);
    await scripted.call('n1', 'echo');
    const { lines } = await scripted.call('n2', 'lines');
    const [, ...notes] = (lines as string[]).slice(0, -1).map((line) => line.split(',"src"'));
    assert.deepEqual(
      notes.map(([, ...rest]) => rest.join(',"src"')),
      encodings.map(() => `:"n1","dest":"n2","body":${body}}`),
    );
    const ids = notes.map(([id = '']) => Number(/^\{"id":(\d+)$/.exec(id)?.[1]));
    assert.equal(ids[0], Math.min(...ids));
    assert.equal(new Set(ids).size, encodings.length, `message IDs must be unique: ${ids}`);
  }));

test('a restarted node receives init, then the first messages that arrived while it was down', () =>
  withCluster(['n1'], async (scripted) => {
    scripted.cluster.kill(['n1']);
    for (let number = 0; number < 15; number++) scripted.send('n1', `m${number}`, '');
    scripted.cluster.startAll();
    await scripted.untilRestarted(1);
    const buffered = Array.from({ length: 10 }, (_, number) => `m${number}`);
    assert.deepEqual((await scripted.call('n1', 'who'))['heard'], ['init', ...buffered, 'who']);
  }));

test('complete lines from a killed node are delivered, and a truncated line is not an error', () =>
  withCluster(['n1'], async (scripted) => {
    await printFromNode(scripted, 'n1', `${messageLine('n1', 'my last words')}{"src":"n1","de`);
    scripted.cluster.kill(['n1']);
    scripted.cluster.startAll();
    await scripted.untilRestarted(1);
    assert.deepEqual(scripted.received, ['my last words']);
    assert.deepEqual(scripted.badLines, []);
    assert.equal((await scripted.call('n1', 'echo', 'hello'))['text'], 'hello');
  }));

test('a complete invalid line is reported even if the node has since been killed', () =>
  withCluster(['n1'], async (scripted) => {
    await printFromNode(scripted, 'n1', 'no message\n');
    scripted.cluster.kill(['n1']);
    scripted.cluster.startAll();
    await scripted.untilRestarted(1);
    assert.equal(scripted.badLines.length, 1);
    assert.match(scripted.badLines[0] ?? '', /not JSON/);
  }));

test('the harness reads only the first message on a stdout line, and still reads later lines', () =>
  withCluster(['n1'], async (scripted) => {
    const [first, second] = ['a "}" in a text', 'the next'].map((text) =>
      messageLine('n1', text).trimEnd(),
    );
    scripted.send('n1', 'print', `${first}${second}\n`);
    scripted.send('n1', 'print', `${first} {"sent": 1`);
    scripted.send('n1', 'print', '\n');
    await scripted.call('n1', 'echo');
    assert.deepEqual(scripted.received, ['a "}" in a text', 'a "}" in a text']);
    assert.deepEqual(scripted.trailingTexts, [second, ' {"sent": 1']);
    assert.deepEqual(scripted.badLines, []);
  }));

test('the harness ignores a node after an invalid stdout line, but reads its output again after a restart', () =>
  withCluster(['n1'], async (scripted) => {
    scripted.send('n1', 'print', '\n');
    scripted.send('n1', 'print', messageLine('n1', 'from somebody silenced'));
    while (scripted.badLines.length === 0) await scripted.nextTurn();
    scripted.cluster.kill(['n1']);
    scripted.cluster.startAll();
    await scripted.untilRestarted(1);
    scripted.send('n1', 'print', messageLine('n1', 'from the next one'));
    await scripted.call('n1', 'echo');
    assert.deepEqual(scripted.received, ['from the next one']);
  }));

test('a paused node sends nothing, and replies to queued requests when resumed', () =>
  withCluster(['n1', 'n2'], async (scripted) => {
    assert.deepEqual(scripted.cluster.pause(['n1']), ['n1']);
    scripted.send('n1', 'print', messageLine('n1', 'late'));
    for (let count = 0; count < 5; count++) await scripted.call('n2', 'echo');
    assert.deepEqual(scripted.received, []);
    assert.deepEqual(scripted.cluster.resumeAll(), ['n1']);
    await scripted.call('n1', 'echo');
    assert.deepEqual(scripted.received, ['late']);
  }));

test('the queue of a paused node is bounded, and dropped messages are counted', () =>
  withCluster(['n1'], async (scripted) => {
    scripted.cluster.pause(['n1']);
    const text = 'x'.repeat(10_000);
    for (let count = 0; count < 400; count++) {
      scripted.send('n1', 'other', text);
      await scripted.nextTurn();
    }
    const lost = scripted.events.filter((event) => event === 'lose').length;
    assert.equal(lost, scripted.overflowed);
    // The pipe also buffers some messages.
    assert.ok(lost > 200 && lost < 300, `${lost} of 400 lost`);
    scripted.cluster.resumeAll();
    const { heard } = await scripted.call('n1', 'who');
    assert.ok(Array.isArray(heard));
    assert.equal(heard.filter((type) => type === 'other').length, 400 - lost);
  }));

test('a node that is killed while paused exits, and runs when it is restarted', () =>
  withCluster(['n1'], async (scripted) => {
    const { pid } = await scripted.call('n1', 'who');
    scripted.cluster.pause(['n1']);
    assert.deepEqual(scripted.cluster.kill(['n1']), ['n1']);
    assert.deepEqual(scripted.cluster.resumeAll(), []);
    scripted.cluster.startAll();
    await scripted.untilRestarted(1);
    assert.equal(isAlive(pid), false);
    await scripted.call('n1', 'echo');
  }));

test('a node may be killed again before it has answered init', () =>
  withCluster(['n1', 'n2'], async (scripted) => {
    writeFileSync(scripted.silentWhile, '');
    for (let times = 0; times < 4; times++) {
      assert.deepEqual(scripted.cluster.kill(['n1']), ['n1']);
      assert.deepEqual(scripted.cluster.startAll(), ['n1']);
      assert.deepEqual(scripted.cluster.pause(['n1']), [], 'a starting node cannot be paused');
      // The early kills arrive before the old process has exited. Later, wait so that the kill hits the new process.
      if (times > 1) await scripted.wait(times * 5);
    }
    rmSync(scripted.silentWhile);
    await scripted.untilRestarted(1);
    assert.deepEqual((await scripted.call('n1', 'who'))['heard'], ['init', 'who']);
    assert.deepEqual(scripted.restarted, ['n1']);
  }));

test('all nodes can be killed and restarted at once, and each keeps one stderr log across restarts', async () => {
  let logs = '';
  await withCluster(['n1', 'n2', 'n3'], async (scripted) => {
    const all = ['n1', 'n2', 'n3'];
    assert.deepEqual(scripted.cluster.kill(all), all);
    assert.deepEqual(scripted.cluster.startAll(), all);
    await scripted.untilRestarted(3);
    assert.deepEqual(scripted.cluster.pause(all), all);
    assert.deepEqual(scripted.cluster.resumeAll(), all);
    for (const node of all) await scripted.call(node, 'echo');
    logs = scripted.logs;
  });
  // The log is complete only after the nodes have exited.
  const log = readFileSync(join(logs, 'n1.log'), 'utf8');
  assert.equal(log.match(/here I am/g)?.length, 2);
});

test('stopping the cluster leaves no process, whether nodes are paused, down or restarting', async () => {
  const pids: Json[] = [];
  await withCluster(['n1', 'n2', 'n3'], async (scripted) => {
    for (const node of ['n1', 'n2', 'n3'])
      pids.push((await scripted.call(node, 'who'))['pid'] ?? 0);
    scripted.cluster.pause(['n1']);
    scripted.cluster.kill(['n2', 'n3']);
    scripted.cluster.startAll();
  });
  assert.deepEqual(
    pids.filter((pid) => isAlive(pid)),
    [],
  );
});

/** Each recipe of docs/store/recipes.md runs, with this store and with etcd. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect, type StoreClient } from '../../../src/store/client/index.ts';
import { testWithBothStores } from '../../store/client/stores.ts';
import { TcpProxy } from '../../store/client/tcp-proxy.ts';
import { freePorts } from '../../support/free-ports.ts';
import { Child, hangMs } from '../../support/process.ts';
import { codeOf, compileAll } from './page-code.ts';

const [nodeCron, croner, atLeastOnce, flags, idempotency, rate, readiness, workers, ...others] =
  codeOf('recipes').map((code) =>
    code.replace('0 3 * * *', '* * * * * *').replace('8080', 'Number(process.argv[3])'),
  );

const withClient = `import { connect } from 'raftwright/client';
const client = connect({ endpoints: [process.argv[2] ?? ''], timeoutMs: ${hangMs} });
`;

/** Code that is prepended to the scheduled-job recipes. With the argument `stuck`, `sendReport` never returns. */
const preamble = `${withClient}const { signal } = new AbortController();
async function sendReport(tick: Date): Promise<void> {
  console.log(tick.getTime() / 1000);
  if (process.argv[3] === 'stuck') await new Promise(() => {});
}
`;

const programs = await compileAll('recipes', {
  nodeCron: `${preamble}${nodeCron}`,
  croner: `${preamble}${croner}`,
  atLeastOnce: `${preamble}${atLeastOnce?.replace('sendReports, {', '$& ttlSeconds: 2,')}`,
  flags: `${preamble}${flags}setInterval(() => console.log(isOn('new')), 20);`,
  idempotency: `${preamble}${idempotency}
    console.log(await onlyOnce('7', async () => \`\${await onlyOnce('7', async () => 'during')}, paid\`));
    console.log(await onlyOnce('7', async () => 'after'));
    client.close();`,
  rate: `${preamble}${rate}Date.now = () => 0;
    const answers = await Promise.all(Array.from({ length: 80 }, () => isAllowed('anna')));
    console.log(answers.filter(Boolean).length);
    client.close();`,
  readiness: `${withClient}const store = { stop: async () => client.close() };
    const handle = (_: unknown, response: { end(): unknown }) => response.end();
    async function bill(signal: AbortSignal) {
      console.log('leads');
      while (!signal.aborted) await client.get('k');
    }
    ${readiness}`,
  workers: `const options = {};
    async function serve(client: import('raftwright/client').StoreClient<string>) {
      const stopped = once(process, 'SIGTERM');
      console.log(String(await client.increment('workers')));
      await stopped;
    }
    ${workers}`,
});

function start(t: TestContext, name: keyof typeof programs, ...args: string[]): Child {
  const child = new Child(process.execPath, [programs[name], ...args]);
  t.after(() => child.process.kill('SIGKILL'));
  return child;
}

/** Waits until the replicas have run the job `count` times in total, and returns the scheduled times, sorted. */
async function ticksOf(replicas: readonly Child[], count: number): Promise<number[]> {
  const ticks = () => replicas.flatMap(({ lines }) => lines.filter((line) => /^\d+$/.test(line)));
  await Promise.race(replicas.map((replica) => replica.until(() => ticks().length >= count)));
  return ticks().map(Number).sort();
}

type Recipe = (t: TestContext, endpoint: string, client: StoreClient<string>) => Promise<void>;

const recipes: Readonly<Record<string, Recipe>> = {
  async 'the node-cron and croner recipes run each tick once, even when both are running'(
    t,
    endpoint,
  ) {
    const replicas = [start(t, 'nodeCron', endpoint), start(t, 'croner', endpoint)];
    await ticksOf(replicas, 2);
    // Each replica also runs the job while the other is paused.
    for (const [paused, running] of [replicas, [...replicas].reverse()]) {
      assert.ok(paused && running);
      const before = (await ticksOf(replicas, 0)).at(-1) ?? 0;
      paused.process.kill('SIGSTOP');
      await running.until(({ lines }) => lines.some((line) => Number(line) > before));
      paused.process.kill('SIGCONT');
    }
    const ticks = await ticksOf(replicas, 5);
    assert.deepEqual(ticks, [...new Set(ticks)]);
  },

  async 'the at-least-once recipe repeats an unfinished tick and misses none'(t, endpoint) {
    const stuck = start(t, 'atLeastOnce', endpoint, 'stuck');
    const [first = 0] = await ticksOf([stuck], 1);
    stuck.process.kill('SIGKILL');
    const next = start(t, 'atLeastOnce', endpoint);
    await next.until(({ lines }) => lines.includes(`${first + 2}`));
    assert.deepEqual([...new Set(next.lines)].slice(0, 3).map(Number), [
      first,
      first + 1,
      first + 2,
    ]);
  },

  async 'the feature flag recipe picks up changes from the store'(t, endpoint, client) {
    const replica = start(t, 'flags', endpoint);
    await client.put('flags/new', 'on');
    await replica.until(({ lines }) => /true/.test(lines.at(-1) ?? ''));
    await client.delete('flags/new');
    await replica.until(({ lines }) => /false/.test(lines.at(-1) ?? ''));
  },

  async 'the idempotency key recipe does its work only once'(t, endpoint) {
    const { stdout, stderr } = await start(t, 'idempotency', endpoint).ended;
    assert.equal(stdout, 'null, paid\nnull, paid\n', stderr);
  },

  async 'the rate limit recipe enforces one limit across two replicas'(t, endpoint) {
    const [a, b] = await Promise.all([1, 2].map(() => start(t, 'rate', endpoint).ended));
    assert.equal(Number(a?.stdout) + Number(b?.stdout), 100);
  },

  async 'the readiness recipe is ready only while the store responds, and can shut down without it'(
    t,
    endpoint,
  ) {
    const relay = await TcpProxy.start(Number(new URL(endpoint).port));
    const [port] = await freePorts(1);
    const replica = start(t, 'readiness', relay.endpoint, `${port}`);
    const probe = async () => (await fetch(`http://127.0.0.1:${port}/ready`)).status;
    await replica.until(({ stdout }) => stdout.includes('leads'));
    while ((await probe()) !== 200);
    relay.blackhole();
    assert.equal(await probe(), 503);
    replica.process.kill('SIGTERM');
    assert.equal((await replica.ended).status, 0, replica.stderr);
  },
};

test('every recipe in docs/store/recipes.md has a test', () => assert.deepEqual(others, []));

testWithBothStores('the client recipes in docs/store/recipes.md work', async (startStore, t) => {
  const endpoint = await startStore();
  using client = connect({ endpoints: [endpoint], timeoutMs: hangMs });
  // The recipes mostly wait, so they run concurrently.
  await t.test(
    'the recipes run concurrently against one store',
    { concurrency: true, timeout: hangMs },
    async (all) => {
      const run = ([name, recipe]: [string, Recipe]) =>
        all.test(name, (one) => recipe(one, endpoint, client));
      await Promise.all(Object.entries(recipes).map(run));
    },
  );
});

test('worker processes share the store member of their primary process, and stop with it', {
  timeout: hangMs,
}, async (t) => {
  const primary = start(t, 'workers');
  assert.deepEqual(await ticksOf([primary], 2), [1, 2]);
  primary.process.kill('SIGTERM');
  assert.deepEqual([(await primary.ended).status, primary.stderr], [0, '']);
});

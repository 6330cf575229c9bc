import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { realClock } from 'raftwright';
import { connect, StoreError } from 'raftwright/client';
import { simulate } from 'raftwright/simulator';
import { startStore } from 'raftwright/store';
import { start, startLocalNodes, startTcpNodes, timeoutMs } from './nodes.js';
import { managed, newDirectory, runner } from './support.js';

const realSetTimeout = setTimeout;
const sleep = (ms) => new Promise((resolve) => realSetTimeout(resolve, ms));

/** Advances fake timers until the promise settles. */
async function driven(promise) {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => {
    isSettled = true;
  });
  while (!isSettled) await runner.advanceTimersByTimeAsync(10);
  return promise;
}

test('warns when a cluster waits for fake timers that are no longer advanced', async () => {
  const warned = new Promise((resolve) => {
    runner.spyOn(process, 'emitWarning').mockImplementation((_, { code }) => resolve(code));
  });
  runner.useFakeTimers();
  runner.advanceTimersByTime(1);
  await managed(startLocalNodes());
  expect(await warned).toBe('RAFTWRIGHT_FAKE_TIMERS');
});

test.each([
  ['memory', () => 'memory'],
  ['a directory', () => ({ directory: newDirectory() })],
])('a single node in %s works without advancing fake timers', async (_, storage) => {
  runner.useFakeTimers();
  const node = await managed(start({ storage: storage() }));
  await node.ready;
  expect(await node.command(1)).toBe(1);
  expect(await node.query(null)).toBe(1);
  await node.backup(join(newDirectory(), 'backup'));
  await node.stop();
});

test.each([
  ['LocalNetwork', startLocalNodes],
  ['TcpNetwork', startTcpNodes],
])('a running cluster on %s works without advancing fake timers', async (_, startNodes) => {
  const nodes = await managed(startNodes());
  await Promise.all(nodes.map((node) => node.ready));
  await Promise.all(nodes.map((node) => node.command(0)));
  runner.useFakeTimers();
  for (const node of nodes) {
    expect(await node.command(node.id)).toBe(node.id);
    expect(await node.query(null)).toBe(node.id);
  }
  await Promise.all(nodes.map((node) => node.stop()));
});

test.each([
  ['LocalNetwork', startLocalNodes],
  ['TcpNetwork', startTcpNodes],
])('a cluster on %s starts without advancing fake timers', async (_, startNodes) => {
  runner.useFakeTimers();
  const [node] = await managed(startNodes());
  expect(await node.command(1)).toBe(1);
});

test('a node works while the test spies on the fake setTimeout', async () => {
  runner.useFakeTimers();
  runner.spyOn(globalThis, 'setTimeout');
  const node = await managed(start());
  expect(await node.command(1)).toBe(1);
});

test('advancing fake timers drives elections and timeouts', async () => {
  runner.useFakeTimers();
  const [a, b, c] = await managed(startLocalNodes());
  expect(await driven(a.command(1))).toBe(1);
  await driven(Promise.all([b.stop(), c.stop()]));
  const onFailure = runner.fn();
  a.command(2, { timeoutMs: 20 }).catch(onFailure);
  await sleep(100);
  expect(onFailure).not.toHaveBeenCalled();
  await runner.advanceTimersByTimeAsync(1000);
  expect(onFailure).toHaveBeenCalled();
});

test('a cluster works with fake timers that advance automatically', async () => {
  runner.useFakeTimers({ advanceTimers: true, shouldAdvanceTime: true });
  const [node] = await managed(startLocalNodes());
  expect(await node.command(1)).toBe(1);
});

test('a cluster elects a leader after fake timers are removed', async () => {
  runner.useFakeTimers();
  const [node] = await managed(startLocalNodes());
  runner.useRealTimers();
  expect(await node.command(1)).toBe(1);
});

test('a timer can be cancelled after fake timers are installed', async () => {
  const action = runner.fn();
  const cancels = [realClock.after(1, action), realClock.every(1, action)];
  runner.useFakeTimers();
  for (const cancel of cancels) cancel();
  await sleep(20);
  expect(action).not.toHaveBeenCalled();
});

test('the clock is monotonic when fake timers are installed and removed', () => {
  const startMs = realClock.now();
  runner.useFakeTimers();
  expect(realClock.now()).toBeGreaterThanOrEqual(startMs);
  runner.advanceTimersByTime(1e9);
  const advancedMs = realClock.now();
  expect(advancedMs).toBeGreaterThanOrEqual(1e9);
  runner.useRealTimers();
  expect(realClock.now()).toBeGreaterThanOrEqual(advancedMs);
});

test('fake timers do not change a simulation', async () => {
  const options = { seed: 1, plan: { faultyMs: 300 } };
  const { counts } = await simulate(options);
  runner.useFakeTimers();
  expect((await simulate(options)).counts).toEqual(counts);
});

test('the store works without advancing fake timers', async () => {
  runner.useFakeTimers();
  const store = await managed(startStore({ timeoutMs }));
  await store.client.put('key', 'value');
  await (await store.client.lock('lock')).release();
  expect(await store.client.get('key')).toBe('value');
  await store.stop();
});

test('a store client request times out without advancing fake timers', async () => {
  runner.useFakeTimers();
  const silent = createServer((socket) => socket.resume().on('error', () => {}));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const client = connect({ endpoints: [`127.0.0.1:${silent.address().port}`], timeoutMs: 50 });
  await expect(client.get('key')).rejects.toThrow(StoreError);
  client.close();
  silent.close();
});

test('a node that is never stopped does not affect later fake timers, or block process exit', async () => {
  runner.useFakeTimers();
  await startLocalNodes();
  runner.useRealTimers();
  runner.useFakeTimers({ doNotFake: ['queueMicrotask'] });
  await sleep(100);
  expect(runner.getTimerCount()).toBe(0);
});

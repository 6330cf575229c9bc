/** Tests that client applications keep working while servers and connections fail. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect, json, type StoreClient, StoreError } from '../../../src/store/client/index.ts';
import { isDeep } from '../../support/tiers.ts';
import { Members } from '../server/members.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** With twelve rounds, each kind of fault hits each member once. */
const rounds = Number(process.env['CHAOS_ROUNDS'] ?? (isDeep ? 24 : 12));

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns whether a write was acknowledged. If not, the error must say that it may have happened. */
const isAcknowledged = (write: Promise<unknown>): Promise<boolean> =>
  write.then(
    () => true,
    (error: unknown) => {
      assert.ok(error instanceof StoreError && error.mayHaveHappened, String(error));
      return false;
    },
  );

test('under server and connection failures, no write is lost or duplicated, and no lock has two holders', async () => {
  const members = await Members.start(3);
  const proxies = await Promise.all(members.ports.map((port) => TcpProxy.start(port)));
  const endpoints = proxies.map(({ endpoint }) => endpoint);
  const newClient = (): StoreClient<number> => {
    const client = connect({ endpoints, codec: json<number>(), timeoutMs: 600_000 });
    after(() => client.close());
    return client;
  };
  const reader = newClient();
  const seen: string[] = [];
  const watch = reader.watch({ prefix: 'put/' });
  await watch.ready;
  const watching = (async () => {
    for await (const { key } of watch) seen.push(key);
  })();

  let isOver = false;
  let keys = 0;
  const written: string[] = [];
  const added = { certainly: 0, perhaps: 0 };
  let holders = 0;
  const jobs: ((client: StoreClient<number>) => Promise<void>)[] = [
    async (client) => {
      const key = `put/${keys++}`;
      if (await isAcknowledged(client.put(key, 1))) written.push(key);
    },
    async (client) => {
      const add = client.transaction(async (tx) =>
        tx.put('count', ((await tx.get('count')) ?? 0) + 1),
      );
      added[(await isAcknowledged(add)) ? 'certainly' : 'perhaps']++;
    },
    async (client) => {
      await using lock = await client.lock('lock', { ttlSeconds: 6000 });
      assert.equal(++holders, 1);
      await pause(5);
      holders--;
      assert.equal(lock.signal.aborted, false);
    },
  ];
  /** The number of iterations that each client workload has completed. */
  const iterations = [...jobs, ...jobs].map(() => 0);
  const workers = [...jobs, ...jobs].map(async (job, at) => {
    const client = newClient();
    for (; !isOver; iterations[at] = (iterations[at] ?? 0) + 1) await job(client);
  });
  const untilAllProgress = async (): Promise<void> => {
    const before = [...iterations];
    while (iterations.some((count, at) => count < (before[at] ?? 0) + 2)) await pause(5);
  };

  const faults: ((at: number) => Promise<void>)[] = [
    (at) => members.kill(at).then(() => untilAllProgress().then(() => members.restart(at))),
    async (at) => proxies[at]?.cut(),
    (at) => members.kill(at, 'SIGTERM').then(() => members.restart(at)),
    async (at) => {
      proxies[at]?.blackhole();
      await untilAllProgress();
      proxies[at]?.resume();
    },
  ];
  const failing = (async () => {
    for (let round = 0; round < rounds; round++) {
      await faults[round % faults.length]?.(round % 3);
      await untilAllProgress();
    }
    isOver = true;
  })();
  await Promise.all([failing, ...workers]);

  const all: string[] = [];
  const byRevision: [revision: number, key: string][] = [];
  for await (const { key, modRevision } of reader.range({ prefix: 'put/' })) {
    all.push(key);
    byRevision.push([modRevision, key]);
  }
  assert.deepEqual(
    written.filter((key) => !all.includes(key)),
    [],
  );
  while (seen.length < all.length) await pause(5);
  assert.deepEqual(
    seen,
    byRevision.sort(([a], [b]) => a - b).map(([, key]) => key),
  );
  const count = (await reader.get('count')) ?? 0;
  assert.ok(count >= added.certainly && count <= added.certainly + added.perhaps);
  await watch.return();
  await watching;
});

/** Keys that are written with `ttlSeconds`, and the leases that they share. */

import assert from 'node:assert/strict';
import { rangeRequest, rangeResponse } from '../../../src/store/api/kv.ts';
import {
  leaseRequest,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
} from '../../../src/store/api/lease.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { StoreClient, text } from '../../../src/store/client/index.ts';
import { hangMs } from '../../support/process.ts';
import { testWithBothStores } from './stores.ts';

/** Opens a client, plus helpers to inspect a key's lease, which the client API does not expose. */
function open(endpoint: string) {
  const channel = new Channel(parseEndpoints([endpoint], undefined), hangMs);
  const call = (method: string, request: Uint8Array) =>
    channel.call(`/etcdserverpb.${method}`, request, { isRepeatable: true });
  return {
    store: new StoreClient(channel, text),
    async leasesOf(key: string, rangeEnd = ''): Promise<bigint[]> {
      const { kvs } = rangeResponse.decode(
        await call('KV/Range', rangeRequest.encode({ key, rangeEnd })),
      );
      return [...new Set(kvs.map(({ lease }) => lease))];
    },
    async secondsOf(ID = 0n): Promise<number> {
      const answer = await call('Lease/LeaseTimeToLive', leaseTimeToLiveRequest.encode({ ID }));
      return leaseTimeToLiveResponse.decode(answer).grantedTTL;
    },
    revoke: (ID = 0n) => call('Lease/LeaseRevoke', leaseRequest.encode({ ID })),
    [Symbol.dispose]: () => channel.close(),
  };
}

testWithBothStores(
  'a key with ttlSeconds expires, and never early, whichever call wrote it',
  async (start) => {
    using store = open(await start()).store;
    const watch = store.watch({ prefix: '' });
    await watch.ready;
    const options = { ttlSeconds: 1 };
    const writes: Record<string, (key: string) => Promise<unknown>> = {
      put: (key) => store.put(key, '', options),
      absent: (key) => store.put(key, '', { ...options, ifAbsent: true }),
      do: (key) => store.commit({ do: [{ put: key, value: '', ...options }] }),
      else: (key) =>
        store.commit({ if: [{ key, exists: true }], else: [{ put: key, value: '', ...options }] }),
      transaction: (key) => store.transaction((tx) => tx.put(key, '', options)),
      increment: (key) => store.increment(key, 1, options),
    };
    await store.put('stays', '', { ttlSeconds: 3600 });
    const calledMs = new Map<string, number>();
    for (const [key, write] of Object.entries(writes)) {
      calledMs.set(key, performance.now());
      await write(key);
    }
    for await (const { kind, key } of watch) {
      if (kind === 'put') continue;
      assert.ok(performance.now() - (calledMs.get(key) ?? Number.NaN) >= 1000, key);
      calledMs.delete(key);
      if (calledMs.size === 0) break;
    }
    assert.equal(await store.count({ prefix: '' }), 1);
  },
);

testWithBothStores(
  'keys with ttlSeconds share leases, which last slightly longer than requested',
  async (start, t) => {
    using client = open(await start());
    const { store, leasesOf, secondsOf, revoke } = client;
    const day = { ttlSeconds: 86_400 };
    await Promise.all(Array.from({ length: 2500 }, (_, at) => store.put(`many/${at}`, '', day)));
    assert.equal((await leasesOf('many/', 'many0')).length, 2);

    for (const ttlSeconds of [30.5, 60, 64, 65, 1025, 86_400, 1e9]) {
      await store.put('k', '', { ttlSeconds });
      const moreSeconds = (await secondsOf(...(await leasesOf('k')))) - ttlSeconds;
      assert.ok(moreSeconds >= 1 && moreSeconds <= Math.max(2, 0.07 * ttlSeconds), `${ttlSeconds}`);
    }

    await store.put('k', '', day);
    await revoke(...(await leasesOf('k')));
    await store.put('k', 'after a revocation', day);
    const [before] = await leasesOf('k');
    const laterMs = Date.now() + 3_600_000;
    t.mock.method(Date, 'now', () => laterMs);
    await store.put('k', 'after a suspension', day);
    assert.notEqual((await leasesOf('k'))[0], before);

    await store.put('k', 'for ever');
    assert.deepEqual(await leasesOf('k'), [0n]);
  },
);

testWithBothStores(
  'only one of several ifAbsent puts writes, and increment keeps the expiry of a counter',
  async (start) => {
    using client = open(await start());
    const { store, leasesOf } = client;
    const options = { ttlSeconds: 3600, ifAbsent: true } as const;
    const wrote = await Promise.all(['0', '1', '2'].map((value) => store.put('k', value, options)));
    assert.deepEqual([...wrote].sort(), [false, false, true]);
    assert.equal(await store.get('k'), `${wrote.indexOf(true)}`);

    const leases = await leasesOf('k');
    await store.increment('k');
    await store.increment('k', 1, { ttlSeconds: 9999 });
    assert.deepEqual(await leasesOf('k'), leases);
  },
);

/** The client with servers that have low limits or respond slowly. */

import assert from 'node:assert/strict';
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { keyValue } from '../../../src/store/api/kv.ts';
import { leaseGrantResponse } from '../../../src/store/api/lease.ts';
import { connect, type StoreClient, Watch } from '../../../src/store/client/index.ts';
import type { Subscription } from '../../../src/store/client/watch-multiplexer.ts';
import { hangMs } from '../../support/process.ts';
import { framed } from '../rpc/framed.ts';

/** Connects a client to a mock server that responds to each call with the result of the callback. */
async function connectTo(
  t: TestContext,
  server: Http2Server,
  respond: () => { readonly message?: Buffer; readonly status?: string; readonly text?: string },
): Promise<StoreClient<string>> {
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    const { message, status = '0', text = '' } = respond();
    stream.on('wantTrailers', () =>
      stream.sendTrailers({ 'grpc-status': status, 'grpc-message': text }),
    );
    setImmediate(() => stream.end(message && framed(message)));
  });
  server.on('session', (session) => t.after(() => session.destroy()));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const store = connect({ endpoints: [`127.0.0.1:${port}`], timeoutMs: hangMs });
  t.after(() => {
    store.close();
    server.close();
  });
  return store;
}

test('1,000 concurrent client writes succeed on a server that allows 100 streams', async (t) => {
  const server = createServer({ settings: { maxConcurrentStreams: 100 } });
  let calls = 0;
  const store = await connectTo(t, server, () => {
    calls++;
    return { message: Buffer.alloc(0) };
  });
  await Promise.all(Array.from({ length: 1000 }, (_, at) => store.put(`${at}`, 'x')));
  assert.equal(calls, 1000);
});

test("the client counts a lease's TTL from the successful grant attempt, not from an earlier attempt", async (t) => {
  const ttlSeconds = 20;
  // The clock advances only during the first LeaseGrant attempt, and by more than the lease's TTL.
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  let attempts = 0;
  const store = await connectTo(t, createServer(), () => {
    if (++attempts > 1) return { message: leaseGrantResponse.encode({ ID: 1n, TTL: ttlSeconds }) };
    nowMs += 1000 * (ttlSeconds + 1);
    return { status: '14', text: 'etcdserver: no leader' };
  });
  const lease = await store.lease(ttlSeconds);
  assert.equal(attempts, 2);
  assert.equal(lease.signal.aborted, false);
});

test('a client watch frees events once they have been read, and limits its buffer if the reader is slow', async () => {
  const added: Subscription[] = [];
  let isPaused = false;
  const pause = (): void => {
    isPaused = true;
  };
  const multiplexer = { add: (one: Subscription) => added.push(one), delete: pause } as never;
  const keys = { key: 'a', rangeEnd: '' };
  const watch = new Watch<string>(multiplexer, keys, 0, (event) => event as never, undefined);
  const change = (): void => {
    const value = Buffer.alloc(10_000).toString('latin1');
    added[0]?.deliver([{ type: 0, kv: keyValue.create({ key: 'a', value }), prevKv: undefined }]);
  };
  setFlagsFromString('--expose-gc');
  const bytes = (): number => {
    runInNewContext('gc')();
    return getHeapStatistics().used_heap_size;
  };
  const before = bytes();
  change();
  for (let count = 0; count < 5000; count++) {
    change();
    await watch.next();
  }
  assert.equal(watch.unread, 1);
  assert.ok(bytes() - before < 10_000_000, `the heap grew by ${bytes() - before} bytes`);
  while (!isPaused) change();
  assert.ok(bytes() - before < 100_000_000, `the heap grew by ${bytes() - before} bytes`);
});

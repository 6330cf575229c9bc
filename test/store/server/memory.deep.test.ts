/** A member with 256 MiB of memory and 2 GB of data, all of which 200 clients request. Prints each phase's peak RSS. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import * as api from '../../../src/store/api/kv.ts';
import { watchRequest } from '../../../src/store/api/watch.ts';
import { GrpcClient } from '../../../src/store/rpc/grpc/client.ts';
import { deepTest } from '../../support/tiers.ts';
import { Members } from './members.ts';

const [keys, valueBytes, clients, phaseMs] = [200_000, 10_000, 200, 10_000];
const everything = api.rangeRequest.encode({ key: '\0', rangeEnd: '\0' });
const kv = '/etcdserverpb.KV';
const ignoreResponses = { onMessage() {}, onEnd() {} };

function requestAllKeys(socket: Socket): void {
  const stream = new GrpcClient(socket, 'a').stream(`${kv}/Range`, {}, ignoreResponses);
  stream.send(everything);
  stream.end();
}

/** The client behaviour in each phase of the test. Clients that read responses discard them without parsing. */
const phases: { readonly [name: string]: (socket: Socket) => void } = {
  'ranges that are not read': (socket) => {
    requestAllKeys(socket);
    socket.pause();
  },
  'watches from the first revision that are not read': (socket) => {
    const createRequest = { key: '\0', rangeEnd: '\0', startRevision: 1 };
    const stream = new GrpcClient(socket, 'a').stream(
      '/etcdserverpb.Watch/Watch',
      {},
      ignoreResponses,
    );
    stream.send(watchRequest.encode({ createRequest } as never));
    socket.pause();
  },
  'watches as JSON that are not read': (socket) => {
    const watch = { key: 'AA==', range_end: 'AA==', start_revision: 1 };
    const body = JSON.stringify({ create_request: watch });
    socket.write(`POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`);
    socket.pause().write(body);
  },
  'ranges as JSON': (socket) => {
    const body = JSON.stringify({ key: 'AA==', range_end: 'AA==' });
    socket.write(`POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`);
    socket.resume().write(body);
  },
  'ranges of 500 keys that are not read': (socket) => {
    const client = new GrpcClient(socket, 'a');
    const request = api.rangeRequest.encode({ key: 'k', rangeEnd: 'l', limit: 500 });
    for (let at = 0; at < 20; at++) client.unary(`${kv}/Range`, request).catch(() => {});
    socket.pause();
  },
};

deepTest(
  'a member stays within 256 MiB under huge reads, and still serves small requests',
  async (t) => {
    const flags = ['--memory-bytes=256MiB', '--quota-backend-bytes=-1'];
    const members = await Members.start(1, flags);
    const [port = 0] = members.ports;
    const recordPeak = (phase: string): void => {
      const directory = `/proc/${members.pidOf(0)}`;
      const peak = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`${directory}/status`, 'utf8'))?.[1]);
      t.diagnostic(`${phase}: ${Math.round(peak / 1024)} MiB`);
      assert.ok(peak < 256 * 1024, `${phase}: ${peak} KiB`);
      writeFileSync(`${directory}/clear_refs`, '5');
    };
    let client = await GrpcClient.connect(port);
    const value = 'v'.repeat(valueBytes);
    let next = 0;
    const fill = async (): Promise<void> => {
      while (next < keys) {
        const put = () => ({ requestPut: { key: `k${String(next++).padStart(6, '0')}`, value } });
        const success = Array.from({ length: 10 }, put) as api.RequestOp[];
        await client.unary(`${kv}/Txn`, api.txnRequest.encode({ success }));
      }
    };
    await Promise.all(Array.from({ length: 8 }, fill));
    recordPeak('writing');
    for (const [name, begin] of Object.entries(phases)) {
      const sockets = Array.from({ length: clients }, () => connect(port).on('error', () => {}));
      await Promise.all(sockets.map((socket) => once(socket, 'connect')));
      for (const socket of sockets) begin(socket);
      let maxLatencyMs = 0;
      for (const endMs = performance.now() + phaseMs; performance.now() < endMs;) {
        const startMs = performance.now();
        await client.unary(`${kv}/Put`, api.putRequest.encode({ key: 'modest' }));
        await client.unary(`${kv}/Range`, api.rangeRequest.encode({ key: 'modest' }));
        maxLatencyMs = Math.max(maxLatencyMs, performance.now() - startMs);
        await setTimeout(20);
      }
      for (const socket of sockets) socket.destroy();
      recordPeak(`${name} (a put and a get took up to ${Math.round(maxLatencyMs)} ms)`);
    }
    client.close();
    await members.kill(0);
    await members.restart(0);
    client = await GrpcClient.connect(port);
    const countRequest = api.rangeRequest.encode({ key: 'k', rangeEnd: 'l', countOnly: true });
    assert.equal(
      api.rangeResponse.decode(await client.unary(`${kv}/Range`, countRequest)).count,
      keys,
    );
    client.close();
    recordPeak('restart');
  },
);

/**
 * A store without keys, as a bound for real ones. It takes the flags of `raftwright serve`, and answers
 * after the messages and syncs that three members need.
 */

import { parseArgs } from 'node:util';
import type { Method, StreamCall, UnaryMethod } from '../../src/rpc/grpc/server.ts';
import {
  putRequest,
  putResponse,
  rangeResponse,
  txnRequest,
  txnResponse,
} from '../../src/store/api/kv.ts';
import { eventTypes, watchRequest, watchResponse } from '../../src/store/api/watch.ts';
import { listen } from '../../src/store/server/net/listener.ts';
import { clientsOf } from '../store/server/net/accounts.ts';
import { BareReplication } from './bare-replication.ts';

const text = { type: 'string' } as const;
const { values: flags } = parseArgs({
  options: { name: text, 'data-dir': text, 'initial-cluster': text, 'listen-client-urls': text },
  strict: false,
});

let revision = 1_000_000;
const header = () => ({ clusterId: 1n, memberId: 1n, revision, raftTerm: 2 });
const pair = (key: string, value: string) => ({
  ...{ key, value, lease: 0n },
  ...{ createRevision: 900_000, modRevision: revision, version: 1 },
});

const watches = new Set<{ readonly call: StreamCall; readonly encodedId: Buffer }>();

/** All watches are told of all puts. */
function apply(put: Buffer): void {
  revision++;
  if (watches.size === 0) return;
  const { key, value } = putRequest.decode(put);
  const events = [{ type: eventTypes.put, kv: pair(key, value), prevKv: pair(key, value) }];
  const encoded = watchResponse.encode({ header: header(), events });
  for (const { call, encodedId } of watches) call.send(encodedId, encoded);
}

async function replicated(): Promise<BareReplication> {
  const members = String(flags['initial-cluster'])
    .split(',')
    .map((member) => member.split('='));
  const own = members.findIndex(([name]) => name === flags.name);
  const bare = new BareReplication(own, String(flags['data-dir']), apply);
  await bare.connect(new URL(members[0]?.[1] ?? ''));
  return bare;
}

const replication = await replicated();

const unary = (handle: UnaryMethod['handle']): Method => ({ kind: 'unary', handle });
const kvs = [pair('key 50000', 'x'.repeat(256))];
const found = rangeResponse.encode({ header: header(), kvs, more: false, count: 1 });
const written = putResponse.encode({ header: header() });
const committed = txnResponse.encode({ header: header(), succeeded: true });

/** The put of a transaction. Its conditions always hold. */
const putOf = (txn: Uint8Array): Buffer =>
  putRequest.encode(txnRequest.decode(txn).success[0]?.requestPut ?? {});

const methods = new Map<string, Method>([
  ['/etcdserverpb.KV/Range', unary((_, call) => replication.read(() => call.reply(found)))],
  ['/etcdserverpb.KV/Put', unary((put, call) => replication.write(put, () => call.reply(written)))],
  [
    '/etcdserverpb.KV/Txn',
    unary((txn, call) => replication.write(putOf(txn), () => call.reply(committed))),
  ],
  [
    '/etcdserverpb.Watch/Watch',
    {
      kind: 'stream',
      handle(call) {
        let nextId = 0;
        call.onCancel = () => {
          for (const watch of watches) if (watch.call === call) watches.delete(watch);
        };
        return {
          onMessage(request) {
            const { createRequest } = watchRequest.decode(request);
            if (createRequest === undefined) return;
            const watchId = createRequest.watchId || nextId++;
            watches.add({ call, encodedId: watchResponse.encode({ watchId }) });
            call.send(watchResponse.encode({ header: header(), watchId, created: true }));
          },
          onEnd: () => call.end(),
        };
      },
    },
  ],
]);

const { hostname, port } = new URL(String(flags['listen-client-urls']));
await listen({
  clients: clientsOf(),
  host: hostname,
  port: Number(port),
  methods,
  maxMessageBytes: 2 ** 21,
  ready: Promise.resolve(),
  onRequest(exchange) {
    exchange.begin(200, { 'content-type': 'application/json' });
    exchange.write('{"health":"true"}');
    exchange.end();
  },
});

/** In Jest and in Vitest's vm pools, the APIs of Node.js return values of another realm. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { bytesFormat, jsonFormat, TcpNetwork } from 'raftwright';
import { json } from 'raftwright/client';
import { Engine, nodeDisk } from 'raftwright/lsm';
import { simulate } from 'raftwright/simulator';
import { startStore } from 'raftwright/store';
import { register, start, startLocalNodes, startTcpNodes, timeoutMs } from './nodes.js';
import { managed, newDirectory } from './support.js';

const value = { list: [1, { name: 'anna' }] };

test.each([
  ['structuredClone', () => structuredClone(value)],
  ['response.json', () => Response.json(value).json()],
  ['v8.deserialize', () => deserialize(serialize(value))],
])('a node accepts a command created by %s', async (_, create) => {
  const node = await managed(start());
  expect(await node.command(await create())).toStrictEqual(value);
});

test('a node rejects a command that contains a Map created by structuredClone', async () => {
  const node = await managed(start());
  await expect(node.command(structuredClone({ at: new Map() }))).rejects.toThrow('.at is a Map');
});

test('TcpNetwork rejects addresses given as a Map created by structuredClone', () => {
  const addresses = structuredClone(new Map([['a', '127.0.0.1:1']]));
  expect(() => new TcpNetwork({ addresses })).toThrow('Map');
});

test('bytesFormat accepts each kind of Uint8Array', async () => {
  const node = await managed(start({ formats: { command: bytesFormat, result: bytesFormat } }));
  const own = Uint8Array.of(97);
  for (const bytes of [own, structuredClone(own), Buffer.from('a'), new TextEncoder().encode('a')])
    expect([...(await node.command(bytes))]).toEqual([97]);
});

test.each([
  ['LocalNetwork', startLocalNodes],
  ['TcpNetwork', startTcpNodes],
])('a cluster replicates a command over %s', async (_, startNodes) => {
  const nodes = await managed(startNodes());
  await nodes[0].command(value);
  for (const node of nodes) expect(await node.query(null)).toEqual(value);
});

test('a node whose snapshots come from structuredClone can restart from its directory and from a backup', async () => {
  const machine = () => {
    const inner = register();
    return { ...inner, snapshot: () => structuredClone(inner.snapshot()) };
  };
  const storage = { directory: newDirectory() };
  const backup = join(newDirectory(), 'backup');
  const node = await managed(start({ machine, storage }));
  await node.command(value);
  await node.backup(backup);
  await node.stop();
  for (const options of [{ storage }, { backup, storage: { directory: newDirectory() } }]) {
    const next = await managed(start(options));
    expect(await next.query(null)).toEqual(value);
  }
});

test('a command parsing error includes the message of the underlying system error', async () => {
  const command = jsonFormat(() => readFileSync(join(newDirectory(), 'missing')));
  const node = await managed(start({ formats: { command } }));
  await expect(node.command(1)).rejects.toThrow('cannot be read: ENOENT');
});

test('errors for an unusable data directory or backup path have the system error as their cause', async () => {
  const file = join(newDirectory(), 'file');
  writeFileSync(file, '');
  const path = join(file, 'below');
  const node = await managed(start());
  for (const fail of [() => start({ storage: { directory: path } }), () => node.backup(path)]) {
    const error = await fail().catch((thrown) => thrown);
    expect(error.cause?.code).toBe('ENOTDIR');
  }
});

test('the simulator accepts a correct machine whose values are Maps', async () => {
  const { violation } = await simulate({
    seed: 1,
    machine: register,
    snapshotFormat: { encode: serialize, decode: deserialize },
    workload: (random) => ({ kind: 'command', command: new Map([['key', random()]]) }),
    plan: { faultyMs: 500, settings: { snapshotEntries: 6 } },
  });
  expect(violation).toBeNull();
});

test('the LSM engine reads a key after flushing it to disk', async () => {
  const engine = await Engine.open(nodeDisk(newDirectory(), {}, { neverWaits: true }));
  const key = new TextEncoder().encode('a');
  engine.write([[key, key]], { index: 1, metadata: key });
  await engine.flush();
  expect([...(await engine.get(key))]).toEqual([97]);
  await engine.close();
});

test('the store accepts a file URL as its directory, and values created by structuredClone', async () => {
  const directory = pathToFileURL(newDirectory());
  const { client } = await managed(startStore({ directory, codec: json(), timeoutMs, log() {} }));
  await client.put('key', structuredClone(value), structuredClone({}));
  expect(await client.get('key')).toStrictEqual(value);
});

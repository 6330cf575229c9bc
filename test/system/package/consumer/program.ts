/** A consumer program that uses the package entry points that need the Node.js types, and prints the results. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { LocalNetwork, startNode } from 'raftwright';
import { errorCodes, MaelstromNode, RpcError } from 'raftwright/maelstrom';
import { Registry, textFormat } from 'raftwright/metrics';
import { drawPlan, simulate } from 'raftwright/simulator';
import { FileStore, nodeDisk, StoreRefusal, storeConformance } from 'raftwright/storage';
import { Counter, checkSampleHistory, commitOne, keepValue } from './pure.ts';

async function replicate(): Promise<number> {
  const node = await startNode({
    id: 'n1',
    nodes: ['n1'],
    network: new LocalNetwork(),
    machine: () => new Counter(),
    storage: 'memory',
  });
  try {
    return await node.command(2);
  } finally {
    await node.stop();
  }
}

async function refuseOtherNode(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-consumer-'));
  const open = async (node: string): Promise<void> => {
    const format = {
      encode: (text: string) => new TextEncoder().encode(text),
      decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
    };
    const store = new FileStore({ disk: nodeDisk(join(directory, 'store')), node, format });
    await store.load();
    await store.close();
  };
  try {
    await open('n1');
    await open('n2');
    return 'no problem';
  } catch (error) {
    return error instanceof StoreRefusal ? error.problem : String(error);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function echo(): Promise<string> {
  const input = new PassThrough();
  const output = new PassThrough();
  const node = new MaelstromNode({ input, output, log: () => {} });
  node.handle('echo', (body) => ({ type: 'echo_ok', echo: body['echo'] ?? null }));
  node.handle('fail', () => {
    throw new RpcError(errorCodes.abort, 'no');
  });
  input.write(
    '{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}\n',
  );
  input.end('{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"hello"}}\n');
  await node.run();
  return String(output.read(output.readableLength));
}

function countRequests(): string {
  const registry = new Registry();
  registry.counter({ name: 'requests_total', help: 'Requests so far.' }).inc(3);
  return textFormat.encode(registry.collect());
}

assert.deepEqual(commitOne('hello'), ['hello']);
assert.equal(keepValue(), 7);
assert.match(checkSampleHistory(), /^Linearizable: 1 key/);
assert.equal(await replicate(), 2);
assert.equal(await refuseOtherNode(), 'otherNode');
assert.match(await echo(), /"echo":"hello"/);
assert.match(countRequests(), /^requests_total 3$/m);
assert.ok(storeConformance.length > 0);
const plan = drawPlan(17, { faultyMs: 1000 });
const { verdict } = await simulate({
  seed: 17,
  faults: 'none',
  plan: { nodes: plan.nodes, faultyMs: 1000 },
});
assert.equal(verdict, 'valid');
process.stdout.write('all is well\n');

#!/usr/bin/env node
/**
 * The first node stores all values, and the others forward requests to it. The first argument selects the storage:
 *
 * - "durable": a file under the second argument, synced before each reply.
 * - "lazy": the same file, written long after the reply.
 * - "forgetful": memory only.
 * - "locked": a file with a lock that is never removed, so that the node cannot restart.
 * - "stale": memory, and reads return old values. Incorrect even without faults.
 * - "own": each node's own memory, without forwarding. Incorrect even without faults.
 */

import {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../../src/machine/json.ts';
import { RpcError } from '../../../src/maelstrom/errors.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';

const [mode = '', root = ''] = process.argv.slice(2);
// Each run has its own directory, so that runs share no data.
const directory = join(root, process.env['RAFTWRIGHT_RUN'] ?? 'no-run');
const path = join(directory, 'values');
/** In "lazy" mode, the delay before a write reaches the disk. A kill loses the writes within it. */
const lazyMs = 300;
/** Must exceed the message latency on a busy machine, or the stale reads would be undetectable. */
const staleMs = 100;
const isOnDisk = ['durable', 'lazy', 'locked'].includes(mode);
const node = new MaelstromNode();
let values = new Map<Json | undefined, Json>();
/** The values as of `staleMs` ago. */
const staleValues = new Map<Json | undefined, Json>();

node.onInit(() => {
  process.stderr.write(`pid ${process.pid}\n`);
  if (node.id !== node.nodeIds[0] || !isOnDisk) return;
  mkdirSync(directory, { recursive: true });
  if (mode === 'locked') openSync(join(directory, 'lock'), 'wx');
  values = new Map(JSON.parse(readFileSync(path, { encoding: 'utf8', flag: 'a+' }) || '[]'));
});

function set(key: Json | undefined, value: Json): void {
  values.set(key, value);
  if (mode === 'stale') setTimeout(() => staleValues.set(key, value), staleMs);
  if (!isOnDisk) return;
  const text = JSON.stringify([...values]);
  if (mode === 'lazy') setTimeout(() => save(text), lazyMs);
  else save(text);
}

function save(text: string): void {
  const file = openSync(`${path}.new`, 'w');
  writeFileSync(file, text);
  fsyncSync(file);
  closeSync(file);
  renameSync(`${path}.new`, path);
}

for (const type of ['read', 'write', 'cas']) {
  node.handle(type, async ({ type: _type, msg_id: _id, ...body }) => {
    const first = mode === 'own' ? node.id : (node.nodeIds[0] ?? '');
    const request = { type: `my_${type}`, ...body };
    const { in_reply_to: _reply, ...reply } = await node.rpc(first, request);
    return reply;
  });
}
node.handle('my_read', ({ key }) => {
  const value = (mode === 'stale' ? staleValues : values).get(key);
  if (value === undefined) throw new RpcError(20, 'absent');
  return { type: 'read_ok', value };
});
node.handle('my_write', ({ key, value = null }) => {
  set(key, value);
  return { type: 'write_ok' };
});
node.handle('my_cas', ({ key, from, to = null }) => {
  if (!values.has(key)) throw new RpcError(20, 'absent');
  if (values.get(key) !== from) throw new RpcError(22, 'mismatch');
  set(key, to);
  return { type: 'cas_ok' };
});
await node.run();

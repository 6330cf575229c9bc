/** The short way from a socket to its receiver. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { onData } from '../../src/common/on-data.ts';

/** A socket that a server has accepted, and on which these bytes and the end will come. */
async function accepted(t: TestContext, sent: Buffer): Promise<Socket> {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent);
  const [socket] = await once(server, 'connection');
  return socket;
}

test('all bytes come in order, none while the socket is paused, and then the end', async (t) => {
  const sent = randomBytes(4 * 1024 * 1024);
  const socket = await accepted(t, sent);
  const chunks: Buffer[] = [];
  let whilePaused = 0;
  onData(socket, (bytes, length) => {
    if (socket.isPaused()) whilePaused++;
    if (chunks.push(Buffer.from(bytes.subarray(0, length))) % 5 !== 1) return;
    socket.pause();
    setTimeout(() => socket.resume(), 2);
  });
  await once(socket, 'end');
  assert.equal(whilePaused, 0);
  assert.ok(Buffer.concat(chunks).equals(sent));
});

test('what a socket has read before comes first, and later reads share their memory', async (t) => {
  const sent = randomBytes(4 * 1024 * 1024);
  const socket = await accepted(t, sent);
  await once(socket, 'readable');
  const chunks: Buffer[] = [];
  const memories: Buffer[] = [];
  onData(socket, (bytes, length) => {
    chunks.push(Buffer.from(bytes.subarray(0, length)));
    memories.push(bytes);
  });
  socket.resume();
  await once(socket, 'end');
  assert.ok(Buffer.concat(chunks).equals(sent));
  assert.ok(memories.at(-1) === memories.at(-2), 'this Node.js has other fields in its sockets');
});

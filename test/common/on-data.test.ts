/** The short way from a socket to its listeners. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { onData } from '../../src/common/on-data.ts';

test('all bytes come in order, none while the socket is paused, and then the end', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const sent = randomBytes(4 * 1024 * 1024);
  connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent);
  const [socket] = (await once(server, 'connection')) as [Socket];
  const chunks: Buffer[] = [];
  let whilePaused = 0;
  let seenByOther = 0;
  socket.on('data', ({ length }) => {
    seenByOther += length;
  });
  onData(socket, (chunk) => {
    if (socket.isPaused()) whilePaused++;
    if (chunks.push(chunk) % 5 !== 0) return;
    socket.pause();
    setTimeout(() => socket.resume(), 2);
  });
  await once(socket, 'end');
  assert.equal(whilePaused, 0);
  assert.equal(seenByOther, sent.length);
  assert.ok(Buffer.concat(chunks).equals(sent));
});

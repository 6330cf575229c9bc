/** The short way from memory to a socket. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { writeNow } from '../../src/common/write-now.ts';

/** A socket that is still connecting, and its other end. */
async function setUp(t: TestContext): Promise<{ socket: Socket; other: Promise<Socket> }> {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  t.after(() => socket.destroy());
  return { socket, other: once(server, 'connection').then(([other]) => other as Socket) };
}

test('bytes come whole and in order, before the connection is open and when it is full', async (t) => {
  const { socket, other } = await setUp(t);
  const memory = Buffer.alloc(70_000);
  const sent: Buffer[] = [];
  const write = (): void => {
    const bytes = randomBytes(60_001);
    sent.push(bytes);
    writeNow(socket, memory, bytes.copy(memory));
    memory.fill(0);
  };
  write();
  const reader = await other;
  while (socket.writableLength > 0) await setImmediate();
  while (socket.writableLength < 200_000) write();
  const received = reader.toArray();
  for (let turn = 0; turn < 200; turn++) await setImmediate().then(write);
  socket.end();
  assert.ok(Buffer.concat(await received).equals(Buffer.concat(sent)));
});

test('an idle socket is passed by', { skip: process.platform === 'win32' }, async (t) => {
  const { socket, other } = await setUp(t);
  await once(socket, 'connect');
  const write = t.mock.method(socket, 'write');
  writeNow(socket, Buffer.from('some more'), 4);
  socket.end();
  assert.equal((await (await other).toArray()).join(''), 'some');
  assert.equal(write.mock.callCount(), 0);
});

test('a broken connection is reported by the socket', async (t) => {
  const { socket, other } = await setUp(t);
  await once(socket, 'connect');
  const failed = once(socket, 'error');
  (await other).resetAndDestroy();
  for (let write = 0; write < 3; write++) writeNow(socket, Buffer.from('lost'), 4);
  assert.match(String(await failed), /EPIPE|ECONNRESET/);
});

/** HTTP/2 backpressure, with peers that read slowly or very quickly. */

import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { isPooled } from '../../../src/common/own-copy.ts';
import { Connection } from '../../../src/store/rpc/http2/connection.ts';
import { FrameWriter } from '../../../src/store/rpc/http2/frame-writer.ts';
import { HeaderEncoder } from '../../../src/store/rpc/http2/header-encoder.ts';
import { preface, settings } from '../../../src/store/rpc/http2/protocol.ts';
import type { Stream } from '../../../src/store/rpc/http2/stream.ts';
import { relativeCpuCost } from '../../support/cpu-cost.ts';
import { FakeSocket } from './fake-socket.ts';

/** Encodes a client's settings and one request. `windowBytes` is its initial stream window. */
function request(body: readonly Buffer[] = [], windowBytes = 2 ** 30): Buffer {
  const socket = new FakeSocket();
  const writer = new FrameWriter(socket as unknown as Socket);
  writer.bytes(Buffer.from(preface));
  writer.settings([[settings.initialWindowSize, windowBytes]]);
  writer.windowUpdate(0, 2 ** 30);
  const headers = [':method', 'GET', ':scheme', 'http', ':path', '/', ':authority', 'a'];
  writer.headers(1, new HeaderEncoder().encode(headers), body.length === 0);
  for (const part of body) {
    writer.data(1, part.length, false);
    writer.bytes(part);
  }
  writer.flush();
  return Buffer.concat(socket.written);
}

/** Creates a server connection that has just started to send a 20 MB response. */
function startLargeResponse(socket: FakeSocket): Connection {
  const connection = new Connection(socket as unknown as Socket, {
    isServer: true,
    onStream(stream) {
      stream.sendHeaders([':status', '200']);
      for (let part = 0; part < 20; part++) stream.sendData(Buffer.alloc(1_000_000));
      stream.end();
      return null;
    },
  });
  connection.receive(request());
  return connection;
}

/** Encodes PING frames, of 17 bytes each. */
function pings(count: number): Buffer {
  const socket = new FakeSocket();
  const writer = new FrameWriter(socket as unknown as Socket);
  for (let ping = 0; ping < count; ping++) writer.ping(Buffer.alloc(8), false);
  writer.flush();
  return Buffer.concat(socket.written);
}

test('a large response that the kernel accepts immediately does not stall the HTTP/2 connection', async () => {
  const socket = new FakeSocket();
  startLargeResponse(socket);
  await new Promise<void>((resolve) => setImmediate(resolve));
  assert.ok(Buffer.concat(socket.written).length > 20_000_000);
  assert.equal(socket.isPaused, false);
});

test('the server still accepts small amounts of input from a client that is slowly reading a large response', () => {
  const socket = new FakeSocket();
  socket.isSlow = true;
  const connection = startLargeResponse(socket);
  for (let parts = 0; parts < 20; parts++) {
    connection.receive(pings(100));
    assert.equal(socket.isPaused, false);
    socket.drain();
  }
});

test('the server throttles input from a client until the client reads its response', () => {
  const socket = new FakeSocket();
  socket.isSlow = true;
  startLargeResponse(socket).receive(pings(1000));
  assert.equal(socket.isPaused, true);
  socket.drain();
  assert.equal(socket.isPaused, true, 'most of the response is still queued');
  for (let parts = 0; parts < 100; parts++) socket.drain();
  assert.equal(socket.isPaused, false);
});

test('an HTTP/2 client keeps reading while its requests are blocked, to avoid a deadlock', () => {
  const socket = new FakeSocket();
  const connection = new Connection(socket as unknown as Socket, { isServer: false });
  const server = new FakeSocket();
  const writer = new FrameWriter(server as unknown as Socket);
  writer.settings([[settings.initialWindowSize, 2 ** 30]]);
  writer.windowUpdate(0, 2 ** 30);
  writer.flush();
  connection.receive(Buffer.concat(server.written));
  socket.isSlow = true;
  const receiver = { onData() {}, onEnd() {}, onReset() {} };
  const stream = connection.open([':method', 'POST', ':scheme', 'http', ':path', '/'], receiver);
  stream.sendData(Buffer.alloc(20_000_000));
  writer.ping(Buffer.alloc(8), false);
  writer.flush();
  connection.receive(Buffer.from(server.written.at(-1) ?? []));
  assert.equal(socket.isPaused, false);
});

test('a large response does not block a small one when the connection window is small', () => {
  const socket = new FakeSocket();
  const streams: Stream[] = [];
  const connection = new Connection(socket as unknown as Socket, {
    isServer: true,
    onStream: (stream) => {
      streams.push(stream);
      return null;
    },
  });
  const client = new FakeSocket();
  const writer = new FrameWriter(client as unknown as Socket);
  const encoder = new HeaderEncoder();
  const send = (): void => {
    writer.flush();
    for (const bytes of client.written.splice(0)) connection.receive(Buffer.from(bytes));
  };
  writer.bytes(Buffer.from(preface));
  writer.settings([[settings.initialWindowSize, 2 ** 30]]);
  for (const id of [1, 3]) {
    const headers = [':method', 'GET', ':scheme', 'http', ':path', '/'];
    writer.headers(id, encoder.encode(headers), true);
  }
  send();
  const [long, short] = streams;
  long?.sendData(Buffer.alloc(10_000_000));
  short?.sendData(Buffer.alloc(100));
  short?.end();
  writer.windowUpdate(0, 50_000);
  send();
  assert.deepEqual([long?.isLocalClosed, short?.isLocalClosed], [false, true]);
  writer.windowUpdate(0, 20_000_000);
  long?.end();
  send();
  assert.equal(long?.isLocalClosed, true);
});

test('a large response does not fill the socket buffer ahead of a small one for a slow client', () => {
  const socket = new FakeSocket();
  socket.isSlow = true;
  const connection = new Connection(socket as unknown as Socket, {
    isServer: true,
    onStream(stream) {
      stream.sendData(Buffer.alloc(10_000_000));
      stream.end();
      return null;
    },
  });
  connection.receive(request());
  connection.output.flush();
  assert.ok(socket.writableLength < 500_000, `${socket.writableLength} bytes are buffered`);
  for (let parts = 0; socket.writableLength > 0; parts++) {
    assert.ok(parts < 100);
    socket.drain();
    connection.output.flush();
  }
  assert.ok(Buffer.concat(socket.written).length > 10_000_000);
});

test('the server yields to the event loop while it reads a large amount of data from a client', async () => {
  const socket = new FakeSocket();
  const connection = new Connection(socket as unknown as Socket, { isServer: true });
  const parts = Array.from({ length: 4 }, () => Buffer.alloc(16_384));
  connection.receive(request(parts));
  assert.equal(socket.isPaused, true);
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(socket.isPaused, false);
});

test('300,000 queued stream messages are sent without quadratic slowdown', async () => {
  const socket = new FakeSocket();
  const connection = new Connection(socket as unknown as Socket, {
    isServer: true,
    onStream(stream) {
      stream.sendHeaders([':status', '200']);
      for (let count = 0; count < 300_000; count++) stream.sendData(Buffer.alloc(20));
      stream.end();
      return null;
    },
  });
  connection.receive(request([], 0));
  const credit = new FakeSocket();
  const writer = new FrameWriter(credit as unknown as Socket);
  writer.windowUpdate(1, 32_768);
  writer.flush();
  const cost = await relativeCpuCost(() => {
    for (let taken = 0; taken < 6_000_000; taken += 32_768) {
      connection.receive(Buffer.concat(credit.written));
    }
  });
  await new Promise((resolve) => setImmediate(resolve));
  assert.ok(Buffer.concat(socket.written).length > 6_000_000);
  // Quadratic time would be about a minute, or 1000 units of reference work.
  assert.ok(cost < 100, `${cost} units of reference work`);
});

test('small messages that wait for a slow client do not keep the buffer pool alive', () => {
  const socket = new FakeSocket();
  socket.isSlow = true;
  const queued: Uint8Array[] = [];
  const write = socket.write.bind(socket);
  socket.write = (bytes) => {
    if (socket.writableLength > 0) queued.push(bytes);
    return write(bytes);
  };
  const streams: Stream[] = [];
  const connection = new Connection(socket as unknown as Socket, {
    isServer: true,
    onStream(stream) {
      streams.push(stream);
      stream.sendHeaders([':status', '200']);
      return null;
    },
  });
  connection.receive(request([], 20));
  const events = Array.from({ length: 10 }, () => Buffer.from('event'));
  assert.ok(events.every(isPooled));
  for (const event of events) {
    streams[0]?.sendData(event);
    connection.output.flush();
  }
  assert.ok(queued.length >= 3 && !queued.some(isPooled));
  // What waits for the stream's window is a copy too.
  for (const event of events) event.fill('x');
  const client = new FakeSocket();
  const writer = new FrameWriter(client as unknown as Socket);
  writer.windowUpdate(1, 100);
  writer.flush();
  connection.receive(Buffer.concat(client.written));
  connection.output.flush();
  assert.equal(String(Buffer.concat(socket.written)).match(/event/g)?.length, 10);
});

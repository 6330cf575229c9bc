/** When pings are answered. */

import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { writing } from '../../src/common/end-of-turn.ts';
import { FrameReader } from '../../src/rpc/http2/frame-reader.ts';
import { FrameWriter } from '../../src/rpc/http2/frame-writer.ts';
import { FakeSocket } from './fake-socket.ts';

const probe = '02041010090e0707';

function setUp(context: TestContext) {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const socket = new FakeSocket();
  const writer = new FrameWriter(socket as unknown as Socket);
  /** Lets time pass, and returns the payloads of each write since the last call. */
  const writtenAfter = (ms: number): string[][] => {
    context.mock.timers.tick(ms);
    writing.run();
    return socket.written.splice(0).map((written) => {
      const payloads: string[] = [];
      new FrameReader(false).push(Buffer.from(written), ({ bytes, from, to }) =>
        payloads.push(bytes.toString('hex', from, to)),
      );
      return payloads;
    });
  };
  const ping = (hex: string): void => writer.answerPing(Buffer.from(`ff${hex}`, 'hex'), 1);
  return { writer, ping, writtenAfter };
}

test('a ping that may keep a connection alive is answered at once', (context) => {
  const { ping, writtenAfter } = setUp(context);
  for (const payload of ['0000000000000000', '02041010090e0708']) {
    ping(payload);
    assert.deepEqual(writtenAfter(0), [[payload]]);
  }
});

test('the answer to a probe of the bandwidth leaves after 32 KiB of data, each time', (context) => {
  const { writer, ping, writtenAfter } = setUp(context);
  /** Returns whether the answer went with so much data. */
  const isAnsweredBy = (bytes: number): boolean => {
    writer.data(1, bytes, true);
    writer.bytes(Buffer.alloc(bytes));
    return writtenAfter(0).flat().includes(probe);
  };
  for (let round = 0; round < 2; round++) {
    ping(probe);
    assert.deepEqual(writtenAfter(1), []);
    assert.deepEqual([16_384, 16_383, 1, 1].map(isAnsweredBy), [false, false, true, false]);
  }
  assert.deepEqual([250, 250].flatMap(writtenAfter), []);
});

test('without data, each probe is answered within half a second', (context) => {
  const { ping, writtenAfter } = setUp(context);
  for (const count of [1, 3, 1]) {
    for (let at = 0; at < count; at++) ping(probe);
    const answers = [0, 250, 250].flatMap((ms) => writtenAfter(ms).flat());
    assert.deepEqual(answers, Array(count).fill(probe));
  }
});

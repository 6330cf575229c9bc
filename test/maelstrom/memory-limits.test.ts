/** Whatever a client or a stalled harness does, a node's memory stays bounded. */

import assert from 'node:assert/strict';
import { PassThrough, Writable } from 'node:stream';
import { test } from 'node:test';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import type { Reply } from '../../src/maelstrom/node-options.ts';
import { flushEvents, StreamedNode } from './streams.ts';

const mebibyte = 1024 * 1024;
const objects = (count: number): string => `[${'{},'.repeat(count - 1)}{}]`;

test('a line beyond a limit gets error 12, and only its envelope is parsed', async (t) => {
  const node = await StreamedNode.initialized();
  const parse = t.mock.method(JSON, 'parse');
  for (const [value, reason] of [
    ['['.repeat(100_000) + ']'.repeat(100_000), /nested more than 500 levels/],
    [objects(1_000_000), /more than 1000000 arrays and objects/],
    [`["\\"]}\\\\","${'x'.repeat(13 * mebibyte)}"]`, /bytes long/],
    [`"${'x'.repeat(13 * mebibyte)}"`, /bytes long/],
  ] as const) {
    node.write(`{"src":"c1","dest":"n1","body":{"type":"echo","echo":${value},"msg_id":7}}\n`);
    const { body } = await node.next();
    assert.deepEqual([body['code'], body['in_reply_to']], [12, 7]);
    assert.match(String(body['text']), reason);
  }
  assert.ok(parse.mock.calls.every(({ arguments: [text] }) => text.length < 1000));
});

test('brackets inside a string count towards no limit', async () => {
  const node = await StreamedNode.initialized((it) =>
    it.handle('echo', () => ({ type: 'echo_ok' })),
  );
  const reply = await node.ask({ type: 'echo', echo: ['\\', `"${'['.repeat(2000)}`] });
  assert.equal(reply.type, 'echo_ok');
});

test("a peer's line may have any number of arrays and objects, because it may replicate a stored command", async () => {
  const node = await StreamedNode.initialized((it) =>
    it.handle('append', () => ({ type: 'append_ok' })),
  );
  node.write(
    `{"src":"n2","dest":"n1","body":{"type":"append","value":${objects(1_000_001)},"msg_id":7}}\n`,
  );
  assert.equal((await node.next()).body.type, 'append_ok');
});

test('while 64 MiB of requests are unanswered, further ones get error 11, but peers are heard', async () => {
  const answers: ((reply: Reply) => void)[] = [];
  let notices = 0;
  const node = await StreamedNode.initialized((it) => {
    it.handle('slow', () => new Promise((resolve) => answers.push(resolve)));
    it.handle('notice', () => void notices++);
    it.handle('quick', () => ({ type: 'quick_ok' }));
  });
  const value = 'x'.repeat(8 * mebibyte);
  for (let count = 0; count < 8; count++) node.send({ type: 'slow', msg_id: count, value }, 'c2');
  node.send({ type: 'notice' }, 'n2');
  assert.equal((await node.ask({ type: 'quick' }))['code'], 11);
  assert.deepEqual([answers.length, notices], [8, 1]);
  answers[0]?.({ type: 'slow_ok' });
  await flushEvents();
  assert.equal((await node.ask({ type: 'quick' })).type, 'quick_ok');
});

test('a node whose output is not read stops reading, drops the excess, and recovers', async () => {
  let resume = (): void => {};
  let isStalled = false;
  const input = new PassThrough();
  const output = new Writable({
    write(_chunk, _encoding, done) {
      if (isStalled) resume = done;
      else done();
    },
  });
  const node = new MaelstromNode({ input, output });
  const value = 'x'.repeat(8 * mebibyte);
  let handled = 0;
  node.handle('read', () => ({ type: 'read_ok', value, count: ++handled }));
  const ended = node.run();
  const line = (body: object): string =>
    `${JSON.stringify({ src: 'c1', dest: 'n1', body: { msg_id: 1, ...body } })}\n`;
  input.write(line({ type: 'init', node_id: 'n1', node_ids: ['n1'] }));
  await flushEvents();

  isStalled = true;
  input.write(line({ type: 'read' }).repeat(100));
  await flushEvents();
  input.write(line({ type: 'read' }));
  await flushEvents();
  assert.equal(handled, 100);
  assert.ok(node.bufferedBytes < 140 * mebibyte, `${node.bufferedBytes} bytes`);

  isStalled = false;
  resume();
  input.end();
  await ended;
  assert.equal(handled, 101);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { errorCodes, RpcError } from '../../src/maelstrom/errors.ts';
import type { MaelstromNode } from '../../src/maelstrom/node.ts';
import { KeyValueService, TimestampService } from '../../src/maelstrom/services.ts';
import { flushEvents, StreamedNode } from './streams.ts';

function echo(node: MaelstromNode): void {
  node.handle('echo', (body) => ({ type: 'echo_ok', echo: body['echo'] ?? null }));
}

test("init sets the node's identity, and is answered after the initializers have run", async () => {
  const order: string[] = [];
  const node = new StreamedNode((it) => {
    it.onInit(async () => {
      await flushEvents();
      order.push(`${it.id} of ${it.nodeIds}`);
    });
  });
  assert.throws(() => node.node.id, /not been initialized/);
  const reply = await node.ask({ type: 'init', node_id: 'n1', node_ids: ['n1', 'n2'] });
  assert.deepEqual(reply, { type: 'init_ok', in_reply_to: 1 });
  assert.deepEqual(order, ['n1 of n1,n2']);
});

test('init_ok is sent before the replies to messages that arrived with init', async () => {
  const node = new StreamedNode(echo);
  const init = { type: 'init', node_id: 'n1', node_ids: ['n1'], msg_id: 1 };
  const lines = [init, { type: 'echo', echo: 1, msg_id: 2 }].map((body) =>
    JSON.stringify({ src: 'c1', dest: 'n1', body }),
  );
  node.write(`${lines.join('\n')}\n`);
  assert.equal((await node.next()).body.type, 'init_ok');
  assert.equal((await node.next()).body.type, 'echo_ok');
});

test("a handler's sync or async result becomes the reply, and undefined sends none", async () => {
  const node = await StreamedNode.initialized((it) => {
    echo(it);
    it.handle('later', async () => {
      await flushEvents();
      return { type: 'later_ok' };
    });
    it.handle('silent', () => undefined);
  });
  assert.deepEqual(await node.ask({ type: 'echo', echo: [1, { a: null }], msg_id: 77 }), {
    type: 'echo_ok',
    echo: [1, { a: null }],
    in_reply_to: 77,
  });
  node.send({ type: 'silent', msg_id: 5 });
  assert.equal((await node.ask({ type: 'later' })).type, 'later_ok');
  const [reply] = node.messages.slice(-1);
  assert.deepEqual([reply?.src, reply?.dest], ['n1', 'c1']);
});

test('a message without msg_id is handled but gets no reply', async () => {
  let handled = 0;
  const node = await StreamedNode.initialized((it) => {
    it.handle('note', (_body, { wantsReply }) => {
      assert.equal(wantsReply, false);
      handled++;
      return { type: 'note_ok' };
    });
  });
  node.send({ type: 'note' });
  node.send({ type: 'nobody knows this' });
  await flushEvents();
  assert.equal(handled, 1);
  assert.equal(node.messages.length, 1, 'only init_ok was sent');
});

test('a thrown RpcError becomes the reply; other exceptions are logged and become error 13', async () => {
  const node = await StreamedNode.initialized((it) => {
    it.handle('refuse', () => {
      throw new RpcError(errorCodes.preconditionFailed, 'not that');
    });
    it.handle('break', async () => {
      await flushEvents();
      throw new TypeError('a fault of the program');
    });
  });
  const refused = await node.ask({ type: 'refuse' });
  assert.deepEqual(refused, { type: 'error', code: 22, text: 'not that', in_reply_to: 2 });
  const broken = await node.ask({ type: 'break' });
  assert.equal(broken['code'], 13);
  assert.match(node.logged.join('\n'), /a fault of the program/);
  assert.equal((await node.ask({ type: 'refuse' }))['code'], 22, 'the node keeps serving');
});

test('an unserializable reply becomes error 13, for sync and async handlers', async () => {
  const reply = { type: 'number_ok', value: 5n } as never;
  const node = await StreamedNode.initialized((it) => {
    it.handle('now', () => reply);
    it.handle('later', async () => reply);
  });
  for (const type of ['now', 'later']) assert.equal((await node.ask({ type }))['code'], 13);
});

test('an unknown message type gets error 10, and a request before init gets error 11', async () => {
  const node = new StreamedNode(echo);
  assert.equal((await node.ask({ type: 'echo' }))['code'], 11);
  await node.ask({ type: 'init', node_id: 'n1', node_ids: ['n1'] });
  assert.equal((await node.ask({ type: 'sing' }))['code'], 10);
  assert.equal((await node.ask({ type: 'toString' }))['code'], 10);
});

test('a request that arrives right after init waits for the initialization', async () => {
  const node = new StreamedNode((it) => {
    echo(it);
    it.onInit(() => flushEvents());
  });
  node.send({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] });
  node.send({ type: 'echo', msg_id: 2, echo: 5 });
  // The request is answered although the input ends here.
  node.end();
  await node.ended;
  assert.equal((await node.next()).body.type, 'init_ok');
  assert.deepEqual((await node.next()).body, { type: 'echo_ok', echo: 5, in_reply_to: 2 });
});

test('a duplicate or malformed init is rejected', async () => {
  const bad = new StreamedNode();
  const bodies = [
    { node_id: 5, node_ids: ['n1'] },
    { node_id: 'n1', node_ids: 'n1' },
    { node_id: 'n1', node_ids: ['n1', 7] },
    { node_id: 'n1', node_ids: ['n2'] },
    { node_id: 'n1', node_ids: ['n1', 'n1'] },
    {},
  ];
  for (const body of bodies) {
    const reply = await bad.ask({ type: 'init', ...body });
    assert.deepEqual([reply.type, reply['code']], ['error', 12], JSON.stringify(body));
  }
  const good = await bad.ask({ type: 'init', node_id: 'n1', node_ids: ['n1'] });
  assert.equal(good.type, 'init_ok', 'the first valid init succeeds');
  const again = await bad.ask({ type: 'init', node_id: 'n2', node_ids: ['n1', 'n2'] });
  assert.equal(again['code'], errorCodes.preconditionFailed);
  assert.equal(bad.node.id, 'n1');
});

test('a failing initializer causes error 13 and leaves the node uninitialized', async () => {
  const node = new StreamedNode((it) => {
    echo(it);
    it.onInit(async () => {
      await flushEvents();
      throw new Error('the disk is missing');
    });
  });
  node.send({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] });
  node.send({ type: 'echo', msg_id: 2, echo: 5 });
  const reply = (await node.next()).body;
  assert.deepEqual([reply['code'], reply['text']], [13, 'the disk is missing']);
  assert.equal((await node.next()).body['code'], 11);
  assert.equal((await node.ask({ type: 'echo' }))['code'], 11);
});

test('a malformed line is counted, logged once, and gets error 12 if its sender is known', async () => {
  let counted = 0;
  const node = await StreamedNode.initialized(echo, {
    observer: { onMalformedLine: () => counted++ },
  });
  const answered = [
    '{"src":"c1","dest":"n1","body":{"msg_id":9}}',
    '{"src":"c1","dest":"n1","body":{"type":7,"msg_id":9}}',
    '{"src":"c1","dest":"n1","body":{"type":"","msg_id":9}}',
  ];
  const unanswered = [
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":9,"in_reply_to":"x"}}',
    'garbage',
    '',
    '   ',
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":9',
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":9,"echo":{12345678901234567890:1}}}',
    '[]',
    '7',
    'null',
    '"text"',
    '{}',
    '{"src":"c1","dest":"n1"}',
    '{"src":"c1","dest":"n1","body":[]}',
    '{"src":"c1","dest":"n1","body":null}',
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":"9"}}',
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":1.5}}',
    '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":null}}',
    '{"src":5,"dest":"n1","body":{"type":"echo","msg_id":9}}',
    '{"src":"","dest":"n1","body":{"type":"echo","msg_id":9}}',
    '{"src":"c1","dest":null,"body":{"type":"echo","msg_id":9}}',
    '{"dest":"n1","body":{"type":"echo","msg_id":9}}',
  ];
  for (const line of [...answered, ...unanswered]) node.write(`${line}\n`);
  node.write(Buffer.from([0x22, 0xff, 0x22, 0x0a]));
  const invalidUtf8 = '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":9,"echo":"?"}}\n';
  node.write(Buffer.from(invalidUtf8.replace('?', '\xe9'), 'latin1'));
  await flushEvents();
  assert.equal((await node.ask({ type: 'echo', echo: 'still here' }))['code'], 12);
  const errors = node.messages.filter(({ body }) => body.type === 'error');
  assert.equal(errors.length, answered.length + 1);
  for (const { body } of errors) assert.deepEqual([body['code'], body['in_reply_to']], [12, 9]);
  assert.equal(counted, answered.length + unanswered.length + 2);
  assert.equal(node.logged.length, counted);
  assert.match(node.logged.join('\n'), /garbage/);
  await flushEvents();
  assert.equal(node.messages.at(-1)?.body.type, 'echo_ok', 'the node keeps serving');
});

test('log lines escape control characters, and stack traces get one line per frame', async () => {
  const node = await StreamedNode.initialized((it) =>
    it.handle('fail', () => {
      throw new Error('\x1b[2J\nforged');
    }),
  );
  node.write('\x1b[2J\x9b\n');
  await node.ask({ type: 'fail' });
  assert.doesNotMatch(node.logged.join(''), /\p{Cc}/u);
  assert.equal(node.logged[1], String.raw`a handler failed: Error: \u001b[2J\nforged`);
  assert.match(node.logged[2] ?? '', /^ {4}at /);
});

test('an oversized line gets error 12, addressed to the correct sender', async () => {
  const node = await StreamedNode.initialized(echo, { maxLineBytes: 1000 });
  const long = await node.ask({ type: 'echo', echo: 'x'.repeat(2000), msg_id: 42 });
  assert.deepEqual([long['code'], long['in_reply_to']], [12, 42]);
  assert.match(String(long['text']), /bytes long/);
  // Beyond a multiple of the limit, the line is discarded, so its sender is unknown.
  node.send({ type: 'echo', echo: 'x'.repeat(9000), msg_id: 43 });
  assert.equal((await node.ask({ type: 'echo', echo: 1 })).type, 'echo_ok');
  assert.ok((node.logged.at(-1)?.length ?? 0) < 300, 'only the beginning is logged');
});

test('a node never replies to a reply, which prevents endless loops', async () => {
  const node = await StreamedNode.initialized();
  node.send({ type: 'error', code: 10, text: 'x', in_reply_to: 5, msg_id: 6 }, 'n2');
  node.write('{"src":"n2","dest":"n1","body":{"type":5,"in_reply_to":5,"msg_id":6}}\n');
  await flushEvents();
  assert.equal(node.messages.length, 1);
});

test('rpc resolves with the reply, and rejects on an error reply', async () => {
  const node = await StreamedNode.initialized();
  const answer = node.node.rpc('n2', { type: 'ask', question: 6 });
  const sent = (await node.next()).body;
  assert.deepEqual([sent.type, sent['question']], ['ask', 6]);
  node.send({ type: 'other', in_reply_to: 12345 }, 'n2');
  node.send({ type: 'forged', in_reply_to: sent['msg_id'] }, 'n3');
  node.send({ type: 'ask_ok', answer: 42, in_reply_to: sent['msg_id'] }, 'n2');
  assert.equal((await answer)['answer'], 42);

  const refused = node.node.rpc('n2', { type: 'ask' });
  const { msg_id } = (await node.next()).body as { msg_id?: unknown };
  node.send({ type: 'error', code: 20, text: 'no such thing', in_reply_to: msg_id }, 'n2');
  await assert.rejects(refused, (error: RpcError) => {
    assert.deepEqual([error.code, error.message, error.isDefinite], [20, 'no such thing', true]);
    return true;
  });
});

test('a reply to an RPC from before a restart does not match a new RPC', async () => {
  const earlier = await StreamedNode.initialized();
  earlier.node.rpc('n2', { type: 'ask', question: 6 }).catch(() => {});
  const { msg_id } = (await earlier.next()).body;
  const node = await StreamedNode.initialized();
  const answer = node.node.rpc('n2', { type: 'ask', question: 7 });
  const sent = (await node.next()).body;
  node.send({ type: 'ask_ok', answer: 42, in_reply_to: msg_id }, 'n2');
  node.send({ type: 'ask_ok', answer: 49, in_reply_to: sent['msg_id'] }, 'n2');
  assert.equal((await answer)['answer'], 49);
});

test('rpc rejects with an indefinite error on timeout, and can be aborted', async () => {
  const clock = new VirtualClock();
  const node = await StreamedNode.initialized(undefined, { clock });
  const late = node.node.rpc('n2', { type: 'ask' }, { timeoutMs: 250 });
  const lateFails = assert.rejects(late, (error: RpcError) => {
    assert.deepEqual([error.code, error.isDefinite], [errorCodes.timeout, false]);
    return true;
  });
  await clock.advance(249);
  await clock.advance(1);
  await lateFails;

  const controller = new AbortController();
  const ask = (): Promise<unknown> =>
    node.node.rpc('n2', { type: 'ask' }, { signal: controller.signal });
  const warnings: string[] = [];
  process.on('warning', ({ message }) => warnings.push(message));
  const aborted = Array.from({ length: 12 }, ask);
  controller.abort(new Error('changed my mind'));
  for (const one of [...aborted, ask()]) await assert.rejects(one, /changed my mind/);
  assert.deepEqual(warnings, []);
});

test("the service clients use the message formats of Maelstrom's services", async () => {
  const node = await StreamedNode.initialized();
  const answerNext = async (reply: object, expected: object, dest: string): Promise<void> => {
    const request = await node.next();
    const { msg_id, ...body } = request.body as { msg_id?: unknown; type: string };
    assert.deepEqual(body, expected);
    assert.equal(request.dest, dest);
    node.send({ ...reply, in_reply_to: msg_id }, dest);
  };
  const store = new KeyValueService(node.node, 'seq-kv');
  const read = store.read('k');
  await answerNext({ type: 'read_ok', value: 3 }, { type: 'read', key: 'k' }, 'seq-kv');
  assert.equal(await read, 3);
  const write = store.write([1], null);
  await answerNext({ type: 'write_ok' }, { type: 'write', key: [1], value: null }, 'seq-kv');
  await write;
  const cas = store.cas('k', 1, 2, { createIfNotExists: true });
  await answerNext(
    { type: 'error', code: 22, text: 'no' },
    { type: 'cas', key: 'k', from: 1, to: 2, create_if_not_exists: true },
    'seq-kv',
  );
  await assert.rejects(cas, (error: RpcError) => error.code === 22);
  const timestamp = new TimestampService(node.node).next();
  await answerNext({ type: 'ts_ok', ts: 9 }, { type: 'ts' }, 'lin-tso');
  assert.equal(await timestamp, 9);
});

test('all messages that result from one chunk of input are sent in one write', async () => {
  const node = await StreamedNode.initialized(echo);
  const before = node.writes.length;
  const lineOf = (i: number): string =>
    `${JSON.stringify({ src: 'c1', dest: 'n1', body: { type: 'echo', echo: i, msg_id: i } })}\n`;
  node.write(Array.from({ length: 50 }, (_, i) => lineOf(100 + i)).join(''));
  node.node.send('n2', { type: 'hello' });
  await flushEvents();
  assert.equal(node.messages.length, 52);
  assert.ok(node.writes.length - before <= 2, `${node.writes.length - before} writes`);
});

test('when the input ends, the node answers pending requests and then stops', async () => {
  const node = await StreamedNode.initialized((it) => {
    it.handle('slow', async () => {
      await flushEvents();
      return { type: 'slow_ok' };
    });
  });
  node.send({ type: 'slow', msg_id: 3 });
  node.end();
  await node.ended;
  assert.equal(node.messages.at(-1)?.body.type, 'slow_ok');
});

test('a handler that never settles does not prevent shutdown', async () => {
  const clock = new VirtualClock();
  const node = await StreamedNode.initialized(
    (it) => it.handle('never', () => new Promise(() => {})),
    { clock, maxDrainMs: 500 },
  );
  node.send({ type: 'never', msg_id: 3 });
  node.end();
  await flushEvents();
  await clock.advance(500);
  await node.ended;
});

test('the node stops cleanly when its output is closed', async () => {
  const node = await StreamedNode.initialized();
  node.output.destroy(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }));
  await node.ended;
  assert.deepEqual(node.logged, []);
});

test('registering a second handler for a message type throws', () => {
  const { node } = new StreamedNode(echo);
  assert.throws(() => echo(node), /a handler for echo is already registered/);
  assert.throws(() => node.handle('init', () => undefined), /use onInit/);
});

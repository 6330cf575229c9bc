import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { blockBytes, giveBack, takeBlock } from '../../src/rpc/blocks.ts';
import { Output } from '../../src/rpc/http2/output.ts';
import { FakeSocket } from './fake-socket.ts';

test('the block pool frees idle blocks', async (context) => {
  // Other tests of this process may have started the real timer of the shared module.
  const own = new URL('../../src/rpc/blocks.js?own', import.meta.url).href;
  const { giveBack, takeBlock }: typeof import('../../src/rpc/blocks.ts') = await import(own);
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const blocks = Array.from({ length: 10 }, takeBlock);
  for (const block of blocks) giveBack(block);
  context.mock.timers.tick(10_000);
  context.mock.timers.tick(10_000);
  const known = new Set(blocks.map(({ buffer }) => buffer));
  assert.equal(known.has(takeBlock().buffer), false);
});

test('the block pool reuses a block only after it is released', () => {
  const [first, second] = [takeBlock(), takeBlock()];
  assert.notEqual(first.buffer, second.buffer);
  // Releasing a slice releases the whole block.
  giveBack(first.subarray(100, 200));
  giveBack(first);
  const [third, fourth] = [takeBlock(), takeBlock()];
  assert.equal(third.buffer, first.buffer);
  assert.equal(third.length, blockBytes);
  assert.notEqual(fourth.buffer, first.buffer);
});

test('the block pool ignores buffers that it did not allocate', () => {
  const other = Buffer.allocUnsafeSlow(blockBytes);
  giveBack(other);
  giveBack(Buffer.from('short'));
  assert.notEqual(takeBlock().buffer, other.buffer);
});

test('an output block returns to the pool exactly when the kernel has accepted its bytes', () => {
  for (const isSlow of [false, true]) {
    const block = takeBlock();
    giveBack(block);
    const socket = Object.assign(new FakeSocket(), { isSlow });
    const output = new Output(socket as unknown as Socket);
    output.bytes(Buffer.alloc(20_000));
    output.flush();
    assert.equal(takeBlock().buffer === block.buffer, !isSlow);
  }
});

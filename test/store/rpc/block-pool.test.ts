import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { acquireBlock, blockBytes, releaseBlock } from '../../../src/store/rpc/block-pool.ts';
import { Output } from '../../../src/store/rpc/http2/output.ts';
import { FakeSocket } from './fake-socket.ts';

test('the block pool frees idle blocks', async (context) => {
  // Other tests of this process may have started the real timer of the shared module.
  const freshModuleUrl = new URL('../../../src/store/rpc/block-pool.ts?own', import.meta.url).href;
  const { releaseBlock, acquireBlock }: typeof import('../../../src/store/rpc/block-pool.ts') =
    await import(freshModuleUrl);
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const blocks = Array.from({ length: 10 }, acquireBlock);
  for (const block of blocks) releaseBlock(block);
  context.mock.timers.tick(10_000);
  context.mock.timers.tick(10_000);
  const known = new Set(blocks.map(({ buffer }) => buffer));
  assert.equal(known.has(acquireBlock().buffer), false);
});

test('the block pool reuses a block only after it is released', () => {
  const [first, second] = [acquireBlock(), acquireBlock()];
  assert.notEqual(first.buffer, second.buffer);
  // Releasing a slice releases the whole block.
  releaseBlock(first.subarray(100, 200));
  releaseBlock(first);
  const [third, fourth] = [acquireBlock(), acquireBlock()];
  assert.equal(third.buffer, first.buffer);
  assert.equal(third.length, blockBytes);
  assert.notEqual(fourth.buffer, first.buffer);
});

test('the block pool ignores buffers that it did not allocate', () => {
  const other = Buffer.allocUnsafeSlow(blockBytes);
  releaseBlock(other);
  releaseBlock(Buffer.from('short'));
  assert.notEqual(acquireBlock().buffer, other.buffer);
});

test('an HTTP/2 output buffer returns to the pool exactly when the kernel has accepted its bytes', () => {
  for (const isSlow of [false, true]) {
    const block = acquireBlock();
    releaseBlock(block);
    const socket = Object.assign(new FakeSocket(), { isSlow });
    const output = new Output(socket as unknown as Socket);
    output.bytes(Buffer.alloc(20_000));
    output.flush();
    assert.equal(acquireBlock().buffer === block.buffer, !isSlow);
  }
});

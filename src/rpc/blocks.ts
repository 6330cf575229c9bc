/**
 * A pool of fixed-size buffers for large messages. V8 runs a full garbage collection after large off-heap allocations,
 * which would dominate CPU time when serving many large responses.
 */

import { ifStillRunning } from '../common/timers.ts';

export const blockBytes: number = 64 * 1024;

/** The maximum number of free blocks: 128 MiB. */
const maxSpare = 2048;

/** The time after which unused blocks are freed, in milliseconds. */
const keepMs = 10_000;

const spare: Buffer[] = [];

/** The memory of blocks that are in use. */
const taken = new WeakSet<ArrayBufferLike>();

/** The smallest size of the free list since the last trim; null while no trim is scheduled. */
let fewest: number | null = null;

export function takeBlock(): Buffer {
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(blockBytes);
  if (fewest !== null) fewest = Math.min(fewest, spare.length);
  taken.add(block.buffer);
  return block;
}

/** Returns the block that contains these bytes to the pool, if there is one. It must not be used afterwards. */
export function giveBack({ buffer }: Uint8Array): void {
  if (buffer.byteLength !== blockBytes || !taken.delete(buffer) || spare.length >= maxSpare) return;
  spare.push(Buffer.from(buffer));
  if (fewest === null) count();
}

function count(): void {
  fewest = spare.length;
  ifStillRunning(keepMs, () => {
    spare.length -= fewest ?? 0;
    if (spare.length > 0) count();
    else fewest = null;
  });
}

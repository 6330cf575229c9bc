/**
 * Memory for long messages. It is used again, because V8 collects all garbage whenever much memory was
 * allocated outside its heap. With many long answers, that would be most of the work.
 */

import { ifStillRunning } from '../common/timers.ts';

export const blockBytes: number = 64 * 1024;

/** The most unused blocks: 128 MiB. */
const maxSpare = 2048;

/** The time after which unused blocks are freed, in milliseconds. */
const keepMs = 10_000;

const spare: Buffer[] = [];

/** The memory of blocks that are in use. */
const taken = new WeakSet<ArrayBufferLike>();

/** The fewest spare blocks since they were last counted; null when there were none. */
let fewest: number | null = null;

export function takeBlock(): Buffer {
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(blockBytes);
  if (fewest !== null) fewest = Math.min(fewest, spare.length);
  taken.add(block.buffer);
  return block;
}

/** Takes back the block that these bytes are a part of, if any. Nobody may use it any more. */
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

/** Encodes many changes for `Engine.writeSorted`, without a new buffer for each. */

import type { Change as StoredChange } from '../../../lsm/index.ts';
import type { ChangeBatch } from '../../mvcc/tree-changes.ts';
import type { EngineMap } from './engine-map.ts';

/** A map of the engine, and what is to be changed in it. */
export type MapChanges = readonly [EngineMap<unknown>, Iterable<ChangeBatch<unknown>>];

/**
 * The changes as they stand in the engine. The bytes of each are only valid until the next one.
 *
 * @param onTaken called with the length of each change, when the engine has taken it
 */
export function* storedChanges(
  maps: readonly MapChanges[],
  onTaken?: (bytes: number) => void,
): Iterable<StoredChange> {
  const keyMemory = new Scratch();
  const valueMemory = new Scratch();
  for (const [map, batches] of maps) {
    for (const batch of batches) {
      const { keys, values } = batch;
      const lengths = lengthsOf(map, batch);
      for (let at = 0; at < keys.length; at++) {
        const key = keyMemory.take(lengths[2 * at] as number);
        const bytes = valueMemory.take(lengths[2 * at + 1] as number);
        const value = values[at];
        map.keyOf(keys[at] as string, key);
        yield [key, value === undefined ? undefined : map.encode(value, bytes)];
        onTaken?.(key.length + bytes.length);
      }
    }
  }
}

/**
 * The length of each key, and of its value. They are all over the memory. In a loop that does nothing else, the
 * processor loads many of them at once.
 */
function lengthsOf(map: EngineMap<unknown>, { keys, values }: ChangeBatch<unknown>): number[] {
  const lengths: number[] = [];
  for (let at = 0; at < keys.length; at++) {
    const value = values[at];
    lengths.push(1 + (keys[at] as string).length, value === undefined ? 0 : map.bytesOf(value));
  }
  return lengths;
}

/** Longer buffers are rare, and to fill one takes longer than to create it. */
const scratchBytes = 1024;

/** Hands out the same memory again and again. */
class Scratch {
  readonly #memory = Buffer.alloc(scratchBytes);
  readonly #byLength = new Array<Buffer | null>(scratchBytes).fill(null);

  take(length: number): Buffer {
    if (length >= scratchBytes) return Buffer.allocUnsafe(length);
    this.#byLength[length] ??= this.#memory.subarray(0, length);
    return this.#byLength[length];
  }
}

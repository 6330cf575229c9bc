/** Encodes many changes for `Engine.writeSorted`, without a new buffer for each. */

import type { Change as StoredChange } from '../../../lsm/index.ts';
import type { ChangeBatch } from '../../mvcc/tree-changes.ts';
import type { EngineMap } from './engine-map.ts';

/** A map of the engine, and the changes to write to it. */
export type MapChanges = readonly [EngineMap<unknown>, Iterable<ChangeBatch<unknown>>];

/**
 * The changes, encoded for the engine. The bytes of each are valid only until the next one is taken.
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
 * The length of each key and value. They are scattered in memory, and a tight loop lets the processor load many of them
 * at once.
 */
function lengthsOf(map: EngineMap<unknown>, { keys, values }: ChangeBatch<unknown>): number[] {
  const lengths: number[] = [];
  for (let at = 0; at < keys.length; at++) {
    const value = values[at];
    lengths.push(1 + (keys[at] as string).length, value === undefined ? 0 : map.bytesOf(value));
  }
  return lengths;
}

/** Longer buffers are rare, and filling one costs more than allocating it. */
const scratchBytes = 1024;

/** Returns views of one reused buffer. */
class Scratch {
  readonly #memory = Buffer.alloc(scratchBytes);
  readonly #byLength = new Array<Buffer | null>(scratchBytes).fill(null);

  take(length: number): Buffer {
    if (length >= scratchBytes) return Buffer.allocUnsafe(length);
    this.#byLength[length] ??= this.#memory.subarray(0, length);
    return this.#byLength[length];
  }
}

/** Shows whether objects are freed. */

import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

export const collectAll: () => void = runInNewContext('gc');

/** Counts the objects that survive garbage collection. */
export async function countRetained(objects: readonly WeakRef<object>[]): Promise<number> {
  // A `WeakRef` keeps its object until the end of the turn.
  await setImmediate();
  collectAll();
  return objects.filter((object) => object.deref() !== undefined).length;
}

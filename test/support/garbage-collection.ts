/** Helpers for testing that objects are garbage collected. */

import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

export const collectGarbage: () => void = runInNewContext('gc');

/** Counts the objects that survive garbage collection. */
export async function countRetained(objects: readonly WeakRef<object>[]): Promise<number> {
  // Yield first, because a `WeakRef` keeps its target alive until the end of the current event loop turn.
  await setImmediate();
  collectGarbage();
  return objects.filter((object) => object.deref() !== undefined).length;
}

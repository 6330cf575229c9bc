/** Helpers for testing the scrubs of the log store and the engine. */

import { corruptionOf, type ScrubStep } from '../../src/persistence/integrity/file-corruption.ts';

/** Runs a whole scrub, and summarizes the result as `intact`, `damaged FILE` or `repaired FILE`. */
export async function runScrub(steps: AsyncIterable<ScrubStep>): Promise<string> {
  const nameIn = (where: string): string => /([^/]+?)(, byte \d+)?$/.exec(where)?.[1] ?? where;
  let result = 'intact';
  try {
    for await (const { repaired } of steps) {
      if (repaired !== undefined) result = `repaired ${nameIn(repaired.where)}`;
    }
    return result;
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return `damaged ${nameIn(corruption.where)}`;
  }
}

/** Yields corrupted variants of a file, each with a description. Null means that the file is deleted. */
export function* corruptionsOf(
  bytes: Buffer,
  every = 1,
): Iterable<readonly [string, Buffer | null]> {
  yield ['missing', null];
  for (let at = 0; at < bytes.length; at += every) {
    yield [`cut at ${at}`, bytes.subarray(0, at)];
    const changed = Buffer.from(bytes);
    changed[at] = (bytes[at] ?? 0) ^ (1 << (at % 8));
    yield [`changed at ${at}`, changed];
  }
}

export const systemError = (code: string): Error =>
  Object.assign(new Error(`${code}: read`), { code, syscall: 'read' });

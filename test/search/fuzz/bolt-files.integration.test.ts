/** Fuzzes the parser for bbolt files, the format of backups. */

import assert from 'node:assert/strict';
import { nextInteger } from '../../../src/raft/index.ts';
import { BoltError } from '../../../src/store/bolt/index.ts';
import { contentsOf, encodeBoltFile } from '../../store/bolt/files.ts';
import { randomArray } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateBytes } from './mutators.ts';

fuzz<Uint8Array>({
  name: 'a corrupted bbolt file is either rejected or read completely',
  file: import.meta.url,
  seeds: 250,
  generate(random) {
    const sizes = randomArray(random, 100, () => nextInteger(random, 0, 400));
    const entries = sizes.map((size, at): [string, string] => [
      String(at).padStart(5, '0'),
      'x'.repeat(size),
    ]);
    const file = encodeBoltFile([
      ['a', entries],
      ['b', []],
    ]);
    return mutateBytes(random, file);
  },
  check(bytes) {
    try {
      contentsOf(Buffer.from(bytes));
    } catch (error) {
      assert.ok(error instanceof BoltError, `unexpected error: ${String(error)}`);
    }
  },
});

/** Tests when the `corrupt` fault ends. If it ends too early, a correct report of the corruption fails the store test. */

import assert from 'node:assert/strict';
import { linkSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Rng } from '../../../src/lab/model/rng.ts';
import { corruptFile } from './corrupt-file.ts';

/** Flips a bit in a new file. */
function corrupt(t: TestContext, file: string) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-file-corruption-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const pathOf = (name: string): string => join(directory, name);
  writeFileSync(pathOf(file), 'contents');
  const { isGone } = corruptFile(directory, file, 'flip', new Rng(1)) ?? assert.fail();
  return { isGone, pathOf };
}

test('a corrupted temporary file is not gone when it is renamed, only when it is replaced', (t) => {
  const { isGone, pathOf } = corrupt(t, 'manifest-1.tmp');
  renameSync(pathOf('manifest-1.tmp'), pathOf('manifest'));
  assert.equal(isGone(), false);
  writeFileSync(pathOf('manifest-2.tmp'), 'contents');
  renameSync(pathOf('manifest-2.tmp'), pathOf('manifest'));
  assert.equal(isGone(), true);
});

test('a corrupted file is not gone while a hard link to it exists outside the quarantine', (t) => {
  const { isGone, pathOf } = corrupt(t, '1.table');
  linkSync(pathOf('1.table'), pathOf('2.table'));
  rmSync(pathOf('1.table'));
  assert.equal(isGone(), false);
  mkdirSync(pathOf('damaged'));
  renameSync(pathOf('2.table'), pathOf('damaged/2.table'));
  assert.equal(isGone(), true);
});

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempDisposableSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileVersion } from '../../src/persistence/disk/file-version.ts';

for (const isLocal of [true, false]) {
  test(`the version of a ${isLocal ? 'local' : 'remote'} file changes when it is extended, replaced or removed`, () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'file-version-'));
    const path = join(directory.path, 'lock');
    const version = (): string | null => fileVersion(path, isLocal);
    writeFileSync(path, 'a');
    const created = version();
    assert.equal(version(), created);

    appendFileSync(path, 'b');
    const extended = version();
    writeFileSync(`${path}.tmp`, 'ab');
    renameSync(`${path}.tmp`, path);
    assert.equal(new Set([null, created, extended, version()]).size, 4);

    rmSync(path);
    assert.equal(version(), null);
  });
}

import assert from 'node:assert/strict';
import { delimiter } from 'node:path';
import { test } from 'node:test';
import { findProgram } from '../../../src/lab/cli/find-program.ts';
import { repositoryFile } from '../../support/process.ts';

const searchPath = [repositoryFile('docs'), repositoryFile('bin'), repositoryFile('')].join(
  delimiter,
);

test('--bin looks up an executable in PATH if it is not in the working directory', () => {
  process.chdir(repositoryFile('src'));
  assert.equal(findProgram('lin-kv', searchPath), repositoryFile('bin/lin-kv'));
  for (const bin of ['./lin-kv', 'bin/lin-kv', 'README.md', 'store', 'missing', ''])
    assert.equal(findProgram(bin, searchPath), bin);
  process.chdir(repositoryFile('bin'));
  assert.equal(findProgram('lin-kv', searchPath), 'lin-kv');
});

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../../support/process.ts';

test('docs/store/troubleshooting.md lists every warning that a member logs', () => {
  const folder = repositoryFile('src/store/server');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    // The doctor's findings are not logged.
    .filter((file) => file.endsWith('.ts') && !file.startsWith('doctor'))
    .map((file) => join(folder, file));
  const warnings = [
    ...files,
    ...['serve-command', 'output-failures'].map((name) =>
      repositoryFile(`src/store/cli/${name}.ts`),
    ),
  ].flatMap((file) =>
    Array.from(
      readFileSync(file, 'utf8').matchAll(/(?:\bwhat(?::| =)|\('warn',)\s+(['"])(.+?)\1/g),
      ([, , warning]) => warning,
    ),
  );
  assert.ok(warnings.includes('a member cannot be reached'));
  const page = readFileSync(repositoryFile('docs/store/troubleshooting.md'), 'utf8');
  const listed = Array.from(page.matchAll(/[|-] `(.+?)`/g), ([, warning]) => warning);
  const missing = warnings.filter((warning) => !listed.includes(warning));
  assert.deepEqual(missing, []);
});

/** The `openssl` of macOS is LibreSSL 3.3.6. It defaults to explicit curve parameters and SHA-1, and lacks Ed25519. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';

test('the openssl commands of the manual also work with LibreSSL', () => {
  const commands = readdirSync(repositoryFile('docs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.md'))
    .map((file) => readFileSync(repositoryFile(`docs/${file}`), 'utf8').replaceAll('\\\n', ''))
    .flatMap((page) => page.match(/^ *openssl .*/gm) ?? []);
  assert.notEqual(commands.length, 0);
  for (const command of commands) {
    if (command.includes('ec_paramgen_curve')) assert.match(command, /ec_param_enc:named_curve/);
    if (/\breq\b/.test(command)) assert.match(command, /-sha256/);
    assert.doesNotMatch(command, /ed25519/i);
  }
});

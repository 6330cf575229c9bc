/** The table of messages in docs/internals/protocol/README.md is complete. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';

const lines = readFileSync(repositoryFile('docs/internals/protocol/README.md'), 'utf8').split('\n');
const messages = readFileSync(repositoryFile('src/raft/messages.ts'), 'utf8');

/** The source text of each message interface. */
const interfaces = messages.split(/^export interface /m).slice(1);

for (const text of interfaces) {
  const [, kind] = /readonly kind: '(\w+)'/.exec(text) ?? [];
  if (kind === undefined) continue;
  test(`the protocol docs list the ${kind} message and all its fields`, () => {
    const row = lines.find((line) => line.startsWith(`| \`${kind}\` |`));
    assert.ok(row !== undefined, `no table row for ${kind}`);
    const [body = ''] = text.split(/^}/m);
    const fields = [...body.matchAll(/^ {2}readonly (\w+)\??:/gm)].map(([, name]) => name);
    const ownFields = fields.filter((name) => name !== 'kind' && name !== 'term');
    for (const name of ownFields)
      assert.ok(row.includes(`\`${name}\``), `${kind}: undocumented field ${name}`);
  });
}

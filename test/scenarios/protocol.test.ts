/** The pages in docs/internals/protocol describe every message. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';

const page = readdirSync(repositoryFile('docs/internals/protocol'))
  .map((name) => readFileSync(repositoryFile(`docs/internals/protocol/${name}`), 'utf8'))
  .join('\n');
const messages = readFileSync(repositoryFile('src/raft/messages.ts'), 'utf8');

/** The source text of each message interface. */
const interfaces = messages.split(/^export interface /m).slice(1);

for (const text of interfaces) {
  const [, kind] = /readonly kind: '(\w+)'/.exec(text) ?? [];
  if (kind === undefined) continue;
  test(`the protocol docs describe the ${kind} message and all its fields`, () => {
    const section = new RegExp(`^###? ${kind}\\n([\\s\\S]*?)^#`, 'm').exec(`${page}#`)?.[1];
    assert.ok(section !== undefined, `no section "${kind}"`);
    const [body = ''] = text.split(/^}/m);
    const fields = [...body.matchAll(/^ {2}readonly (\w+):/gm)].map(([, name]) => name);
    const ownFields = fields.filter((name) => name !== 'kind' && name !== 'term');
    for (const name of ownFields)
      assert.ok(section.includes(`\`${name}\``), `${kind}: undocumented field ${name}`);
  });
}

/** docs/maelstrom/machines.md covers every workload. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { workloads } from './all.ts';

const page = readFileSync(repositoryFile('docs/maelstrom/machines.md'), 'utf8');

test('docs/maelstrom/machines.md has every workload, with its requests', () => {
  for (const { name, requests } of workloads) {
    const row = page.split('\n').find((line) => line.startsWith(`| ${name} |`));
    assert.ok(row !== undefined, name);
    for (const type of Object.keys(requests)) assert.ok(row.includes(`\`${type}\``), type);
  }
});

/** No state of any model violates an invariant, and the state counts match worlds.md. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { explore, type World, worlds } from '../../../../src/lab/simulate/exploration/index.ts';
import { repositoryFile } from '../../../support/process.ts';
import { deepUnless } from '../../../support/tiers.ts';

const page = repositoryFile('test/lab/simulate/exploration/worlds.md');
const isUpdate = process.env['UPDATE'] === '1';
const maxQuickStates = isUpdate ? Number.POSITIVE_INFINITY : 20_000;

interface Counts {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  readonly cuts: number;
}

function rowOf({ name, description }: World, { states, transitions, depth, cuts }: Counts): string {
  return `| ${name} | ${states} | ${transitions} | ${depth} | ${cuts} | ${description} |`;
}

const rowPattern = /^\| ([a-z0-9-]+) \| (\d+) \| (\d+) \| (\d+) \| (\d+) \| (.*) \|$/gm;

function readDocumentedRows(): ReadonlyMap<
  string,
  { readonly row: string; readonly states: number }
> {
  const found = readFileSync(page, 'utf8').matchAll(rowPattern);
  return new Map([...found].map((it) => [it[1] ?? '', { row: it[0], states: Number(it[2]) }]));
}

test('worlds.md lists every exploration model with its description', { skip: isUpdate }, () => {
  const table = readDocumentedRows();
  assert.deepEqual(
    [...table.keys()],
    worlds.map(({ name }) => name),
  );
  for (const { name, description } of worlds)
    assert.ok(table.get(name)?.row.endsWith(`| ${description} |`), name);
});

const newRows: string[] = [];

for (const world of worlds) {
  const expected = readDocumentedRows().get(world.name);
  // Limit the search, because a bug in the Raft core can make the state space far larger than expected.
  const maxStates = isUpdate ? Number.POSITIVE_INFINITY : 2 * (expected?.states ?? maxQuickStates);
  const register = deepUnless((expected?.states ?? 0) <= maxQuickStates);
  register(`exploration finds no violation in model ${world.name}: ${world.description}`, () => {
    const { verdict, stats } = explore(world, { maxStates });
    const counterexample =
      verdict.kind === 'violation'
        ? [...verdict.counterexample.steps, verdict.counterexample.end]
        : [];
    assert.equal(verdict.kind, 'complete', counterexample.join('\n'));
    if (isUpdate) newRows.push(rowOf(world, stats));
    else assert.equal(rowOf(world, stats), expected?.row);
  });
}

function writeTable(): void {
  const text = readFileSync(page, 'utf8')
    .replaceAll(rowPattern, '')
    .replace(/\n{3,}/g, '\n\n');
  const separatorRow = '| --- | ---: | ---: | ---: | ---: | --- |\n';
  assert.ok(text.includes(separatorRow), 'the table has a header');
  writeFileSync(page, text.replace(separatorRow, `${separatorRow}${newRows.join('\n')}\n`));
}

if (isUpdate) test('the table in worlds.md is regenerated', writeTable);

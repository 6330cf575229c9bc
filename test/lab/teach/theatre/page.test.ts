/** The committed page matches its sources. `UPDATE=1`, or `make theatre`, regenerates it. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { makeTheatre, theatreFile } from './page.ts';

test('docs/learn/theatre/index.html matches its sources', () => {
  const page = makeTheatre();
  if (process.env['UPDATE'] === '1') writeFileSync(theatreFile, page);
  const isCurrent = readFileSync(theatreFile, 'utf8') === page;
  assert.ok(isCurrent, 'docs/learn/theatre/index.html is out of date: run `make theatre`');
});

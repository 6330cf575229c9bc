import assert from 'node:assert/strict';
import { closeSync, mkdirSync, mkdtempSync, openSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { resultsByLsof, resultsByProc } from '../../src/cli/maelstrom-results.ts';

test('lsof and /proc both find the newest test that has an open log', async (t) => {
  const store = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright störe-')));
  t.after(() => rmSync(store, { recursive: true }));
  assert.equal(await resultsByLsof(process.pid), null);
  for (const name of ['20261231T130059.889Z', '20261231T125334.259Z']) {
    mkdirSync(join(store, name, 'node-logs'), { recursive: true });
    const log = openSync(join(store, name, 'node-logs', 'n0.log'), 'w');
    t.after(() => closeSync(log));
  }
  const newest = join(store, '20261231T130059.889Z');
  assert.equal(await resultsByLsof(process.pid), newest);
  if (process.platform === 'linux') assert.equal(resultsByProc(process.pid), newest);
});

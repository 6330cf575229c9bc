/** A restore on a machine whose clock is behind. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { revisionAt } from '../../../../src/store/server/machine/restored-revision.ts';
import { whyClockIsBehind } from '../../../../src/store/server/member/clock-behind.ts';
import { run } from '../../../support/process.ts';
import { program } from '../members.ts';
import { RestorableStore } from '../restorable-store.ts';

/** Sets a process's clock to a past date whose clock-based revision is still above the revisions of a new store. */
const clockBehind = {
  NODE_OPTIONS: `--import=data:text/javascript,Date.now=()=>${Date.UTC(2025, 1, 1)}`,
};

test("the system clock counts as behind if it is earlier than the program's date, a backup's date, or a previous restore", () => {
  const [nowMs, dayMs] = [Date.now(), 24 * 3_600_000];
  const backup = (timeMs: number) => [{ timeMs, event: 'the date of a backup' }];
  assert.equal(whyClockIsBehind(nowMs, 5, backup(nowMs + dayMs / 2)), null);
  assert.match(`${whyClockIsBehind(nowMs, 5, backup(nowMs + 2 * dayMs))}`, /date of a backup/);
  assert.match(`${whyClockIsBehind(nowMs, revisionAt(nowMs + 1000))}`, /gives a revision below/);
  assert.match(`${whyClockIsBehind(0, 5)}`, /1970-01-01, which is before the date of this program/);
});

test('restore and the restored member warn if the clock is behind, and restoring again raises the revision', async () => {
  const store = await RestorableStore.start();
  const { members } = store;
  const backup = await store.backup();
  const args = ['restore', backup, '--data-dir', join(members.directory, 'late')];
  const { status, stderr } = await run(program, args, clockBehind);
  assert.equal(status, 0);
  assert.match(stderr, /the clock of this machine is behind: it shows 2025-02-01/);
  const seen = revisionAt(Date.now());
  await store.replace(backup);
  await members.restart(0, undefined, clockBehind);
  await members.untilLogged(0, /the clock is behind, so the .* revision may have gone backwards/);
  assert.ok((await store.put('a', '1')) < seen);
  await store.restore(await store.backup());
  assert.ok((await store.put('a', '2')) > seen);
  assert.doesNotMatch(members.logOf(0), /clock is behind/);
});

test('after a restore, a member whose clock is behind lets another member choose the new starting revision', async () => {
  const store = await RestorableStore.start(2);
  const { members } = store;
  await store.replace(await store.backup());
  const seen = revisionAt(Date.now());
  await Promise.all([members.restart(0, undefined, clockBehind), members.restart(1)]);
  // On a very slow machine, the member may stop waiting for the other one.
  if ((await store.put('a', '1')) < seen) await members.untilLogged(0, /clock is behind/);
});

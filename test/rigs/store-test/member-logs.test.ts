/** Tests the checks that the store test runs on a member's log. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMemberLog, logMarkers } from './member-logs.ts';

const line = (msg: string, fields: object): string => JSON.stringify({ msg, ...fields });
const corruptionMarker = `${logMarkers.corrupted} lock`;
const cause = 'data/n1/store.json is damaged: its checksum is wrong';

test('the log checker allows corruption reports only while injected corruption exists', () => {
  for (const report of [
    line('this member is damaged, and is not ready', { cause: 'the keys in data/n1 differ' }),
    line('the member has stopped', { reason: cause }),
    line('a damaged file is written again', { cause }),
  ]) {
    assert.deepEqual(checkMemberLog('n1', [corruptionMarker, report, logMarkers.repaired]), []);
    assert.deepEqual(checkMemberLog('n1', [corruptionMarker, logMarkers.repaired, report]), [
      `n1 reported corruption that was not injected: line 3 of n1.log is ${report}`,
    ]);
  }
});

test('the log checker allows a member to log the repair of a file after the corruption fault has ended', () => {
  const repair = line('a damaged file is written again', { cause: 'data/n1/lock is damaged: cut' });
  assert.deepEqual(checkMemberLog('n1', [corruptionMarker, logMarkers.repaired, repair]), []);
});

test('the log checker reports a write that hit ENOSPC, even if the member keeps running', () => {
  assert.deepEqual(
    checkMemberLog('n2', [`${logMarkers.noSpace} for 4096 bytes`, line('ready', {})]),
    [`n2 has filled its own disk: line 1 of n2.log is ${logMarkers.noSpace} for 4096 bytes`],
  );
});

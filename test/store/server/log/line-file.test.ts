import assert from 'node:assert/strict';
import { mkdtempSync, promises, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { LineFile, openFile } from '../../../../src/store/server/log/line-file.ts';
import { quotaError } from '../../../common/quota-error.ts';

test('a log file that cannot be created on a full disk is created later, with its directory', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-lines-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'logs', 'member.log');
  const mkdir = t.mock.method(promises, 'mkdir', () => Promise.reject(quotaError('mkdir')));
  syncBuiltinESMExports();
  const file = await openFile(path, 0o600, true);
  mkdir.mock.restore();
  syncBuiltinESMExports();

  const lines = new LineFile({ file, clock: new VirtualClock(), report: () => {} });
  lines.add('one');
  await lines.close();

  assert.equal(readFileSync(path, 'utf8'), 'one\n');
});

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { examineState, type RepairApproval } from '../../../src/cluster/identity/index.ts';
import { CorruptFiles } from '../../../src/cluster/startup/corrupt-files.ts';
import { nodeDisk } from '../../../src/persistence/index.ts';

const approval: RepairApproval = {
  corruption: 'a bit has changed',
  cluster: { id: 'c', isUpgraded: false, bindings: [], terms: [] },
};

const hourMs = 3600_000;

function directoryFor(t: TestContext) {
  const home = fs.mkdtempSync(join(tmpdir(), 'raftwright-damaged-'));
  const time = { ms: Date.parse('2026-03-01T12:00:00Z') };
  t.after(() => fs.rmSync(home, { recursive: true }));
  t.mock.method(Date, 'now', () => time.ms);
  const files = new CorruptFiles(home);
  const paths = ['store.json', '0000000001.wal'].map((name) => join(home, name));
  const fill = (): void => {
    for (const path of [...paths, join(home, 'cluster.json')]) fs.writeFileSync(path, 'old');
  };
  const heal = (): Promise<string> => {
    fill();
    return files.quarantine(paths, approval);
  };
  const counts = (): number[] =>
    fs
      .readdirSync(join(home, 'damaged'))
      .map((name) => fs.readdirSync(join(home, 'damaged', name)).length);
  return { home, time, files, paths, fill, heal, counts };
}

test('quarantine moves corrupt files to a folder with damage.txt, and keeps the cluster identity', async (t) => {
  const { home, heal } = directoryFor(t);
  const folder = await heal();
  assert.equal(folder, join(home, 'damaged/1-2026-03-01T120000Z'));
  assert.deepEqual(fs.readdirSync(home), ['cluster.json', 'damaged']);
  const contents = fs
    .readdirSync(folder)
    .map((name) => fs.readFileSync(join(folder, name), 'utf8'));
  assert.deepEqual(contents, ['old', 'old', 'a bit has changed\n', 'old']);
  const state = { cluster: approval.cluster, pledge: null, isRejoining: true };
  assert.deepEqual(await examineState(nodeDisk(home)), state);
});

test('an interrupted quarantine resumes in the same folder and overwrites nothing', async (t) => {
  const { home, files, paths, fill, counts } = directoryFor(t);
  fill();
  const unreachable = join(home, '0000000001.wal', 'below-a-file');
  await assert.rejects(files.quarantine([join(home, 'store.json'), unreachable], approval));
  assert.equal(await files.deleteAllExcept(0), false);
  const folder = await files.quarantine(paths, approval);
  assert.equal(counts().length, 1);
  for (const name of ['cluster.json', ...paths.map((path) => basename(path))]) {
    assert.equal(fs.readFileSync(join(folder, name), 'utf8'), 'old');
  }
});

test('self-healing is limited to three times a day, even if the quarantined files are deleted', async (t) => {
  const { files, time, heal, counts } = directoryFor(t);
  for (const _ of [1, 2, 3]) {
    assert.ok(await files.mayRepair());
    await heal();
    time.ms += hourMs;
  }
  assert.ok(await files.deleteAllExcept(1));
  assert.deepEqual(counts(), [1, 1, 4]);
  assert.equal(await files.mayRepair(), false);
  time.ms += 21 * hourMs;
  assert.ok(await files.mayRepair());
  assert.ok(await files.deleteAllExcept(0));
  assert.deepEqual(counts(), [1, 1]);
});

test('the latest quarantine folder still counts as the latest after the clock is set back', async (t) => {
  const { files, time, heal } = directoryFor(t);
  const first = await heal();
  time.ms = 0;
  const second = await heal();
  await files.deleteAllExcept(1);
  assert.deepEqual(
    [fs.existsSync(first), fs.existsSync(join(second, 'store.json'))],
    [false, true],
  );
});

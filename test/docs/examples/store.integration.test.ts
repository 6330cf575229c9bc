/** The programs of examples/store, with this store, and with etcd where it is installed. */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { needsEtcd, startEtcd } from '../../store/client/stores.ts';
import { Members } from '../../store/server/members.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { documentedRunsIn } from './documented-runs.ts';

const documentedRuns = documentedRunsIn('examples/store/README.md');

test('examples/store/README.md lists exactly the existing programs', () => {
  const files = readdirSync(repositoryFile('examples/store')).filter((name) => /\.ts$/.test(name));
  assert.deepEqual(documentedRuns.map(({ name }) => `${name}.ts`).sort(), files.sort());
});

async function runAll(endpoint: string): Promise<void> {
  for (const { name, command, output } of documentedRuns) {
    const program = repositoryFile(command[1] ?? '');
    const { status, stdout, stderr } = await run(process.execPath, [program, endpoint]);
    assert.match(stdout, output, `${name}: ${stderr}`);
    assert.deepEqual([status, stderr], [0, ''], name);
  }
}

test('each program in examples/store prints the documented output', async () => {
  const { ports } = await Members.start(3);
  await runAll(`127.0.0.1:${ports[0]}`);
});

test(
  'each program in examples/store prints the documented output against etcd',
  needsEtcd,
  async () => runAll(await startEtcd()),
);

/** `raftwright serve --local N`: a store in one terminal. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../support/free-ports.ts';
import { Child, hangMs, repositoryFile } from '../../support/process.ts';

/** Starts a single-member store on two consecutive free ports, for clients and peers. */
async function start(directory: string): Promise<Child> {
  for (;;) {
    const [port] = await freePorts(1);
    const address = ['--listen-client-urls', `http://127.0.0.1:${port}`];
    const args = [
      'serve',
      '--local',
      '1',
      '--data-dir',
      directory,
      ...address,
      '--cors=https://a.test',
    ];
    const store = new Child(repositoryFile('bin/raftwright'), args);
    await store.until(({ stderr }) => /ready to serve|cannot start/.test(stderr));
    if (!store.stderr.includes('cannot start')) {
      assert.match(store.stdout, new RegExp(`--endpoints 127.0.0.1:${port} put`));
      const foreign = { method: 'POST', headers: { Origin: 'https://b.test' } };
      const { status } = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, foreign);
      assert.equal(status, 403, 'other flags, such as --cors, are passed on to the member');
      return store;
    }
    await store.ended;
  }
}

for (const [name, signals] of [
  ['closing the terminal', ['SIGHUP']],
  ['Ctrl-C, pressed twice,', ['SIGINT', 'SIGINT']],
] as const) {
  test(`serve --local: ${name} stops all members`, { timeout: hangMs }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-local-'));
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    const store = await start(directory);
    for (const signal of signals) store.process.kill(signal);
    // The members write to the same stdout, so it is open until they have ended, too.
    assert.equal((await store.ended).status, 0);
  });
}

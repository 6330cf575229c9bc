/** The code in docs/store/in-your-program.md compiles, its tests pass, and its replicas survive pauses. */

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TestCa } from '../../store/client/certificates.ts';
import { freePorts } from '../../support/free-ports.ts';
import { Child, hangMs, run } from '../../support/process.ts';
import { isDeep } from '../../support/tiers.ts';
import { codeOf, compileAll } from './page-code.ts';

const [store, cluster, replica = ''] = codeOf('in-your-program');

const ca = new TestCa();
const { certFile, keyFile } = ca.issue('member');

/** Code prepended to the documented replica: it uses loopback addresses, and prints when the replica is the leader. */
const preamble = `import * as real from 'raftwright/store';
const [name, directory, peers] = process.argv.slice(2);
const tls = ${JSON.stringify({ certFile, keyFile, caFile: ca.certFile })};
async function startStore(options: real.StoreOptions<string>) {
  const started = await real.startStore({ ...options, name, directory, peers, tls });
  void started.ready.then(() => console.error('this replica is ready'));
  return started;
}
async function bill(signal: AbortSignal, { fencingToken }: { fencingToken: number }) {
  while (!signal.aborted) {
    await store.client.increment('bills');
    console.log(String(fencingToken));
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
`;

const programs = await compileAll('store', {
  tests: `${store}${cluster}`,
  replica: `${preamble}${replica.replace('ttlSeconds: 10', 'ttlSeconds: 2')}`,
});

test('the two example tests in docs/store/in-your-program.md pass', {
  timeout: hangMs,
}, async () => {
  const args = ['--test-reporter=tap', programs.tests];
  const { status, stdout } = await run(process.execPath, args, { NODE_TEST_CONTEXT: '' });
  assert.match(stdout, /^# pass 2$/m);
  assert.equal(status, 0);
});

test('the replicas in docs/store/in-your-program.md survive pauses, and shut down without a quorum', {
  timeout: hangMs,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-page-'));
  const peers = (await freePorts(3)).map((port, at) => `n${at}=127.0.0.1:${port}`).join();
  const events = new EventEmitter();
  let highestToken = 0;
  const replicas = ['n0', 'n1', 'n2'].map((name) => {
    const args = [programs.replica, name, join(directory, name), peers];
    const child = new Child(process.execPath, args, { STORE_PASSWORD: 'secret' });
    child.process.stdout.on('data', () => {
      const token = Number(child.lines.at(-1));
      if (token >= highestToken) events.emit('bills', child);
      highestToken = Math.max(highestToken, token);
    });
    return child;
  });
  t.after(async () => {
    for (const { process } of replicas) process.kill('SIGKILL');
    await Promise.all(replicas.map(({ ended }) => ended));
    rmSync(directory, { recursive: true });
  });
  const anyEnd = Promise.race(replicas.map(({ ended }) => ended));
  async function nextLeader(except?: Child): Promise<Child> {
    const next = await Promise.race([once(events, 'bills'), anyEnd]);
    assert.ok(Array.isArray(next), `a replica exited unexpectedly: ${JSON.stringify(next)}`);
    return next[0] === except ? nextLeader(except) : next[0];
  }

  for (const replica of replicas) {
    await replica.until(({ stderr }) => stderr.includes('this replica is ready'));
  }
  let leader = await nextLeader();
  for (let round = 0; round < (isDeep ? 6 : 2); round++) {
    const paused = leader;
    paused.process.kill('SIGSTOP');
    leader = await nextLeader(paused);
    paused.process.kill('SIGCONT');
  }

  for (const child of [...replicas.filter((other) => other !== leader), leader]) {
    child.process.kill('SIGTERM');
    assert.equal((await child.ended).status, 0, child.stderr);
  }
});

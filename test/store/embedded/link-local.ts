/** Two members at link-local addresses. link-local.integration.test.ts runs this program in a new network namespace. */

import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../../src/store/client/index.ts';
import { type Store, startStore } from '../../../src/store/embedded/index.ts';
import { hangMs, repositoryFile, run } from '../../support/process.ts';

const [directory = '', zone = '', scheme = ''] = process.argv.slice(2);
const scopeId = networkInterfaces()[zone]?.[0]?.scopeid;
const peers = {
  a: `${scheme}://[fe80::1%${zone}]:2380`,
  b: `${scheme}://[fe80::2%25${scopeId}]:2380`,
};

const start = (name: string, host: string): Promise<Store> =>
  startStore({
    name,
    peers,
    directory: join(directory, name),
    listen: `[${host}%${zone}]:2379`,
    flags: ['--strict-reconfig-check=false', ...(scheme === 'https' ? ['--peer-auto-tls'] : [])],
    timeoutMs: hangMs,
    log() {},
  });

// The second start takes the addresses from members.json.
for (const value of ['first', 'second']) {
  await using a = await start('a', 'fe80::1');
  await using _b = await start('b', 'fe80::2');
  await a.client.put('k', value);
  assert.deepEqual(a.endpoints, [`http://[fe80::1%25${zone}]:2379`]);
  for (const spelling of [zone, `25${zone}`, `${scopeId}`]) {
    const client = connect({ endpoints: [`[fe80::2%${spelling}]:2379`], timeoutMs: hangMs });
    assert.equal(await client.get('k'), value);
    client.close();
  }
  const ctl = ['ctl', `--endpoints=${a.endpoints}`, '--command-timeout=1000s'];
  const { stdout } = await run(repositoryFile('bin/raftwright'), [...ctl, 'member', 'list']);
  assert.ok(stdout.includes(`${scheme}://[fe80::1%25${zone}]:2380`), stdout);
  if (value === 'first') continue;
  const { peerUrls } = await a.client.addMember(`[fe80::3%${zone}]:2380`);
  assert.deepEqual(peerUrls, [`${scheme}://[fe80::3%25${zone}]:2380`]);
}

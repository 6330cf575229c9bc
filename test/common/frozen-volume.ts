/** A test program that freezes a private volume while members in this process and in a child process use it. */

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../src/store/client/index.ts';
import { startStore } from '../../src/store/embedded/index.ts';
import { hangMs, repositoryFile } from '../support/process.ts';

const [, , root = ''] = process.argv;
const frozenVolume = `${root}/side`;
const textOf = (path: string): string => readFileSync(path, { encoding: 'utf8', flag: 'a+' });

async function until(text: () => string, pattern: RegExp): Promise<void> {
  while (!pattern.test(text())) await setTimeout(50);
}

let logged = '';
const start = (name: string, auditAt = frozenVolume) =>
  startStore({
    directory: `${root}/${name}`,
    timeoutMs: hangMs,
    backups: { directory: `${frozenVolume}/backups-${name}`, intervalMs: 200 },
    flags: [`--audit-log=${auditAt}/audit-${name}`, '--log-level=info'],
    log: (line) => {
      logged += `${name} ${JSON.stringify(line)}\n`;
    },
  });

const stores = await Promise.all([...[...'abcd'].map((it) => start(it)), start('well', root)]);
const stderr = openSync(`${frozenVolume}/stderr`, 'a');
execFileSync('fsfreeze', ['--freeze', frozenVolume]);

const flags = [`--data-dir=${root}/own`, `--log-outputs=stderr,${frozenVolume}/log,${root}/log`];
const child = spawn(repositoryFile('bin/raftwright'), ['serve', ...flags], {
  stdio: ['ignore', 'ignore', stderr],
});
using client = connect({ endpoints: ['127.0.0.1:2379'], timeoutMs: hangMs });
stores.push(await start('late'));
for (const key of ['first', 'last'])
  for (const store of [...stores, { client }]) await store.client.put(key, 'v');
await until(() => textOf(`${root}/audit-well`), /last/);
await until(() => logged, /^late .*the volume of \S+side\/audit-late has not responded/m);
await until(() => textOf(`${root}/log`), /log lines cannot be written.*stderr: the volume/);
await Promise.all(stores.splice(0, 5).map((store) => store.stop()));
await using again = await start('a');
assert.equal(await again.client.get('last'), 'v');

logged = '';
execFileSync('fsfreeze', ['--unfreeze', frozenVolume]);
await until(() => logged, /^late .*a problem has ended.*the audit log/m);
await until(() => logged, /^late .*saved a backup/m);
await until(() => textOf(`${frozenVolume}/audit-late`), /first.*last/s);
for (const file of ['stderr', 'log'])
  await until(() => textOf(`${frozenVolume}/${file}`), /starting a member.*a problem has ended/s);
child.kill();
await Promise.all([once(child, 'exit'), ...stores.map((store) => store.stop())]);

/** A cluster that uses only Unix sockets. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Child, hangMs, run } from '../../../support/process.ts';
import { program } from '../members.ts';

test('members and ctl reach each other at Unix sockets, with and without TLS', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'unix-'));
  const peers = [`unix://${directory}/p0`, `unixs://${directory}/p1`];
  process.umask(0o007);
  const children = peers.map(
    (peer, at) =>
      new Child(program, [
        ...['serve', `--name=n${at}`, `--data-dir=${directory}/n${at}`, '--peer-auto-tls'],
        ...[`--listen-client-urls=unix://${directory}/c${at}`, `--listen-peer-urls=${peer}`],
        `--initial-cluster=n0=${peers[0]},n1=${peers[1]}`,
      ]),
  );
  after(async () => {
    for (const child of children) child.process.kill('SIGKILL');
    await Promise.all(children.map(({ ended }) => ended));
    rmSync(directory, { recursive: true });
  });
  for (const child of children) await child.until(({ stderr }) => /ready to serve/.test(stderr));
  const flags = [`--endpoints=unix://${directory}/c1,`, `--command-timeout=${hangMs / 1000}s`];
  const { stdout, stderr } = await run(program, ['ctl', ...flags, 'member', 'list']);
  for (const peer of peers) assert.ok(stdout.includes(peer), stdout + stderr);
  assert.equal(
    statSync(`${directory}/c0`).mode & 0o777,
    0o770,
    "the socket's mode must follow the umask",
  );
});

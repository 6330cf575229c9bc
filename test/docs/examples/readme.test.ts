/** The commands and the program of README.md run as they are written, so each product runs from end to end. */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePort, freePorts } from '../../support/free-ports.ts';
import { Child, repositoryFile, run } from '../../support/process.ts';

const sections = readFileSync(repositoryFile('README.md'), 'utf8').split(/^## /m);

/** Returns the text below a heading, and its first code block. */
function readmeSection(heading: string): { readonly text: string; readonly code: string } {
  const text = sections.find((section) => section.startsWith(heading)) ?? '';
  const [, code] = /^```\w*\n([\s\S]*?)\n```/m.exec(text) ?? [];
  assert.ok(code !== undefined, `README.md must have a code block below "${heading}"`);
  return { text, code };
}

/**
 * Returns a function that starts a shell command in a temporary directory that contains only the repository's `bin`.
 */
function shell(t: TestContext, env: Record<string, string> = {}): (command: string) => Child {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-readme-'));
  symlinkSync(repositoryFile('bin'), join(directory, 'bin'));
  const children: Child[] = [];
  t.after(async () => {
    for (const child of children) child.process.kill();
    await Promise.all(children.map(({ ended }) => ended));
    rmSync(directory, { recursive: true });
  });
  return (command) => {
    const child = new Child('sh', ['-c', `cd "$0" && exec ${command}`, directory], env);
    children.push(child);
    return child;
  };
}

test("the README's Maelstrom command serves metrics and passes under the test harness", async (t) => {
  const port = await freePort();
  const { code } = readmeSection('Run it under Maelstrom');
  assert.match(code, /^maelstrom /);
  const harness = shell(t)(code.replace('maelstrom', 'bin/raftwright').replace('9500', `${port}`));
  const get = (path: string): Promise<string> =>
    fetch(`http://127.0.0.1:${port}${path}`).then(
      (response) => response.text(),
      () => '',
    );
  const hasServedAll = (metrics: string): boolean =>
    ['read', 'write', 'cas'].every((op) =>
      new RegExp(`op="${op}",code="ok"} ([3-9]|\\d\\d)`).test(metrics),
    );
  while (!hasServedAll(await get('/metrics'))) {
    assert.equal(harness.process.exitCode, null, harness.stdout + harness.stderr);
    await setTimeout(100);
  }
  assert.match(await get('/'), /<html/);
  harness.process.kill('SIGINT');
  const { status, stdout } = await harness.ended;
  assert.match(stdout, /^VALID: /m);
  assert.equal(status, 0);
});

test('the first Maelstrom command in each introductory doc nearly always isolates the leader', () => {
  for (const page of ['README.md', 'docs/maelstrom/running.md']) {
    const [command = ''] =
      /^maelstrom test[^`]*/m.exec(readFileSync(repositoryFile(page), 'utf8')) ?? [];
    const flag = (name: string): number => Number(command.match(`--${name} (\\d+)`)?.[1]);
    const nodes = flag('node-count');
    // Jepsen's four partition types isolate one node, under a third of the nodes, a minority, or no node (the ring).
    const hitChance = (1 + Math.floor((nodes - 1) / 3) + Math.floor((nodes - 1) / 2)) / nodes / 4;
    const partitions = flag('time-limit') / (2 * flag('nemesis-interval'));
    assert.ok((1 - hitChance) ** partitions < 0.02, `${page}: ${command}`);
  }
});

test("the README's course command creates a skeleton that passes stage 0 and fails stage 1", async (t) => {
  const start = shell(t);
  assert.equal((await start(readmeSection('Learn Raft').code).ended).status, 0);
  const { status, stdout } = await start('bin/raftwright course check my-raft').ended;
  assert.match(stdout, /^Stage +0 .* passed[\s\S]*01-a-single-node\.md/m);
  assert.equal(status, 1);
});

test("the README's program has at most ten lines, and prints the output in its comment", async () => {
  const { code } = readmeSection('Use it in Node.js');
  assert.ok(code.split('\n').length <= 10);
  const [, output] = /console\.log\(.*\); \/\/ (.*)/.exec(code) ?? [];
  // The file must be inside the package to import it by name.
  const directory = repositoryFile('dist/readme-page');
  mkdirSync(directory, { recursive: true });
  const file = join(directory, 'store.mjs');
  writeFileSync(file, code);
  const { status, stdout, stderr } = await run(process.execPath, [file]);
  assert.deepEqual([status, stdout, stderr], [0, `${output}\n`, '']);
});

test("the README's serve command starts a store that returns the value written by ctl put", async (t) => {
  const [clients = '', peers = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const start = shell(t, {
    ETCD_LISTEN_CLIENT_URLS: clients,
    ETCD_LISTEN_PEER_URLS: peers,
    ETCDCTL_ENDPOINTS: clients,
    ETCDCTL_COMMAND_TIMEOUT: '600',
  });
  const { text, code } = readmeSection('Run it instead of etcd');
  await start(code).until(({ stderr }) => stderr.includes('ready to serve client requests'));
  const [, put = ''] = /`(bin\/raftwright ctl put .*?)`/.exec(text) ?? [];
  assert.equal((await start(put).ended).stdout, 'OK\n');
  assert.equal((await start('bin/raftwright ctl get greeting').ended).stdout, 'greeting\nhello\n');
});

/** Tests `startStore`, both as a temporary test store and as a persistent cluster member. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { build } from 'esbuild';
import { connect, json } from '../../../src/store/client/index.ts';
import { isStandaloneDirectory } from '../../../src/store/embedded/directories.ts';
import { type LogLine, type StoreOptions, startStore } from '../../../src/store/embedded/index.ts';
import { trusted, untrusted } from '../../cluster/transport/certificates.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs, repositoryFile, run } from '../../support/process.ts';
import { TestCa } from '../client/certificates.ts';

function tempDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-embedded-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function peersOf(names: readonly string[]): Promise<{ readonly [name: string]: string }> {
  const ports = await freePorts(names.length);
  return Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${ports[at]}`]));
}

const longTimeout = { timeoutMs: hangMs, log() {} };

test('embedded stores in one process are independent, and each is reachable at its endpoints', async () => {
  await using first = await startStore({ ...longTimeout, codec: json<number>() });
  await using second = await startStore(longTimeout);
  await first.client.put('n', 5);
  const other = connect({ endpoints: first.endpoints, timeoutMs: hangMs });
  assert.deepEqual([await other.get('n'), await second.client.get('n')], ['5', undefined]);
  other.close();
  const list = await fetch(`${first.endpoints[0]}/v3/cluster/member/list`, { method: 'POST' });
  const { members } = (await list.json()) as { members: { clientURLs: string[] }[] };
  assert.deepEqual(members[0]?.clientURLs, first.endpoints, 'the assigned port is advertised');
});

/** Runs a program whose temporary files go to a directory of their own. */
async function runProgram(t: TestContext, body: string): Promise<string> {
  const TMPDIR = tempDirectory(t);
  const entry = repositoryFile('dist/programs/entry-store.js');
  const program = `import { startCluster, startStore } from ${JSON.stringify(entry)};\n${body}`;
  const args = ['--input-type=module', '-e', program];
  const { status, stdout, stderr } = await run(process.execPath, args, { TMPDIR });
  assert.deepEqual([status, stderr, readdirSync(TMPDIR)], [0, '', []]);
  return stdout;
}

test('a temporary store prints nothing, and leaves no process state or files behind', async (t) => {
  const stdout = await runProgram(
    t,
    `import { cachedDataVersionTag } from 'node:v8';
    // V8's version tag depends on its flags, so it reveals whether the store has changed any V8 flag.
    const traces = () => JSON.stringify([cachedDataVersionTag(), process.umask(),
      process.eventNames().filter((name) => /^SIG|^un/.test(String(name)))]);
    const [before, exits] = [traces(), process.listenerCount('exit')];
    const [store, cluster] = await Promise.all([startStore(), startCluster(2)]);
    const during = traces();
    await Promise.all([store.stop(), store.stop(), cluster.stop()]);
    // The pipes are stdout and stderr.
    const handles = process.getActiveResourcesInfo().filter((kind) => kind !== 'PipeWrap');
    console.log(during === before, process.listenerCount('exit') === exits, handles, await store.ended);`,
  );
  assert.equal(stdout, 'true true [] null\n');
});

test('a program that exits without stopping its store leaves no files', async (t) => {
  await runProgram(t, 'await startStore(); process.exit();');
});

test("an embedded member responds while the host program's event loop is blocked", async (t) => {
  const stdout = await runProgram(
    t,
    `import { execFileSync } from 'node:child_process';
    const store = await startStore();
    const put = ['ctl', '--endpoints', store.endpoints[0], '--command-timeout', '600s', 'put', 'k', 'v'];
    execFileSync(${JSON.stringify(repositoryFile('bin/raftwright'))}, put);
    console.log(await store.client.get('k'));
    await store.stop();`,
  );
  assert.equal(stdout, 'v\n');
});

test('the directory of startStore persists data, is private, and is locked against a second store', async (t) => {
  const options = { ...longTimeout, directory: join(tempDirectory(t), 'new', 'data') };
  const first = await startStore(options);
  await first.client.put('kept', 'yes');
  await assert.rejects(startStore(options), {
    code: 'DIRECTORY_IN_USE',
    message: /in use by process \d+ \(this one\)/,
  });
  await first.stop();
  await assert.rejects(first.client.get('kept'), /the client is closed/);
  await using second = await startStore(options);
  assert.equal(await second.client.get('kept'), 'yes');
  assert.equal(statSync(options.directory).mode & 0o777, 0o700);
});

test('three embedded members with TLS and authentication start one by one, and form a cluster', async (t) => {
  const directory = tempDirectory(t);
  const ca = new TestCa();
  const { certFile, keyFile, cert, key } = ca.issue('member');
  const peers = await peersOf(['a', 'b', 'c']);
  const tls = { certFile, keyFile, caFile: ca.certFile };
  const start = (name: string, rootPassword = 'secret') =>
    startStore({
      ...longTimeout,
      name,
      directory: join(directory, name),
      peers,
      tls,
      flags: ['--peer-cert-allowed-cn=member'],
      rootPassword,
    });
  await using a = await start('a');
  await using b = await start('b');
  await using c = await start('c');
  await Promise.all([a.ready, b.ready, c.ready]);
  await a.client.put('shared', 'yes');
  assert.equal(await c.client.get('shared'), 'yes');

  const trust = { ca: ca.cert };
  const get = async (pair: object): Promise<unknown> => {
    const client = connect({ endpoints: b.endpoints, tls: { ...trust, ...pair } });
    return client.get('shared').finally(() => client.close());
  };
  await assert.rejects(get({ cert, key }), /user name is empty/);
  const stranger = connectTls({
    port: Number(new URL(b.endpoints[0] ?? '').port),
    ...trust,
    ...untrusted,
  });
  stranger.on('error', () => {}).resume();
  await new Promise((resolve) => stranger.on('close', resolve));
  assert.equal(stranger.bytesRead, 0, 'a certificate from an untrusted CA gets no response');

  await c.stop();
  await using wrong = await start('c', 'guessed');
  await assert.rejects(wrong.ready, /rootPassword cannot be used: .*authentication failed/);
});

test('an embedded member whose peers are down starts and logs under its name, but never becomes ready', async (t) => {
  const lines: LogLine[] = [];
  const peers = await peersOf(['a', 'b', 'c']);
  const log = (line: LogLine): void => void lines.push(line);
  const store = await startStore({ name: 'b', directory: tempDirectory(t), peers, log });
  await store.stop();
  await assert.rejects(store.ready, { code: 'STOPPED', message: /the member has stopped/ });
  assert.ok(lines.some(({ member, msg }) => member === 'b' && /serving client/.test(msg)));
});

test('aborting the signal cancels a startStore that is waiting for its cluster', async (t) => {
  const controller = new AbortController();
  const starting = startStore({
    name: 'a',
    directory: tempDirectory(t),
    peers: await peersOf(['a', 'b']),
    flags: ['--initial-cluster-state', 'existing'],
    signal: controller.signal,
    log: ({ msg }) => /waiting to join/.test(msg) && controller.abort(new Error('enough')),
  });
  await assert.rejects(starting, /enough/);
});

test('startStore names the port in its error if the port is in use', async () => {
  const [port] = await freePorts(1);
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  await assert.rejects(startStore({ listen: `127.0.0.1:${port}` }), {
    code: 'EADDRINUSE',
    message: RegExp(`EADDRINUSE.*${port}`),
  });
  server.close();
});

test('an invalid startStore option throws a TypeError that shows the usage', async (t) => {
  const member = { name: 'a', directory: tempDirectory(t) };
  const files = { certFile: 'c', keyFile: 'k', caFile: 'a' };
  for (const [options, message] of [
    ['/var/lib/data', /needs options/],
    [{ dataDir: 'data' }, /unknown option dataDir: its options are name, directory, peers/],
    [{ Directory: 'data' }, /did you mean directory/],
    [{ directory: '' }, /directory must be a path/],
    [{ listen: 2379 }, /listen must be a string/],
    [{ listen: 'localhost' }, /^the option listen expects URLs such as/],
    [{ name: 'a', peers: { a: '127.0.0.1:1' } }, /needs a directory/],
    [{ ...member, peers: ['127.0.0.1:1'] }, /each member's name to its address/],
    [{ ...member, peers: '' }, /each member's name to its address/],
    [{ ...member, peers: { a: undefined } }, /each member's name to its address/],
    [{ ...member, peers: 'b=h:1, c=h:2' }, /name must be one of the peers \(b, c\), got "a"/],
    [{ ...member, peers: 'a=h' }, /^the option peers expects URLs such as/],
    [{ ...member, peers: 'a=h:1,b=h:1' }, /a and b have the same address/],
    [{ ...member, peers: 'a=http://h:1', tls: files }, /must begin with https/],
    [{ tls: { cert: trusted.cert } }, /its options are certFile, keyFile, caFile/],
    [{ tls: { ...files, keyFile: trusted.key } }, /needs the paths of three files/],
    [{ listen: 'https://127.0.0.1:0' }, /needs the option tls/],
    [{ signal: new AbortController() }, /such as controller.signal/],
    [{ rootPassword: '' }, /must not be empty/],
    [{ flags: ['--data-dir=x'] }, /use the option directory/],
    [{ flags: ['--max-txn-ops', 5] }, /flags must be strings/],
    [{ flags: ['--max-txn-op=5'] }, /did you mean --max-txn-ops/],
    [{ timeoutMs: -1 }, /timeoutMs must be above 0/],
    [{ codec: 'json' }, /startStore: the codec must be text, json\(\)/],
  ] as const) {
    const starting = startStore(options as StoreOptions<string>);
    await assert.rejects(starting, { name: 'TypeError', code: 'INVALID_OPTION', message });
  }
});

test('a log callback that throws or rejects causes one warning, and does not crash the program', async (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  const log = (): never => assert.fail('no disk');
  for (const failing of [log, async () => log()]) {
    await using store = await startStore({ ...longTimeout, log: failing });
    await store.client.put('k', 'v');
  }
  const warnings = mock.calls.map(({ arguments: [text] }) => text);
  assert.deepEqual(warnings, Array(2).fill('the log callback of default threw: no disk'));
});

test("an embedded member's certificate need not cover the default client address", async (t) => {
  const directory = tempDirectory(t);
  const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  writeFileSync(certFile, trusted.cert);
  writeFileSync(keyFile, trusted.key);
  const isWarned = async (listen?: string): Promise<boolean> => {
    const lines: LogLine[] = [];
    const tls = { certFile, keyFile, caFile: certFile };
    await (await startStore({ tls, listen, log: (line) => lines.push(line) })).stop();
    return lines.some(({ remedy }) => /the option listen/.test(`${remedy}`));
  };
  assert.deepEqual([await isWarned(), await isWarned('127.0.0.1:0')], [false, true]);
});

test("an embedded store's client works with fake timers", async (t) => {
  const stdout = await runProgram(
    t,
    `globalThis.setTimeout = globalThis.setImmediate = () => {};
    const store = await startStore();
    await store.client.put('k', 'v');
    await (await store.client.lock('lock')).release();
    console.log(await store.client.get('k'));
    await store.stop();`,
  );
  assert.equal(stdout, 'v\n');
});

test('startStore rejects the peers option if the directory was created for a standalone store', async (t) => {
  const options = { ...longTimeout, name: 'a', directory: tempDirectory(t) };
  const alone = await startStore(options);
  while (!isStandaloneDirectory(options.directory)) await alone.client.get('k');
  await alone.stop();
  const peers = await peersOf(['a', 'b', 'c']);
  await assert.rejects(startStore({ ...options, peers }), {
    code: 'DIRECTORY_MISMATCH',
    message: /would form a separate cluster/,
  });
});

test('startStore refuses an option that protects data if it is present but has no value', async () => {
  for (const option of ['peers', 'directory', 'rootPassword', 'tls', 'backups']) {
    const messages = [
      [undefined, `the option ${option} is undefined, .*leave ${option} out`],
      [null, `${option} (must be .*, not|is) null`],
    ] as const;
    for (const [value, message] of messages) {
      await assert.rejects(startStore({ [option]: value }), {
        code: 'INVALID_OPTION',
        message: new RegExp(message),
      });
    }
  }
  await (await startStore({ listen: undefined, auth: undefined, flags: undefined })).stop();
});

test('startStore explains the fix if a bundler has inlined the package', async (t) => {
  const entry = JSON.stringify(repositoryFile('dist/programs/entry-store.js'));
  const contents = `import { startStore } from ${entry};
    startStore().catch(({ code, message }) => console.log(code, message));`;
  for (const [format, file] of [
    ['cjs', 'a.cjs'],
    ['esm', 'a.mjs'],
  ] as const) {
    const outfile = join(tempDirectory(t), file);
    const stdin = { contents, resolveDir: tmpdir() };
    await build({ stdin, outfile, format, bundle: true, platform: 'node', logLevel: 'silent' });
    const { stdout } = await run(process.execPath, [outfile]);
    assert.match(stdout, /^BUNDLED .*must treat raftwright as external/);
  }
});

test('an embedded store stops even without a quorum, and with a client that never disconnects', async (t) => {
  const peers = await peersOf(['a', 'b', 'c']);
  // With these Raft timeouts, `raftwright serve` would take minutes to shut down.
  const flags = ['--election-timeout=50000'];
  const store = await startStore({
    ...longTimeout,
    name: 'a',
    directory: tempDirectory(t),
    peers,
    flags,
  });
  const port = Number(new URL(store.endpoints[0] ?? '').port);
  const silent = createConnection({ port, host: '127.0.0.1', allowHalfOpen: true });
  t.after(() => silent.destroy());
  await once(
    silent.on('error', () => {}),
    'connect',
  );
  await store.stop();
  assert.equal(await store.ended, null);
});

test('a startup error contains the directory name unchanged, and its error code does not depend on that name', async (t) => {
  for (const name of ['a --name b', 'x is damaged: y', 'run "etcdctl defrag"', 'ENOSPC: full']) {
    const directory = join(tempDirectory(t), name);
    await using _holder = await startStore({ ...longTimeout, directory });
    const failing = async (options: StoreOptions<string>): Promise<unknown[]> => {
      const { code, message } = await startStore({ ...longTimeout, ...options }).catch(
        (error) => error,
      );
      return [code, message.includes(directory)];
    };
    assert.deepEqual(await failing({ directory }), ['DIRECTORY_IN_USE', true]);
    const flags = [`--audit-log=${join(directory, 'missing', 'audit')}`];
    assert.deepEqual(await failing({ flags }), ['ENOENT', true]);
  }
});

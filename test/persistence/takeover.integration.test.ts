/** A second process takes a directory whose owner it cannot see. The first must not damage its data, or answer reads. */

import assert from 'node:assert/strict';
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { nodeDisk } from '../../src/persistence/index.ts';
import { realFiles } from '../../src/store/server/directory/text-files.ts';
import { Child, hangMs, longTimeoutFlags, repositoryFile } from '../support/process.ts';
import { hideLockHolders } from './dead-socket.ts';

// Removed after all tests, when their processes have ended.
const root = mkdtempSync(join(tmpdir(), 'raftwright-takeover-'));
after(() => rmSync(root, { recursive: true, force: true }));

const tempDirectory = (): string => mkdtempSync(join(root, 'data-'));

/** A process that stores one number, and answers Maelstrom's `init`, `read` and `write` on its standard input. */
class Register {
  readonly child: Child;

  constructor(child: Child) {
    this.child = child;
  }

  /** Resolves to the reply's body, or to an empty object if the process exits. */
  async ask(body: object): Promise<{ readonly type?: string; readonly value?: number }> {
    const count = this.child.lines.length;
    const message = { src: 'c1', dest: 'n1', body: { msg_id: count + 1, key: 0, ...body } };
    this.child.write(`${JSON.stringify(message)}\n`);
    await this.child.until(({ lines }) => lines.length > count).catch(() => {});
    return JSON.parse(this.child.lines[count] ?? '{ "body": {} }').body;
  }

  async kill(): Promise<void> {
    this.child.process.kill('SIGKILL');
    await this.child.ended;
  }
}

/** Runs a program that defines `read` and `write`. */
function runProgram(directory: string, definitions: string): Child {
  const program = `
    import { createInterface } from 'node:readline';
    const directory = process.argv[1];
    const timeoutMs = ${hangMs};
    ${definitions}
    for await (const line of createInterface(process.stdin)) {
      const { type, value } = JSON.parse(line).body;
      const result = await (type === 'write' ? write(value) : read()).catch(() => null);
      const body = result === null ? { type: 'error' } : { type: type + '_ok', value: result };
      console.log(JSON.stringify({ body }));
    }`;
  return new Child(process.execPath, ['--input-type=module', '-e', program, directory]);
}

const moduleOf = (path: string): string => JSON.stringify(repositoryFile(`src/${path}`));

const products: Record<string, (directory: string) => Child> = {
  'the Maelstrom node': (directory) =>
    new Child(repositoryFile('bin/lin-kv'), ['--data-dir', directory, ...longTimeoutFlags]),
  startNode: (directory) =>
    runProgram(
      directory,
      `const { startNode } = await import(${moduleOf('library/index.ts')});
      const machine = () => ({
        value: 0,
        apply(value) { return (this.value = value); },
        query() { return this.value; },
        snapshot() { return this.value; },
        restore(value) { this.value = value; },
      });
      const node = await startNode({ id: 'a', nodes: ['a'], machine, storage: { directory }, timeoutMs });
      const read = () => node.query(null);
      const write = (value) => node.command(value);`,
    ),
  startStore: (directory) =>
    runProgram(
      directory,
      `const { startStore } = await import(${moduleOf('store/embedded/index.ts')});
      const { client } = await startStore({ directory, timeoutMs });
      const read = async () => Number((await client.get('k')) ?? 0);
      const write = (value) => client.put('k', String(value));`,
    ),
};

async function start(t: TestContext, child: Child): Promise<Register> {
  const register = new Register(child);
  t.after(() => register.kill());
  const { type } = await register.ask({ type: 'init', node_id: 'n1', node_ids: ['n1'] });
  assert.equal(type, 'init_ok', child.stderr);
  return register;
}

for (const [name, spawn] of Object.entries(products)) {
  for (const request of [{ type: 'read' }, { type: 'write', value: -1 }]) {
    test(`${name} refuses a ${request.type} after another process took its directory, and loses none of that one's writes`, async (t) => {
      const directory = tempDirectory();
      const first = await start(t, spawn(directory));
      assert.equal((await first.ask({ type: 'write', value: 1 })).type, 'write_ok');
      await hideLockHolders(directory);
      const second = await start(t, spawn(directory));
      for (let value = 2; value <= 22; value++)
        assert.equal((await second.ask({ type: 'write', value })).type, 'write_ok');

      assert.notEqual((await first.ask(request)).type, `${request.type}_ok`);
      await first.kill();
      await second.kill();
      const third = await start(t, spawn(directory));
      assert.equal((await third.ask({ type: 'read' })).value, 22);
    });
  }
}

test("a write that the previous owner had in flight does not reach the new owner's log", async (t) => {
  const directory = tempDirectory();
  const spawn = products['startNode'] ?? assert.fail();
  const first = await start(t, spawn(directory));
  await first.ask({ type: 'write', value: 1 });
  const segments = readdirSync(directory).filter((name) => name.endsWith('.wal'));
  const files = segments.map((name) => openSync(join(directory, name), 'r+'));
  await hideLockHolders(directory);
  const second = await start(t, spawn(directory));
  await second.ask({ type: 'write', value: 2 });
  for (const file of files) {
    writeSync(file, Buffer.alloc(4096, 1));
    closeSync(file);
  }
  await first.kill();
  await second.kill();
  const third = await start(t, spawn(directory));
  assert.equal((await third.ask({ type: 'read' })).value, 2);
});

test('a process that has lost its lock changes no file in the directory, through any disk', async (t) => {
  const directory = tempDirectory();
  const [owner, other] = [nodeDisk(directory), nodeDisk(directory)];
  await owner.acquire();
  const file = await owner.open('kept');
  await hideLockHolders(directory);
  await start(t, (products['startNode'] ?? assert.fail())(directory));
  const refusal = { problem: 'replaced' };
  for (const disk of [owner, other]) {
    await assert.rejects(disk.open('new'), refusal);
    await assert.rejects(disk.rename('kept', 'store.json'), refusal);
    await assert.rejects(disk.remove('store.json'), refusal);
  }
  await assert.rejects(file.write(Buffer.of(1), 0), refusal);
  await new Promise((done) => file.persist(Buffer.of(1), 0, done));
  assert.equal((await owner.read('kept')).length, 0);
  assert.throws(() => realFiles.replace(join(directory, 'members.json'), ''), refusal);
  await file.close();
  await owner.release();
});

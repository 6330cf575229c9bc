/** The programs in docs/library pass the type check, and run without changes. */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freeAddresses } from '../../cluster/transport/tcp-helpers.ts';
import { Child, hangMs, repositoryFile, run } from '../../support/process.ts';

const page = readdirSync(repositoryFile('docs/library'))
  .filter((name) => name !== 'engine.md')
  .map((name) => readFileSync(repositoryFile(`docs/library/${name}`), 'utf8'))
  .join('\n');

const blocks = [...page.matchAll(/```ts(?: (\S+))?\n([\s\S]*?)```/g)].map(
  ([, name, text = '']) => ({
    name,
    text,
  }),
);

// The directory is inside the package, so that imports of 'raftwright' resolve by self-reference.
const directory = repositoryFile('dist/embedding-page');

test('every program in docs/library has a unique file name', () => {
  const names = blocks.map(({ name }) => name);
  assert.ok(names.length > 8 && !names.includes(undefined), names.join());
  assert.equal(new Set(names).size, names.length);
});

test('the programs in docs/library pass the type check with strict options', {
  timeout: hangMs,
}, async () => {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const addresses = await freeAddresses('a', 'b', 'c');
  for (const { name = '', text } of blocks) {
    // Replace the documented ports with ports that are free on this host.
    const free = text.replaceAll(/127\.0\.0\.1:700([123])/g, (_at, digit: string) => {
      return addresses['abc'[Number(digit) - 1] ?? ''] ?? '';
    });
    writeFileSync(join(directory, name), free);
  }
  const options = {
    rootDir: '.',
    noEmit: true,
    emitDeclarationOnly: false,
    isolatedDeclarations: false,
  };
  writeFileSync(
    join(directory, 'tsconfig.json'),
    JSON.stringify({
      extends: '../../tsconfig.json',
      compilerOptions: { ...options, typeRoots: ['../../node_modules/@types'] },
      include: ['*.ts'],
      exclude: [],
    }),
  );
  const compiler = repositoryFile('node_modules/typescript/bin/tsc');
  const { status, stdout } = await run(process.execPath, [compiler, '-p', directory]);
  assert.equal(stdout, '');
  assert.equal(status, 0);
});

const terminating = blocks.map(({ name = '' }) => name).filter((name) => name !== 'node.ts');

const warnings = new Map([
  ['recovery.ts', /RAFTWRIGHT_RECOVERED/],
  ['diverged.ts', /RAFTWRIGHT_STATE_WRONG/],
]);

for (const name of terminating) {
  test(`${name} from docs/library runs to completion`, { timeout: hangMs }, async () => {
    const { status, stderr } = await run(process.execPath, [join(directory, name)]);
    assert.match(stderr, warnings.get(name) ?? /^$/);
    assert.equal(status, 0);
  });
}

test('three processes of node.ts from docs/library accept votes on any node and survive a kill', {
  timeout: hangMs,
}, async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'raftwright-page-'));
  const program = join(directory, 'node.ts');
  // The program keeps its data below the working directory.
  const startNode = (id: string): Child =>
    new Child('/bin/sh', ['-c', `cd ${data} && exec ${process.execPath} ${program} ${id}`]);
  const nodes = new Map(['a', 'b', 'c'].map((id) => [id, startNode(id)]));
  t.after(() => {
    for (const node of nodes.values()) node.process.kill('SIGKILL');
    rmSync(data, { recursive: true, force: true });
  });
  const vote = async (id: string, name: string): Promise<string> => {
    const node = nodes.get(id);
    await node?.until(({ lines }) => lines.includes(`${id} is ready`));
    const before = node?.lines.length ?? 0;
    node?.write(`${name}\n`);
    await node?.until(({ lines }) => lines.length > before);
    return node?.lines[before] ?? '';
  };
  const count = async (name: string): Promise<string[]> => {
    const replies = [await vote('a', name), await vote('b', name)];
    nodes.get('c')?.process.kill('SIGKILL');
    await nodes.get('c')?.ended;
    replies.push(await vote('a', name));
    nodes.set('c', startNode('c'));
    replies.push(await vote('c', name));
    return replies;
  };
  let name = 'anna';
  let replies = await count(name);
  // On a busy host a vote may time out, leaving its count unknown. In that case, retry with a new name.
  while (!replies.every((line) => line.startsWith(`${name}: `))) {
    name += 'a';
    replies = await count(name);
  }
  assert.deepEqual(
    replies,
    [1, 2, 3, 4].map((number) => `${name}: ${number}`),
  );
  for (const node of nodes.values()) node.process.stdin.end();
  const exits = await Promise.all([...nodes.values()].map((node) => node.ended));
  assert.deepEqual(
    exits.map(({ status, stderr }) => [status, stderr]),
    [
      [0, ''],
      [0, ''],
      [0, ''],
    ],
  );
});

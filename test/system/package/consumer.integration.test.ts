/** A project that installs only the tarball, without a network. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { extractRelease, oldestPeer } from '../../store/server/earlier-version.ts';
import { repositoryFile } from '../../support/process.ts';
import { deepTest, deepUnless, isDeep } from '../../support/tiers.ts';
import { installInto, pack, runInstalledHarness, temporaryDirectory } from './packed.ts';

const directory = temporaryDirectory();
installInto(directory, pack());
for (const name of ['pure.ts', 'program.ts']) {
  copyFileSync(repositoryFile(`test/system/package/consumer/${name}`), join(directory, name));
}

const { exports }: { readonly exports: { readonly [path: string]: unknown } } = JSON.parse(
  readFileSync(repositoryFile('package.json'), 'utf8'),
);
const entries = Object.keys(exports)
  .filter((path) => !path.endsWith('.json'))
  .map((path) => path.replace(/^\./, 'raftwright'));

/** The entry points that compile without the Node.js types. */
const pureEntries = ['raft', 'machine', 'checker'].map((name) => `raftwright/${name}`);

/** The project's TypeScript compiler, and an older major version, which is also tested if it is installed. */
const compiler = 'node_modules/typescript/bin/tsc';
const olderCompiler = 'test/docs/api-reference/node_modules/typescript/bin/tsc';

function runNode(...args: readonly string[]): string {
  const ended = spawnSync(process.execPath, args, { cwd: directory, encoding: 'utf8' });
  assert.equal(ended.status, 0, `${args.join(' ')}\n${ended.stdout}${ended.stderr}`);
  return ended.stdout;
}

interface Project {
  readonly name: string;
  readonly files: readonly string[];
  readonly types: readonly string[];
  readonly module: 'nodenext' | 'bundler';
  readonly target?: 'es2021' | 'es2023';
}

/** Compiles a consumer project with the strictest options, which also type-check the package's declaration files. */
function compile({ name, files, types, module, target = 'es2023' }: Project): void {
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noPropertyAccessFromIndexSignature: true,
    noImplicitOverride: true,
    noImplicitReturns: true,
    verbatimModuleSyntax: true,
    isolatedModules: true,
    rewriteRelativeImportExtensions: true,
    declaration: true,
    target,
    lib: [target],
    types,
    outDir: `built-${name}`,
    module: module === 'nodenext' ? 'nodenext' : 'esnext',
    moduleResolution: module,
  };
  const project = join(directory, `tsconfig.${name}.json`);
  writeFileSync(project, JSON.stringify({ compilerOptions, files }));
  runNode(repositoryFile(compiler), '-p', project);
  if (!isDeep || module === 'bundler' || !existsSync(repositoryFile(olderCompiler))) return;
  runNode(repositoryFile(olderCompiler), '-p', project);
}

for (const module of ['nodenext', 'bundler'] as const) {
  const register = deepUnless(module === 'nodenext');

  register(`the pure entry points compile without the Node.js types (${module})`, () => {
    const files = pureEntries.map((entry) => {
      const file = `all-of-${entry.replace('/', '-')}.ts`;
      writeFileSync(join(directory, file), `export * from '${entry}';\n`);
      return file;
    });
    compile({ name: `pure-${module}`, files: ['pure.ts', ...files], types: [], module });
  });

  register(`a program compiles against every entry point (${module})`, () => {
    const text = entries.map((entry, at) => `export * as entry${at} from '${entry}';\n`).join('');
    writeFileSync(join(directory, 'all.ts'), text);
    const files = ['program.ts', 'all.ts'];
    compile({ name: `program-${module}`, files, types: ['node'], module });
  });
}

test('the type declarations of every package entry point compile for ES2021', () => {
  for (const [name, imported, types] of [
    ['es2021-all', entries, ['node']],
    ['es2021-pure', pureEntries, []],
  ] as const) {
    const text = imported.map((entry, at) => `export * as entry${at} from '${entry}';\n`).join('');
    writeFileSync(join(directory, `${name}.ts`), text);
    compile({ name, files: [`${name}.ts`], types, module: 'nodenext', target: 'es2021' });
  }
});

test('the examples of the last release compile, and every name that its pages import is exported', () => {
  const release = extractRelease(oldestPeer, ['README.md', 'docs', 'examples']);
  const read = (name: string): string => readFileSync(join(release, name), 'utf8');
  const names = readdirSync(release, { recursive: true, encoding: 'utf8' });
  const imports = names
    .filter((name) => name.endsWith('.md'))
    .flatMap((name) => read(name).match(/^import [^;]* from 'raftwright[^']*';/gm) ?? []);
  assert.ok(imports.length > 20, 'the scan found too few imports');
  const files = imports.map((line, at) => {
    writeFileSync(join(directory, `import-${at}.ts`), line);
    return `import-${at}.ts`;
  });
  cpSync(join(release, 'examples'), join(directory, 'examples'), { recursive: true });
  files.push(...names.filter((name) => /^examples.*\.ts$/.test(name)));
  compile({ name: 'released', files, types: ['node'], module: 'nodenext' });
});

test('the example of raftwright/checker prints what its page says', () => {
  const page = readFileSync(repositoryFile('docs/testing/harness.md'), 'utf8');
  const [, code = '', line] = /### From a program\n.*?```js\n(.*?)```.*?`(.*?)`/s.exec(page) ?? [];
  assert.equal(runNode('--input-type=module', '-e', code).split('\n')[0], line);
});

const isReferenceWritten = existsSync(repositoryFile('docs/api'));
const reference = { skip: isReferenceWritten ? false : '`make api` has not been run' };

deepTest('the examples in the API reference compile', reference, () => {
  const pages = readdirSync(repositoryFile('docs/api'));
  const examples = pages.flatMap((page) => {
    const text = readFileSync(repositoryFile(`docs/api/${page}`), 'utf8');
    return [...text.matchAll(/^```ts\n([\s\S]*?)^```$/gm)]
      .map(([, code = '']) => code)
      .filter((code) => code.includes("from 'raftwright"));
  });
  assert.ok(examples.length >= entries.length, 'each page has an example');
  const files = examples.map((code, at) => {
    writeFileSync(join(directory, `example-${at}.ts`), code);
    return `example-${at}.ts`;
  });
  compile({ name: 'examples', files, types: ['node'], module: 'nodenext' });
});

test('a consumer program runs against the installed package', () => {
  assert.equal(runNode('built-program-nodenext/program.js'), 'all is well\n');
});

test('each entry point of the installed package can be imported, and has the expected exports', () => {
  const script = `const found = {};
    for (const entry of ${JSON.stringify(entries)}) {
      found[entry] = Object.entries(await import(entry)).map(([name, value]) => [name, typeof value]);
    }
    process.stdout.write(JSON.stringify(found));`;
  const all: { readonly [entry: string]: readonly [name: string, type: string][] } = JSON.parse(
    runNode('--input-type=module', '-e', script),
  );
  for (const [entry, found] of Object.entries(all)) {
    assert.ok(found.length > 0, `${entry} exports nothing that exists at run time`);
    for (const [name, type] of found) assert.notEqual(type, 'undefined', `${entry}: ${name}`);
  }
});

test('each package entry point works with require(), and has types for compilers that ignore `exports`', () => {
  const script = `for (const entry of ${JSON.stringify(entries)}) require(entry)`;
  runNode('--input-type=commonjs', '-e', script);
  const manifest = JSON.parse(readFileSync(repositoryFile('package.json'), 'utf8'));
  for (const entry of entries.filter((name) => name.includes('/'))) {
    const name = entry.replace('raftwright/', '');
    assert.deepEqual(manifest.typesVersions['*'][name], [manifest.exports[`./${name}`].types]);
  }
});

test('deep imports into the installed package are rejected', () => {
  for (const path of [
    'dist/src/raft/raft.js',
    'dist/src/raft/index.js',
    'raft/raft.js',
    'bin/lin-kv',
  ]) {
    const script = `import('raftwright/${path}').catch((error) => process.stdout.write(error.code))`;
    const code = runNode('--input-type=module', '-e', script);
    assert.equal(code, 'ERR_PACKAGE_PATH_NOT_EXPORTED', path);
  }
});

test('in an installed package, the command of a test rig says that it needs a clone', () => {
  for (const command of [
    'simulate --identity',
    'simulate --library',
    'simulate --store',
    'test -w store',
  ]) {
    const args = ['node_modules/.bin/raftwright', ...command.split(' ')];
    const ended = spawnSync(process.execPath, args, { cwd: directory, encoding: 'utf8' });
    assert.deepEqual([ended.status, ended.stdout], [254, ''], command);
    assert.match(
      ended.stderr,
      new RegExp(`^raftwright \\w+: "${command}" .* needs a clone .*\\n$`),
    );
  }
});

deepTest('the installed commands run, and the installed node passes a test run', () => {
  const bin = (name: string): string => join('node_modules', '.bin', name);
  mkdirSync(join(directory, 'run'), { recursive: true });
  assert.match(runNode(bin('raftwright'), '--version'), /^raftwright \d+\.\d+\.\d+$/m);
  for (const name of ['lin-kv', 'raft-node'])
    assert.match(runNode(bin(name), '--help'), /--data-dir/);
  assert.match(runInstalledHarness(directory), /\nVALID: the history is linearizable/);
});

test('the job queue of the examples passes a test run in a project that has installed the package', () => {
  copyFileSync(
    join(directory, 'node_modules/raftwright/examples/job-queue.ts'),
    join(directory, 'queue.ts'),
  );
  const args = [
    '-w',
    'queue.ts',
    '--bin',
    'node_modules/.bin/raft-node',
    '--',
    '--machine',
    'queue.ts',
  ];
  assert.match(runInstalledHarness(directory, args), /commands compared: [1-9].*\nVALID/s);
});

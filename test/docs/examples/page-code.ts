/** Extracts and compiles the TypeScript code blocks of a documentation page. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFile, run } from '../../support/process.ts';

/** Returns the TypeScript code blocks of the page `name` in docs/store. */
export function codeOf(name: string): string[] {
  const page = readFileSync(repositoryFile(`docs/store/${name}.md`), 'utf8');
  return [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code = '']) => code);
}

/** Compiles a program under the strictest options, and returns the path of the result. */
export async function compile(name: string, program: string): Promise<string> {
  return (await compileAll(name, { page: program })).page;
}

/** Compiles several programs at once. */
export async function compileAll<Name extends string>(
  name: string,
  programs: Record<Name, string>,
): Promise<Record<Name, string>> {
  // The directory is inside the package, so that imports of 'raftwright' resolve by self-reference.
  const directory = repositoryFile(`dist/${name}-page`);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const results = { ...programs };
  for (const file in programs) {
    writeFileSync(join(directory, `${file}.ts`), programs[file]);
    results[file] = join(directory, 'out', `${file}.js`);
  }
  const options = {
    rootDir: '.',
    outDir: 'out',
    isolatedDeclarations: false,
    declaration: false,
    emitDeclarationOnly: false,
    rewriteRelativeImportExtensions: true,
    noUnusedLocals: false,
  };
  writeFileSync(
    join(directory, 'tsconfig.json'),
    JSON.stringify({ extends: '../../tsconfig.json', compilerOptions: options, include: ['*.ts'] }),
  );
  const compiler = repositoryFile('node_modules/typescript/bin/tsc');
  const { status, stdout } = await run(process.execPath, [compiler, '-p', directory]);
  assert.deepEqual([stdout, status], ['', 0]);
  return results;
}

/** Each example runs as its reader would run it, and prints what examples/README.md shows. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { hangMs, type ProcessResult, repositoryFile, run } from '../../support/process.ts';
import { documentedRunsIn } from './documented-runs.ts';

const documentedRuns = documentedRunsIn('examples/README.md');

const examples = readdirSync(repositoryFile('examples'))
  .filter((name) => name.endsWith('.ts'))
  .map((name) => name.slice(0, -'.ts'.length));

test('examples/README.md lists exactly the existing examples', () => {
  assert.deepEqual(documentedRuns.map(({ name }) => name).sort(), [...examples].sort());
});

for (const { name, command, output } of documentedRuns) {
  test(`example ${name} exits with status 0 and prints the documented output`, {
    timeout: hangMs,
  }, async (t) => {
    const store = mkdtempSync(join(tmpdir(), 'raftwright-examples-'));
    t.after(() => rmSync(store, { recursive: true }));
    const words = command.map((word) =>
      /^(bin|dist|examples)\//.test(word) ? repositoryFile(word) : word,
    );
    if (words[0] === 'node') words[0] = process.execPath;
    // What follows `--` goes to the nodes.
    const end = words.includes('--') ? words.indexOf('--') : words.length;
    const runExample = (...flags: readonly string[]) =>
      run('/bin/sh', ['-c', words.toSpliced(end, 0, ...flags).join(' ')]);
    const runWithTimeLimit = async (seconds: number): Promise<ProcessResult> => {
      const ended = await runExample('--store', store, '--time-limit', `${seconds}`);
      // On a busy host, too few operations may complete for a verdict, or nodes may start too slowly.
      const isTooShort = ended.status === 2 || ended.stdout.includes('did not answer init');
      return isTooShort && seconds < 100 ? runWithTimeLimit(2 * seconds) : ended;
    };
    const { status, stdout, stderr } = await (words[1] === 'test'
      ? runWithTimeLimit(4)
      : runExample());
    assert.match(stdout, output, stderr);
    assert.equal(stderr.replace(/^\S+ n1: (data in|\w+ in term) .*\n/gm, ''), '');
    assert.equal(status, 0);
  });
}

test('examples import only the public exports of the package', () => {
  const files = readdirSync(repositoryFile('examples'), { recursive: true, encoding: 'utf8' });
  for (const file of files.filter((name) => name.endsWith('.ts') && !name.startsWith('.'))) {
    const text = readFileSync(repositoryFile(`examples/${file}`), 'utf8');
    for (const [, from = ''] of text.matchAll(/ from '([^']+)'/g)) {
      assert.match(from, /^(node:|raftwright$|raftwright\/)/, `${file} imports ${from}`);
    }
  }
});

test('the replicated counter example fits into twenty lines', () => {
  const text = readFileSync(repositoryFile('examples/counter.ts'), 'utf8');
  const code = text.split('\n').filter((line) => !/^\s*(\/\/.*|\/?\*.*)?$/.test(line));
  assert.ok(code.length <= 20, `${code.length} lines`);
});

/**
 * `make unit`: runs all tests. Those of a folder that need no process of their own share one, because
 * starting a process takes longer than most test files.
 */

import { readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from 'node:test';
import { fileURLToPath } from 'node:url';
import { isDeep } from './deep.ts';
import report from './reporter.ts';

const here = fileURLToPath(new URL('.', import.meta.url));

/** The folders whose tests share a process. */
const shared: readonly string[] = [
  'common',
  'lab/checker',
  'lab/checker/transactions',
  'lab/exploration',
  'lab/recorded',
  'lab/scenario',
  'lab/shrinking',
  'lab/simulation',
  'lab/specification',
  'lab/workloads',
  'machine',
  'maelstrom',
  'observe/metrics',
  'package',
  'raft',
  'replica',
  'rpc',
  'scenarios',
  'store/mvcc',
];

/** These take longest, so they begin first. */
const longest: readonly string[] = [
  'lab/store/run',
  'lab/testbed',
  'package',
  'lab/theatre',
  'lab/pages',
  'guide',
];

const files = readdirSync(here, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.js') && (isDeep || !file.endsWith('.deep.test.js')))
  .sort();

/** Writes a file that imports all tests of a folder. */
function together(folder: string): string {
  const path = join(here, folder, 'all.js');
  const names = files
    .filter((file) => dirname(file) === folder)
    .map((file) => file.slice(folder.length + 1));
  writeFileSync(path, names.map((name) => `await import('./${name}');\n`).join(''));
  return path;
}

const rank = (path: string): number => {
  const at = longest.findIndex((folder) => path.startsWith(join(here, folder)));
  return at < 0 ? longest.length : at;
};

const alone = files
  .filter((file) => !shared.includes(dirname(file)))
  .map((file) => join(here, file));
const all = [...shared.map(together), ...alone].sort((a, b) => rank(a) - rank(b));

// With this variable, Node.js parses all root certificates at each start, which triples its cost. Tests start
// many processes, and only deep ones reach a registry.
if (!isDeep) delete process.env['NODE_EXTRA_CA_CERTS'];

run({ files: all, concurrency: 3 })
  .on('test:fail', () => {
    process.exitCode = 1;
  })
  .compose(report)
  .pipe(process.stdout);

/**
 * `node dist/test/run.js [unit|integration|deep]` runs a suite of tests. Those of a folder that need no
 * process of their own share one, because starting a process takes longer than most test files.
 */

import { readdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { run } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import { fileURLToPath } from 'node:url';
import { repositoryFile } from './process.ts';
import { report } from './reporter.ts';
import { filesOf, suites } from './suites.ts';

const suite = suites.find((name) => name === (process.argv[2] ?? 'unit'));
if (suite === undefined) throw new Error(`the suite must be one of ${suites.join(', ')}`);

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
  'lab/exploration',
  'lab/simulation',
  'museum',
  'lab/testbed',
  'package',
  'lab/theatre',
  'lab/pages',
  'guide',
];

const compiled = readdirSync(here, { recursive: true, encoding: 'utf8' });
const files = filesOf(suite, compiled.filter((file) => file.endsWith('.test.js')).sort());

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
const folders = shared.filter((folder) => files.some((file) => dirname(file) === folder));
const all = [...folders.map(together), ...alone].sort((a, b) => rank(a) - rank(b));

// With this variable, Node.js parses all root certificates at each start, which triples its cost. Tests start
// many processes, and none reaches a registry.
delete process.env['NODE_EXTRA_CA_CERTS'];
if (suite !== 'unit') {
  process.env['DEEP'] = '1';
  process.env['PATH'] = `${repositoryFile('test/etcd/bin')}${delimiter}${process.env['PATH']}`;
}
// With twelve rounds, each kind of fault meets each member once.
if (suite === 'integration') process.env['CHAOS_ROUNDS'] = '12';

run({ files: all, concurrency: 3 })
  .on('test:fail', () => {
    process.exitCode = 1;
  })
  .compose((events: AsyncIterable<TestEvent>) => report(events, suite !== 'integration'))
  .pipe(process.stdout);

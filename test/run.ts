/** `node test/run.ts test|integration|deep [FOLDER|FILE…]` runs a tier of tests, or a part of it. */

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, type } from 'node:os';
import { delimiter, join } from 'node:path';
import { repositoryFile } from './support/process.ts';
import { killDescendants } from './support/runner/descendants.ts';
import { partOf, parts } from './support/runner/parts.ts';
import { runFiles } from './support/runner/run-files.ts';
import { batchesOf, select, type TestFile, type Tier, tiers } from './support/runner/selection.ts';

/** Timeout per file: over ten times the duration of the tier's slowest file. `LIMIT` overrides it. */
const limitSeconds: Record<Tier, number> = { test: 120, integration: 1800, deep: 14_400 };

function refuse(reason: string): never {
  console.error(reason);
  process.exit(2);
}

/** Whether a test may be skipped for this reason. On Linux, only a lack of root, or of what `make laptop` hides. */
function maySkip(reason: string): boolean {
  if (type() !== 'Linux' || reason.startsWith('it needs root')) return true;
  return /\/proc|Linux/.test(reason) && !existsSync('/proc/self');
}

function testFiles(): TestFile[] {
  return readdirSync(repositoryFile('test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts') && !path.includes('node_modules'))
    .sort()
    .map((path) => ({ path, text: readFileSync(repositoryFile(`test/${path}`), 'utf8') }));
}

function prepareEnvironment(tier: Tier): void {
  const { env } = process;
  env['QUICK'] = tier === 'test' ? '1' : '0';
  env['DEEP'] = tier === 'deep' ? '1' : '0';
  if (tier !== 'test')
    env['PATH'] = `${repositoryFile('test/support/etcd/bin')}${delimiter}${env['PATH']}`;
  env['NODE_COMPILE_CACHE'] = repositoryFile('.cache/node');
  // With this variable, Node.js parses all root certificates at each start, which triples its cost. Tests start
  // many processes, and none reaches a registry.
  delete env['NODE_EXTRA_CA_CERTS'];
  // A failed test may leave files behind. The name is short, because Unix socket paths have a length limit.
  const temporary = mkdtempSync(join(tmpdir(), 'rw'));
  env['TMPDIR'] = temporary;
  process.on('exit', killDescendants);
  process.on('exit', () => rmSync(temporary, { recursive: true, force: true, maxRetries: 3 }));
  process.on('SIGINT', () => process.exit(130));
  process.on('SIGTERM', () => process.exit(143));
}

const [name, ...only] = process.argv.slice(2);
const tier =
  tiers.find((tier) => tier === name) ?? refuse(`The tier must be one of: ${tiers.join(', ')}`);
const limit = Number(process.env['LIMIT'] || limitSeconds[tier]);
if (!(limit > 0 && limit <= 1e6)) refuse('LIMIT must be a number of seconds, from 1 to 1000000');
const part = process.env['PART'] || null;
if (part !== null && !parts.includes(part)) refuse(`PART must be one of: ${parts.join(', ')}`);
if (part !== null && only.length > 0) refuse('PART and ONLY cannot be used together');
const files = testFiles().filter(({ path }) => part === null || partOf(path) === part);
const selection = select(tier, only, files);
if (selection.kind === 'refused') refuse(selection.reason);

prepareEnvironment(tier);
const batches = batchesOf(files.filter(({ path }) => selection.paths.includes(path)));
const times = await runFiles(
  batches.map((batch) => batch.map(({ path }) => repositoryFile(`test/${path}`))),
  { limitSeconds: limit, maySkip },
);
const lines = times
  .toSorted((a, b) => b.seconds - a.seconds)
  .map(({ file, seconds }) => `${seconds.toFixed(1)} s\t${file}\n`);
writeFileSync(repositoryFile('dist/test-times.txt'), lines.join(''));

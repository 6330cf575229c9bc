/**
 * Runs the CLI with a seeded bug:
 *
 *     node test/docs/guide/raftwright.ts --exhibit N COMMAND [flags]
 *
 * Features that need other build outputs do not work here: HTML pages, and running several seeds in parallel.
 */

import { importWith } from './mutant-runner.ts';
import { seededBugOf } from './seeded-bugs.ts';

const [flag, number, ...args] = process.argv.slice(2);
if (flag !== '--exhibit') throw new Error('Usage: raftwright.js --exhibit N COMMAND [flags]');
const bug = seededBugOf(Number(number));
const module = await importWith(bug, 'src/main.ts');
if (module === null) throw new Error(`src/${bug.file} is not part of the CLI bundle`);
const main = module['main'] as (args: readonly string[]) => Promise<number>;
process.exitCode = await main(args);

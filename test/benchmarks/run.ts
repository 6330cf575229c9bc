/**
 * `make bench`: runs all benchmarks, or the named ones, and replaces their sections of
 * docs/benchmarks.md and the table in README.md. The other sections are not generated, and stay.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem, type } from 'node:os';
import { availability } from './availability.ts';
import type { Benchmark } from './benchmark.ts';
import { bulk } from './bulk.ts';
import { checker } from './checker.ts';
import { core } from './core.ts';
import { engine } from './engine.ts';
import { etcdRaft } from './etcd-raft.ts';
import { failover } from './failover.ts';
import { growth } from './growth.ts';
import { http } from './http.ts';
import { latency } from './latency.ts';
import { library } from './library.ts';
import { loop } from './loop.ts';
import { networks } from './networks.ts';
import { nodes } from './nodes.ts';
import { overload } from './overload.ts';
import { withMarkedText, withSection } from './page.ts';
import { restart } from './restart.ts';
import { rpc } from './rpc.ts';
import { samples } from './samples.ts';
import { saturated } from './saturated.ts';
import { scale } from './scale.ts';
import { sizes } from './sizes.ts';
import { steady } from './steady.ts';
import { store } from './store.ts';
import { workloads } from './workloads.ts';

/** The benchmarks that have a section on the page, in its order. */
const published: readonly Benchmark[] = [
  etcdRaft,
  failover,
  sizes,
  library,
  store,
  bulk,
  overload,
  engine,
];

/** The results of the additional benchmarks are only printed. */
const benchmarks: readonly Benchmark[] = [
  ...published,
  nodes,
  availability,
  samples,
  http,
  steady,
  growth,
  restart,
  networks,
  workloads,
  latency,
  saturated,
  core,
  loop,
  scale,
  rpc,
  checker,
];

/** Describes the machine and the commit. */
function describeRun(): string {
  const [cpu] = cpus();
  const describe = ['describe', '--always', '--dirty', '--exclude', '*'];
  const commit = execFileSync('git', describe).toString().trim();
  const machine = `${cpus().length} × ${cpu?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB`;
  return `${machine}, ${type()}, Node.js ${process.version}, commit ${commit}`;
}

function edit(file: string, change: (page: string) => string): void {
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

const requestedNames = process.argv.slice(2);
const unknown = requestedNames.filter(
  (name) => !benchmarks.some((benchmark) => benchmark.name === name),
);
if (unknown.length > 0) {
  const known = benchmarks.map(({ name }) => name).join(', ');
  process.stderr.write(`unknown benchmark: ${unknown.join(', ')}; expected one of ${known}\n`);
  process.exit(254);
}
const print = (line: string): void => void process.stderr.write(`${line}\n`);
// Before the measurements, because the working tree may change while they run.
const run = describeRun();
const isFullRun = requestedNames.length === 0;
for (const { name, title, missingDependency, measure } of benchmarks) {
  if (!isFullRun && !requestedNames.includes(name)) continue;
  print(`--- ${name}`);
  const missing = missingDependency?.() ?? null;
  if (missing !== null) {
    print(`skipped: ${missing}`);
    if (!isFullRun) process.exitCode = 254;
    continue;
  }
  const startMs = performance.now();
  const result = await measure(print);
  print(`--- ${name} took ${Math.round((performance.now() - startMs) / 1000)} s`);
  const { text, readme } = typeof result === 'string' ? { text: result, readme: null } : result;
  const command = `make bench ARGS=${name}`;
  const section = `## ${title}\n\n\`${command}\`, on ${run}.\n\n${text.trim()}\n`;
  // Save the results now, so that they are not lost if a later benchmark fails.
  process.stdout.write(`${section}\n`);
  if (published.some((benchmark) => benchmark.name === name))
    edit('docs/benchmarks.md', (page) => withSection(page, section));
  if (readme !== null) edit('README.md', (page) => withMarkedText(page, command, readme));
}

/**
 * `make bench`: runs all benchmarks, or the named ones, and replaces their sections of
 * docs/benchmarks.md. The introduction and the other sections are not generated, and stay.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, release, totalmem, type } from 'node:os';
import { availability } from './availability.ts';
import type { Benchmark } from './benchmark.ts';
import { checker } from './checker.ts';
import { closedLoop } from './closed-loop.ts';
import { core } from './core.ts';
import { engine } from './engine.ts';
import { failover } from './failover.ts';
import { growth } from './growth.ts';
import { http } from './http.ts';
import { latency } from './latency.ts';
import { loop } from './loop.ts';
import { maelstrom } from './maelstrom.ts';
import { networks } from './networks.ts';
import { nodes } from './nodes.ts';
import { overload } from './overload.ts';
import { withRun, withSection } from './page.ts';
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
  maelstrom,
  closedLoop,
  nodes,
  failover,
  availability,
  sizes,
  samples,
  http,
  store,
  steady,
  overload,
  growth,
  restart,
  networks,
  engine,
];

/** The results of the additional benchmarks are only printed. */
const benchmarks: readonly Benchmark[] = [
  ...published,
  workloads,
  latency,
  saturated,
  core,
  loop,
  scale,
  rpc,
  checker,
];

const pageFile = 'docs/benchmarks.md';

/** Describes the commit and the machine as a Markdown list. */
function describeRun(): string {
  const [cpu] = cpus();
  const describe = ['describe', '--always', '--dirty', '--exclude', '*'];
  const commit = execFileSync('git', describe).toString().trim();
  return `- Commit: ${commit}
- Machine: ${cpus().length} × ${cpu?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()} ${release()}, Node.js ${process.version}`;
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
const sections: string[] = [];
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
  const text = (await measure(print)).trim();
  print(`--- ${name} took ${Math.round((performance.now() - startMs) / 1000)} s`);
  const runHeader = isFullRun ? '' : `${run}\n\n`;
  const section = `## ${title}\n\n\`make bench ARGS=${name}\`\n\n${runHeader}${text}\n`;
  // Print the section now, so that it is not lost if a later benchmark fails.
  process.stdout.write(`${section}\n`);
  if (published.some((benchmark) => benchmark.name === name)) sections.push(section);
}
const page = readFileSync(pageFile, 'utf8');
writeFileSync(pageFile, sections.reduce(withSection, isFullRun ? withRun(page, run) : page));

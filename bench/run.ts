/**
 * `make bench`: measures everything and writes docs/benchmarks.md. With names of benchmarks, measures
 * those and replaces only their sections.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, release, totalmem, type } from 'node:os';
import { availability } from './availability.ts';
import type { Benchmark } from './benchmark.ts';
import { checker } from './checker.ts';
import { core } from './core.ts';
import { engine } from './engine.ts';
import { failover } from './failover.ts';
import { growth } from './growth.ts';
import { http } from './http.ts';
import { latency } from './latency.ts';
import { loop } from './loop.ts';
import { nodes } from './nodes.ts';
import { withSection } from './page.ts';
import { rpc } from './rpc.ts';
import { saturated } from './saturated.ts';
import { scale } from './scale.ts';
import { sizes } from './sizes.ts';
import { store } from './store.ts';
import { workloads } from './workloads.ts';

const benchmarks: readonly Benchmark[] = [
  availability,
  workloads,
  sizes,
  failover,
  latency,
  nodes,
  saturated,
  http,
  core,
  loop,
  checker,
  scale,
  rpc,
  store,
  growth,
  engine,
];

const pageFile = 'docs/benchmarks.md';

/** The commit and the machine, as a list. */
function describeRun(): string {
  const [cpu] = cpus();
  const describe = ['describe', '--always', '--dirty', '--exclude', '*'];
  const commit = execFileSync('git', describe).toString().trim();
  return `- Commit: ${commit}
- Machine: ${cpus().length} × ${cpu?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()} ${release()}, Node.js ${process.version}`;
}

function head(run: string): string {
  return `# Benchmarks

\`make bench\` measured the figures of this page in one run, unless a section names its own:

${run}

Machines differ, and the speed of a shared virtual machine can halve from one minute to the next. So compare each
figure with the bound or the peer beside it. A *bound* is the best that any program could reach, or a bare program
that does only the necessary work. The command under a heading repeats that section.
`;
}

const wanted = process.argv.slice(2);
const unknown = wanted.filter((name) => !benchmarks.some((benchmark) => benchmark.name === name));
if (unknown.length > 0) {
  const known = benchmarks.map(({ name }) => name).join(', ');
  process.stderr.write(`no such benchmark: ${unknown.join(', ')}; there are ${known}\n`);
  process.exit(254);
}
const print = (line: string): void => void process.stderr.write(`${line}\n`);
// Before the measurements, because the working tree may change while they run.
const run = describeRun();
const isWhole = wanted.length === 0;
const sections: string[] = [];
for (const { name, title, measure } of benchmarks) {
  if (!isWhole && !wanted.includes(name)) continue;
  print(`--- ${name}`);
  const startMs = performance.now();
  const text = (await measure(print)).trim();
  print(`--- ${name} took ${Math.round((performance.now() - startMs) / 1000)} s`);
  const ownRun = isWhole ? '' : `${run}\n\n`;
  const section = `## ${title}\n\n\`make bench ARGS=${name}\`\n\n${ownRun}${text}\n`;
  // At once, so that it is not lost if a later benchmark fails.
  process.stdout.write(`${section}\n`);
  sections.push(section);
}
const page = isWhole ? head(run) : readFileSync(pageFile, 'utf8');
writeFileSync(pageFile, sections.reduce(withSection, page));

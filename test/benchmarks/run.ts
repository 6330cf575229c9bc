/**
 * `make bench`: measures everything and writes docs/benchmarks.md. With names of benchmarks, prints
 * those and writes nothing.
 */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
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

function head(): string {
  const [cpu] = cpus();
  const describe = ['describe', '--always', '--dirty', '--exclude', '*'];
  const commit = execFileSync('git', describe).toString().trim();
  return `# Benchmarks

\`make bench\` measured all figures of this page in one run:

- Commit: ${commit}
- Machine: ${cpus().length} × ${cpu?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()} ${release()}, Node.js ${process.version}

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
const sections: string[] = wanted.length === 0 ? [head()] : [];
for (const { name, title, measure } of benchmarks) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  print(`--- ${name}`);
  const startMs = performance.now();
  const text = (await measure(print)).trim();
  print(`--- ${name} took ${Math.round((performance.now() - startMs) / 1000)} s`);
  const section = `## ${title}\n\n\`make bench ARGS=${name}\`\n\n${text}\n`;
  // At once, so that it is not lost if a later benchmark fails.
  process.stdout.write(`${section}\n`);
  sections.push(section);
}
if (wanted.length === 0) writeFileSync('docs/benchmarks.md', sections.join('\n'));

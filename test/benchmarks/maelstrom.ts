/** Compares `bin/lin-kv` with other nodes under the real Maelstrom, from few clients to saturation. */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { UsageError } from '../../src/cli/exit-status.ts';
import {
  checkDependencies,
  findMaelstrom,
} from '../../src/lab/cli/maelstrom-presets/installation.ts';
import { readMaelstromOutcome } from '../../src/lab/cli/maelstrom-presets/maelstrom-outcome.ts';
import type { Results } from '../../src/lab/cli/maelstrom-presets/outcome.ts';
import { RunFiles } from '../../src/lab/run/recorded/files.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, formatRange, median, table } from './benchmark.ts';

const rounds = 3;
const timeLimitSeconds = 20;

/** The Ruby Raft crashes a test if a vote request reaches one of its nodes before `init` does. */
const maxAttempts = 20;

const operations = {
  name: 'operations',
  digits: 0,
  of: (results: Results) => results.operations?.count,
};
const latency = {
  name: 'median latency, ms',
  digits: 1,
  of: (results: Results) => results.latencyMs?.median,
};

const loads = [
  { name: 'few clients', flags: '--node-count 3 --rate 2000 --concurrency 2n', metric: operations },
  { name: 'fixed rate', flags: '--node-count 5 --rate 100 --concurrency 4n', metric: latency },
  { name: 'saturation', flags: '--node-count 5 --rate 2000 --concurrency 10n', metric: operations },
];

/** Maelstrom's release has its demos beside its script. */
function rubyRaft(): string {
  return join(dirname(realpathSync(findMaelstrom(process.env))), 'demo', 'ruby', 'raft.rb');
}

export const maelstrom: Benchmark = {
  name: 'maelstrom',
  title: 'Under the real Maelstrom',
  missingDependency() {
    try {
      checkDependencies(process.env);
      return existsSync(rubyRaft()) ? null : `Maelstrom's Ruby Raft is missing: ${rubyRaft()}`;
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      return error.message;
    }
  },
  async measure(print) {
    const bins = [
      repositoryFile('bin/lin-kv'),
      repositoryFile('examples/bin/minimal-node'),
      rubyRaft(),
    ];
    const rows = [['load', 'flags', 'result', '`bin/lin-kv`', 'the minimal node', 'Ruby Raft']];
    for (const { name, flags, metric } of loads) {
      const programs = bins.map((bin) => ({ bin, values: [] as number[] }));
      for (let round = 0; round < rounds; round++) {
        for (const { bin, values } of programs) {
          const results = runUntilComplete(bin, flags);
          const value = metric.of(results) ?? Number.NaN;
          values.push(value);
          print(
            `${name}  ${bin}  ${metric.name}: ${value}  ${results.messagesPerOperation} messages/op`,
          );
        }
      }
      const cells = programs.map(
        ({ values }) =>
          `${formatNumber(median(values), metric.digits)} (${formatRange(values, metric.digits)})`,
      );
      rows.push([name, `\`${flags}\``, metric.name, ...cells]);
    }
    return `This benchmark needs Ruby and [Maelstrom](../maelstrom/README.md#install-and-run), and takes 20 minutes. It runs
\`maelstrom test -w lin-kv --time-limit ${timeLimitSeconds}\` with \`bin/lin-kv\`, [the minimal node](learn/guide/building-a-node.md) and the Ruby Raft of
Maelstrom's tutorial in turn. Each cell has the median and the range of ${rounds} valid runs.

${table(rows)}

At saturation, Maelstrom itself uses most of the CPU time. On two cores, it carries at most 4,000 to 5,000 messages per second.`;
  },
};

/** @throws Error unless a run completes and is valid */
function runUntilComplete(bin: string, flags: string): Results {
  for (let attempt = 1; ; attempt++) {
    const results = run(bin, flags);
    if (results.verdict === 'valid') return results;
    if (results.verdict !== 'aborted' || bin !== rubyRaft() || attempt === maxAttempts)
      throw new Error(`${bin} ${flags}: ${results.verdict}: ${results.reasons.join('; ')}`);
  }
}

function run(bin: string, flags: string): Results {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  const test = ['test', '-w', 'lin-kv', '--bin', bin, '--time-limit', String(timeLimitSeconds)];
  // Maelstrom logs every operation, and reading that output would take CPU time from the run.
  spawnSync(findMaelstrom(process.env), [...test, ...flags.split(' ')], {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const { results } = readMaelstromOutcome(new RunFiles(join(directory, 'store', 'latest')));
  rmSync(directory, { recursive: true });
  return results;
}

/** A run of the lin-kv workload under the real Maelstrom, with a temporary directory. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../src/cli/exit-status.ts';
import {
  checkDependencies,
  findMaelstrom,
} from '../../src/lab/cli/maelstrom-presets/installation.ts';
import { readMaelstromOutcome } from '../../src/lab/cli/maelstrom-presets/maelstrom-outcome.ts';
import { RunFiles } from '../../src/lab/run/recorded/files.ts';

export interface MaelstromRunResults {
  readonly operations: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  /** Messages between servers. */
  readonly messagesPerOperation: number;
}

/** Describes how to install Maelstrom or a program that it needs, or returns null if all are installed. */
export function missingMaelstrom(): string | null {
  try {
    findMaelstrom(process.env);
    checkDependencies(process.env);
    return null;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return error.message;
  }
}

/** @throws Error unless the run completes and is valid. The files of such a run are kept. */
export function runMaelstrom(bin: string, flags: string): MaelstromRunResults {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  const args = ['test', '-w', 'lin-kv', '--bin', bin, ...flags.split(' ')];
  // Maelstrom logs every operation, and reading that output would take CPU time from the run.
  spawnSync(findMaelstrom(process.env), args, {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const { results } = readMaelstromOutcome(new RunFiles(join(directory, 'store', 'latest')));
  const { verdict, reasons, operations, latencyMs, messagesPerOperation } = results;
  const fail = (problem: string): Error =>
    new Error(`${bin} ${flags}: ${problem}; see ${directory}`);
  if (verdict !== 'valid') throw fail([verdict, ...reasons].join(': '));
  if (operations === null || latencyMs === null || messagesPerOperation === null)
    throw fail('the results lack operations, latencies or message counts');
  rmSync(directory, { recursive: true });
  return {
    operations: operations.count,
    medianMs: latencyMs.median,
    p99Ms: latencyMs.p99,
    messagesPerOperation,
  };
}

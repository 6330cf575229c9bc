/** Builds the command that runs a preset under Maelstrom or the test harness. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../cli/exit-status.ts';
import { packageFile } from '../../../common/package-file.ts';
import type { Command } from '../../run/process/subprocess.ts';
import type { Environment } from './installation.ts';
import type { Preset } from './preset.ts';
import type { Selection } from './selection.ts';

const repository = packageFile('');

/** The path of the raftwright CLI. `bin/` is next to `maelstrom/` in every installation. */
export const raftwright: string = join(repository, 'bin', 'raftwright');

/** Returns a preset's flags, followed by the user's overrides. */
export function flagsOf(preset: Preset, { extraFlags }: Selection): readonly string[] {
  return [...preset.flags, ...extraFlags];
}

/**
 * Builds the command line for a preset. `maelstrom` is the path of Maelstrom's script, or null to use the test harness.
 *
 * @throws UsageError when the node program is missing
 */
export function commandOf(
  preset: Preset,
  selection: Selection,
  maelstrom: string | null,
  env: Environment,
): Command {
  const { workload } = preset;
  const flags = flagsOf(preset, selection);
  const machine = workload === 'lin-kv' ? [] : ['--machine', workload];
  const nodeArguments = [...machine, ...selection.nodeArguments];
  const program = preset.program ?? (workload === 'lin-kv' ? 'lin-kv' : 'raft-node');
  const bin = join(repository, 'bin', program);
  if (!existsSync(bin)) throw new UsageError(`the node program is missing: ${bin}`);
  const test = ['test', '-w', workload, '--bin', bin, ...flags];
  if (nodeArguments.length > 0) test.push('--', ...nodeArguments);
  return {
    file: maelstrom ?? process.execPath,
    args: maelstrom === null ? [raftwright, ...test] : test,
    env,
  };
}

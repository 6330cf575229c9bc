/** The flags that only the executables have: `raft-node` (any workload) and `lin-kv` (one workload). */

import { UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { version } from '../../common/version.ts';
import { flagOptions, flagsHelp } from '../node-flags.ts';
import { isModulePath } from '../workload-module.ts';
import { workloadNames as names } from '../workloads/index.ts';

export type NodeProgram = 'raft-node' | 'lin-kv';

const raftNodeHelp = `Usage: raft-node --machine NAME|FILE [flags]

A node for one of Maelstrom's workloads, or for your own: reads requests from stdin, writes replies to
stdout, and replicates a state machine with Raft. Maelstrom or \`raftwright test\` normally starts it.

      --machine NAME        the workload to serve; the same on all nodes. One of
                            ${names.slice(0, 5).join(', ')},
                            ${names.slice(5).join(', ')}
      --machine FILE        a .ts or .js module whose default export is your own workload; see
                            docs/maelstrom/machines.md
      --version

`;

const linKvHelp = `Usage: lin-kv [flags]

A node for Maelstrom's lin-kv workload: reads requests from stdin, writes replies to stdout, and
replicates with Raft. It is normally started by Maelstrom or \`raftwright test\`. It is short for
\`raft-node --machine lin-kv\`; raft-node also serves other workloads.

      --version

`;

export interface ProgramFlags {
  /** The name or the file of the workload. */
  readonly machine: string;
  /** The other arguments, for `serveWorkload`. */
  readonly args: readonly string[];
}

/**
 * Returns the flags, or the text to print for `--help` or `--version`.
 *
 * @throws UsageError
 */
export function parseProgramFlags(
  program: NodeProgram,
  args: readonly string[],
): ProgramFlags | string {
  const { values } = parseFlags({
    args: [...args],
    options: { ...flagOptions, machine: { type: 'string' }, version: { type: 'boolean' } },
  });
  if (values.help) return (program === 'raft-node' ? raftNodeHelp : linKvHelp) + flagsHelp;
  if (values.version) return `${program} of raftwright ${version}\n`;
  const isMachineFlag = (arg: string, at: number): boolean =>
    /^--machine(=|$)/.test(arg) || args[at - 1] === '--machine';
  const machine = machineOf(program, values.machine);
  return { machine, args: args.filter((arg, at) => !isMachineFlag(arg, at)) };
}

function machineOf(program: NodeProgram, machineFlag: string | undefined): string {
  if (program === 'lin-kv' && machineFlag !== undefined) {
    throw new UsageError('--machine is only supported by raft-node, not by lin-kv');
  }
  const name = program === 'lin-kv' ? program : machineFlag;
  const choices = `one of ${names.join(', ')}, or a .ts or .js file`;
  if (name === undefined) throw new UsageError(`--machine is required: ${choices}`);
  if (names.includes(name) || isModulePath(name)) return name;
  throw new UsageError(`--machine must be ${choices}; not ${JSON.stringify(name)}`);
}

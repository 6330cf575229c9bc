/** The command line of `maelstrom/run`. */

import { UsageError } from '../../../cli/exit-status.ts';
import type { Preset } from './preset.ts';
import { estimateSeconds, flagValue, groups, presets } from './presets.ts';

export const help = `Usage: maelstrom/run PRESET … [flags] [-- MAELSTROM FLAGS [-- NODE ARGUMENTS]]

Runs presets under Maelstrom, one after the other. Checks the results of each run and the messages
about nodes in Maelstrom's log. PRESET may also be the name of a group. Results go to store/ in the
current directory.

      --list       list the presets and groups, with their flags
      --bench      run them with raftwright test instead, which needs no Java
      --verbose    show all output of Maelstrom; default: only when it fails

Maelstrom is found through the variable MAELSTROM, which is the path of its script or of the
script's directory, and otherwise as maelstrom on PATH.

Exit status: 0 all runs passed, 1 a run failed, 130 interrupted, 254 invalid flags or a missing
dependency. Some presets require total availability, which Raft cannot provide. A run that fails
only for this reason is marked LIMIT, and causes status 1 only if you name its preset explicitly.
`;

export interface Selection {
  readonly kind: 'run';
  readonly chosen: readonly SelectedPreset[];
  readonly useHarness: boolean;
  readonly isVerbose: boolean;
  /** Extra Maelstrom flags from the user. They are appended to the preset's flags and override them. */
  readonly extraFlags: readonly string[];
  readonly nodeArguments: readonly string[];
}

export interface SelectedPreset {
  readonly preset: Preset;
  /** Whether the user named the preset explicitly, rather than through a group. */
  readonly isNamed: boolean;
}

/**
 * Returns the selection, or a message to print instead of running anything.
 *
 * @throws UsageError
 */
export function parseSelection(args: readonly string[]): Selection | string {
  const [ownArgs, ...rest] = splitAt(args, '--');
  const [extraFlags = [], ...nodeArguments] = rest;
  const flags = ownArgs?.filter((word) => word.startsWith('-')) ?? [];
  const names = ownArgs?.filter((word) => !word.startsWith('-')) ?? [];
  for (const flag of flags) {
    if (['--help', '-h'].includes(flag)) return help;
    if (flag === '--list') return describePresets();
    if (!['--bench', '--verbose'].includes(flag)) {
      throw new UsageError(
        `unknown flag: ${flag}; Maelstrom flags go after --, and node flags after a second --, as in maelstrom/run hard -- --time-limit 20 -- --lease-reads`,
      );
    }
  }
  for (const flag of ['-w', '--workload', '--bin']) {
    if (flagValue(extraFlags, flag) !== null) {
      throw new UsageError(
        `${flag} is set by the preset; to change it, call maelstrom test directly`,
      );
    }
  }
  if (names.length === 0) throw new UsageError('a preset is required; see maelstrom/run --list');
  return {
    kind: 'run',
    chosen: expandPresetNames(names),
    useHarness: flags.includes('--bench'),
    isVerbose: flags.includes('--verbose'),
    extraFlags,
    // Any `--` after the first two is passed to the node.
    nodeArguments: nodeArguments.flatMap((part, at) => (at === 0 ? part : ['--', ...part])),
  };
}

function splitAt(words: readonly string[], separator: string): string[][] {
  const parts: string[][] = [[]];
  for (const word of words) {
    if (word === separator) parts.push([]);
    else parts.at(-1)?.push(word);
  }
  return parts;
}

/** Expands names to presets, in command-line order and without duplicates. */
function expandPresetNames(names: readonly string[]): SelectedPreset[] {
  const chosen = new Map<string, SelectedPreset>();
  for (const name of names) {
    const group = groups.find((candidate) => candidate.name === name);
    for (const each of group?.presets ?? [name]) {
      const preset = presets.find((candidate) => candidate.name === each);
      if (preset === undefined) {
        throw new UsageError(`unknown preset: ${each}; see maelstrom/run --list`);
      }
      const isNamed = group === undefined || chosen.get(each)?.isNamed === true;
      chosen.set(each, { preset, isNamed });
    }
  }
  return [...chosen.values()];
}

function describePresets(): string {
  const lines = presets.map(
    ({ name, description, workload, flags, needsTotalAvailability }) =>
      `${name.padEnd(20)} ${description}${needsTotalAvailability ? '; expected to fail with Raft' : ''}\n${' '.repeat(21)}-w ${workload} ${flags.join(' ')}`,
  );
  const groupLines = groups.map(({ name, presets: members }) => {
    const seconds = members
      .flatMap((member) => presets.filter((candidate) => candidate.name === member))
      .reduce((sum, member) => sum + estimateSeconds(member), 0);
    const which = name === 'all' ? 'every preset' : members.join(' ');
    return `${name.padEnd(20)} about ${Math.ceil(seconds / 60)} minutes: ${which}`;
  });
  return `${lines.join('\n')}\n\nGroups:\n\n${groupLines.join('\n')}\n`;
}

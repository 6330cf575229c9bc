/** The command line of `raftwright course check`. */

import { UsageError } from '../../cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../cli/flags.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import { wholeCluster } from '../teach/course/cluster/stage.ts';
import { cliCommand } from '../teach/course/files.ts';
import type { Stage } from '../teach/course/stage.ts';
import { stages } from '../teach/course/stages.ts';
import { parseSeeds } from './seed-flags.ts';

export interface CheckFlags {
  /** The program and its arguments. */
  readonly commandLine: readonly string[];
  readonly stages: readonly Stage[];
  readonly hints: number;
  readonly showsStderr: boolean;
  readonly hangSeconds: number;
  readonly diagram: string | null;
  /** Builds the command line that repeats this check with additional flags. */
  rerunCommand(flags: string): string;
}

const options = {
  stage: { type: 'string' },
  'up-to': { type: 'string' },
  extras: { type: 'boolean', default: false },
  hint: { type: 'string' },
  stderr: { type: 'boolean', default: false },
  seed: { type: 'string' },
  seeds: { type: 'string' },
  diagram: { type: 'string' },
  'hang-timeout': { type: 'string' },
} as const;

export function readCheckFlags(args: readonly string[]): CheckFlags {
  const { values, positionals: commandLine } = parse(args);
  const last = stages.at(-1)?.number ?? 0;
  const only = values.stage === undefined ? null : integerFlag('stage', values.stage, 0, last);
  const upTo =
    values['up-to'] === undefined ? null : integerFlag('up-to', values['up-to'], 0, last);
  if ([only !== null, upTo !== null, values.extras].filter(Boolean).length > 1) {
    throw new UsageError('--stage, --up-to and --extras are mutually exclusive');
  }
  const isChosen = ({ number, isOptional }: Stage): boolean =>
    only !== null ? number === only : upTo !== null ? number <= upTo : values.extras || !isOptional;
  const chosen = stages.filter(isChosen);
  const hasSeeds = values.seed !== undefined || values.seeds !== undefined;
  const seededStage = wholeCluster(hasSeeds ? parseSeeds(values.seed, values.seeds) : undefined);
  const defaultSeedStage = chosen.find(({ number }) => number === seededStage.number);
  if (hasSeeds && defaultSeedStage === undefined) {
    throw new UsageError(
      `--seed and --seeds apply only to stage ${seededStage.number}, which is not selected`,
    );
  }
  const preservedFlags = (['seed', 'seeds', 'hang-timeout', 'diagram'] as const).flatMap((name) => {
    const value = values[name];
    return value === undefined ? [] : [`--${name} ${shellQuote(value)}`];
  });
  const program = commandLine.map(shellQuote);
  return {
    commandLine,
    stages: chosen.map((stage) => (stage === defaultSeedStage ? seededStage : stage)),
    hints: integerFlag('hint', values.hint ?? '0', 0, 100),
    showsStderr: values.stderr,
    hangSeconds: integerFlag('hang-timeout', values['hang-timeout'] ?? '30', 1, 86_400),
    diagram: values.diagram ?? null,
    rerunCommand(flags) {
      const isCommand = commandLine.length > 1 || commandLine[0]?.startsWith('-') === true;
      const rest = isCommand
        ? [...preservedFlags, flags, '--', ...program]
        : [...program, ...preservedFlags, flags];
      return [cliCommand(), 'course check', ...rest].join(' ');
    },
  };
}

function parse(args: readonly string[]) {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  // parseArgs does not support optional flag values, so rewrite a bare --hint as --hint=1.
  const normalizedArgs = args.map((arg, at) =>
    at < end && arg === '--hint' && !/^\d+$/.test(args[at + 1] ?? '') ? '--hint=1' : arg,
  );
  try {
    return parseFlags({ args: normalizedArgs, allowPositionals: true, options });
  } catch (error) {
    if (!(error instanceof UsageError) || !error.message.startsWith('Unknown')) throw error;
    const advice =
      'If your command has its own flags, put it last, after "--": check -- java -cp out Node';
    throw new UsageError(`${error.message}. See course --help. ${advice}`);
  }
}

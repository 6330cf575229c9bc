/** The command line of `raftwright course check`. */

import { UsageError } from '../../cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../cli/flags.ts';
import { shellWord } from '../../common/shell-word.ts';
import { wholeCluster } from '../teach/course/cluster/stage.ts';
import { ownCommand } from '../teach/course/files.ts';
import type { Stage } from '../teach/course/stage.ts';
import { stages } from '../teach/course/stages.ts';
import { parseSeeds } from './seed-flags.ts';

export interface CheckFlags {
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly stages: readonly Stage[];
  readonly hints: number;
  readonly showsStderr: boolean;
  readonly hangSeconds: number;
  readonly diagram: string | null;
  /** Builds the command line that repeats this check with additional flags. */
  again(flags: string): string;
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
  const { values, positionals: words } = parse(args);
  const last = stages.at(-1)?.number ?? 0;
  const only = values.stage === undefined ? null : integerFlag('stage', values.stage, 0, last);
  const upTo =
    values['up-to'] === undefined ? null : integerFlag('up-to', values['up-to'], 0, last);
  if ([only !== null, upTo !== null, values.extras].filter(Boolean).length > 1) {
    throw new UsageError('--stage, --up-to and --extras are mutually exclusive');
  }
  const isChosen = ({ number, isExtra }: Stage): boolean =>
    only !== null ? number === only : upTo !== null ? number <= upTo : values.extras || !isExtra;
  const chosen = stages.filter(isChosen);
  const hasSeeds = values.seed !== undefined || values.seeds !== undefined;
  const seeded = wholeCluster(hasSeeds ? parseSeeds(values.seed, values.seeds) : undefined);
  const usual = chosen.find(({ number }) => number === seeded.number);
  if (hasSeeds && usual === undefined) {
    throw new UsageError(
      `--seed and --seeds apply only to stage ${seeded.number}, which is not selected`,
    );
  }
  const kept = (['seed', 'seeds', 'hang-timeout', 'diagram'] as const).flatMap((name) => {
    const value = values[name];
    return value === undefined ? [] : [`--${name} ${shellWord(value)}`];
  });
  const program = words.map(shellWord);
  return {
    words,
    stages: chosen.map((stage) => (stage === usual ? seeded : stage)),
    hints: integerFlag('hint', values.hint ?? '0', 0, 100),
    showsStderr: values.stderr,
    hangSeconds: integerFlag('hang-timeout', values['hang-timeout'] ?? '30', 1, 86_400),
    diagram: values.diagram ?? null,
    again(flags) {
      const isCommand = words.length > 1 || words[0]?.startsWith('-') === true;
      const rest = isCommand ? [...kept, flags, '--', ...program] : [...program, ...kept, flags];
      return [ownCommand(), 'course check', ...rest].join(' ');
    },
  };
}

function parse(args: readonly string[]) {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  // parseArgs does not support optional flag values, so rewrite a bare --hint as --hint=1.
  const complete = args.map((arg, at) =>
    at < end && arg === '--hint' && !/^\d+$/.test(args[at + 1] ?? '') ? '--hint=1' : arg,
  );
  try {
    return parseFlags({ args: complete, allowPositionals: true, options });
  } catch (error) {
    if (!(error instanceof UsageError) || !error.message.startsWith('Unknown')) throw error;
    const advice =
      'If your command has its own flags, put it last, after "--": check -- java -cp out Node';
    throw new UsageError(`${error.message}. See course --help. ${advice}`);
  }
}

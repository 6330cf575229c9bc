/** Reads the values of command-line flags, and checks their limits. */

import { type ParseArgsConfig, parseArgs } from 'node:util';
import { UsageError } from './exit-status.ts';

type ParsedFlags<Config extends ParseArgsConfig> = ReturnType<typeof parseArgs<Config>>;

/** The values that `parseFlags` returns for these definitions. */
export type FlagValues<Options extends NonNullable<ParseArgsConfig['options']>> = ParsedFlags<{
  options: Options;
}>['values'];

/** `parseArgs` of Node.js, with error messages that name the flag. */
export function parseFlags<const Config extends ParseArgsConfig>(
  config: Config,
): ParsedFlags<Config> {
  try {
    return parseArgs(config);
  } catch (error) {
    // The first sentence describes the error. The others are about parseArgs itself.
    throw new UsageError((error as Error).message.split('. ')[0] ?? 'invalid flags');
  }
}

export function numberFlag(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (text.trim() === '' || Number.isNaN(value) || value < min || value > max) {
    throw new UsageError(`--${name} must be a number from ${min} to ${max}: ${text}`);
  }
  return value;
}

export function integerFlag(name: string, text: string, min: number, max: number): number {
  const value = numberFlag(name, text, min, max);
  if (!Number.isInteger(value)) throw new UsageError(`--${name} must be an integer: ${text}`);
  return value;
}

export function choiceFlag<const Choice extends string>(
  name: string,
  text: string,
  choices: readonly Choice[],
): Choice {
  const choice = choices.find((candidate) => candidate === text);
  if (choice === undefined) {
    throw new UsageError(`--${name} must be one of ${choices.join(', ')}: ${text}`);
  }
  return choice;
}

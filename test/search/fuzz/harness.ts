/**
 * Fuzzing: random inputs from seeds, checked by an oracle, and shrunk when one fails.
 *
 * `FUZZ_SEEDS=5000` tries seeds 1 to 5000 of each target instead of the default number.
 * `FUZZ_SEED=17` reruns one seed.
 */

import { relative } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createRandom, type Random } from '../../../src/raft/index.ts';
import { cpuMs, referenceWorkload } from '../../support/cpu-cost.ts';
import { describe, shrink } from './shrink.ts';
import { Watchdog } from './watchdog.ts';

export interface Target<Input> {
  /** The name of the target and of its test. */
  readonly name: string;
  /** The `import.meta.url` of the target's test file, used to print the command that reproduces a failure. */
  readonly file: string;
  /** The number of seeds to try by default. Chosen so that all fuzz targets together take a few seconds. */
  readonly seeds: number;
  /** Generates an input from the types that `shrink` supports: strings, bytes, numbers, arrays and objects. */
  generate(random: Random): Input;
  /** The oracle. Throws if the property does not hold. */
  check(input: Input): void | Promise<void>;
}

/** The limit on an input's CPU time, as a multiple of the reference workload. */
const maxCpuFactor = 40;

export function fuzz<Input>(target: Target<Input>): void {
  test(target.name, { timeout: 2 ** 31 - 1 }, () => run(target));
}

async function run<Input>(target: Target<Input>): Promise<void> {
  const { name, generate } = target;
  const only = process.env['FUZZ_SEED'];
  const seedCount = process.env['FUZZ_SEEDS'];
  const [first, last] =
    only === undefined ? [1, Number(seedCount ?? target.seeds)] : [Number(only), Number(only)];
  if (!(first >= 0 && last >= first)) throw new Error('FUZZ_SEED and FUZZ_SEEDS must be numbers');
  const watchdog = new Watchdog(name, commandFor(target, 'SEED'));
  try {
    let lastProgressMs = performance.now();
    for (let seed = first; seed <= last; seed++) {
      const input = generate(createRandom(seed));
      const failure = await watchdog.watch(seed, () => runOracle(target, input));
      if (failure !== null) throw await report(target, seed, input, failure, watchdog);
      if (seedCount !== undefined && performance.now() - lastProgressMs > 5000) {
        lastProgressMs = performance.now();
        process.stderr.write(`${name}: ${seed} of ${last} seeds\n`);
      }
    }
  } finally {
    watchdog.end();
  }
}

/** Runs the oracle on an input. Returns its error, or null. */
async function runOracle<Input>({ check }: Target<Input>, input: Input): Promise<Error | null> {
  try {
    // Clone the input, so that the check cannot modify it before shrinking.
    const ms = await cpuMs(() => check(structuredClone(input)));
    // Measure the reference workload only for slow inputs, because most inputs are much cheaper than it.
    const isTooLong = ms > 1000 && ms > maxCpuFactor * (await cpuMs(referenceWorkload));
    return isTooLong ? new Error(`the input takes too long: ${Math.round(ms)} ms`) : null;
  } catch (error) {
    return error instanceof Error ? error : new Error(`thrown: ${String(error)}`);
  }
}

async function report<Input>(
  target: Target<Input>,
  seed: number,
  input: Input,
  failure: Error,
  watchdog: Watchdog,
): Promise<Error> {
  const shrunk = await shrink(input, async (candidate) => {
    const other = await watchdog.watch(seed, () => runOracle(target, candidate));
    return other !== null && kindOf(other) === kindOf(failure);
  });
  const last = (await runOracle(target, shrunk)) ?? failure;
  const text = [
    `${target.name}, seed ${seed}: ${last.message}`,
    `input: ${describe(shrunk)}`,
    `reproduce: ${commandFor(target, seed)}`,
    ...(last.stack ?? '').split('\n').filter((row) => row.startsWith('    at ')),
  ].join('\n');
  const error = new Error(text);
  error.stack = text;
  return error;
}

/** Classifies a failure by its message, ignoring numbers and quoted strings. */
function kindOf(error: Error): string {
  const [first = ''] = error.message.split('\n');
  return `${error.name}: ${first.replaceAll(/\d+|"[^"]*"|'[^']*'|:.*/g, '')}`;
}

function commandFor(target: { name: string; file: string }, seed: number | 'SEED'): string {
  const file = relative(process.cwd(), fileURLToPath(target.file));
  return `FUZZ_SEED=${seed} node --test --test-name-pattern='^${target.name}$' ${file}`;
}

/** Fuzzes command lines, and checks that errors are reported as readable messages, never as stack traces. */

import assert from 'node:assert/strict';
import process from 'node:process';
import { UsageError } from '../../../src/cli/exit-status.ts';
import { parseTestFlags } from '../../../src/lab/cli/test-command.ts';
import { parseNodeFlags } from '../../../src/maelstrom/node-flags.ts';
import { main } from '../../../src/main.ts';
import type { Random } from '../../../src/raft/index.ts';
import { repositoryFile } from '../../support/process.ts';
import {
  edgeCaseNumerals,
  invalidNumerals,
  pick,
  randomArray,
  randomText,
  withProbability,
} from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateText } from './mutators.ts';

const testFlags = [
  ...['--workload', '-w', '--bin', '--node-count', '--nodes', '--time-limit', '--rate'],
  ...['--concurrency', '--latency', '--latency-dist', '--nemesis', '--nemesis-interval'],
  ...['--log-stderr', '--log-net-send', '--log-net-recv', '--test-count', '--seed', '--store'],
  ...['--availability', '--topology', '--help', '-h', '--version'],
];

/** Realistic arguments. */
const plausibleArguments: readonly (readonly string[])[] = [
  ['-w', 'lin-kv'],
  ...['4n', '2n', '5n', '10', '12', '20', '3'].map((it) => ['--concurrency', it]),
  ...['1', '3', '5', '1000', '0'].map((it) => ['--node-count', it]),
  ...['n1,n2,n3', 'a, b', 'n1,,n2', 'n1,n1', ','].map((it) => ['--nodes', it]),
  ...['0', '0.5', '100', '1e3', '-1'].map((it) => ['--rate', it]),
  ...['uniform', 'exponential', 'normal'].map((it) => ['--latency-dist', it]),
  ...['partition', 'none', 'kill'].map((it) => ['--nemesis', it]),
  ...['1', '2.5', '4294967295', '4294967296'].map((it) => ['--seed', it]),
  ...['1', '0', '1.5', '3'].map((it) => ['--test-count', it]),
  ['--time-limit', '20'],
  ['--log-stderr'],
];

const nodeFlags = ['--metrics-port', '--request-timeout', '--seed', '--help', '--election-timeout'];

const values = [
  ...['lin-kv', 'echo', 'n1,n2,n3', 'n1,,n2', '4n', '2n', '10', '5n', 'partition', 'none'],
  ...['partition,partition', 'constant', 'uniform', 'exponential', '-1', '0x10', ' 3 ', '70000'],
  ...['3', '1', '0', '0.5', '65535', '4294967295', '4294967296', '.', '/', '/dev/null', '\0'],
  repositoryFile('bin/lin-kv'),
];

const files = ['bin/lin-kv', 'package.json', 'README.md', 'src', 'no-such.edn'].map(repositoryFile);

function randomValue(random: Random): string {
  const kind = pick(random, 0, 0, 0, 1, 2);
  if (kind === 0) return pick(random, ...values);
  if (kind === 1) return pick(random, ...edgeCaseNumerals, ...invalidNumerals);
  return randomText(random).slice(0, 2000);
}

function randomArguments(random: Random, flags: readonly string[]): string[] {
  return randomArray(random, 5, () => {
    if (flags === testFlags && withProbability(random, 0.7))
      return pick(random, ...plausibleArguments);
    const kind = pick(random, 0, 1, 2, 3, 4, 5);
    const flag = pick(random, ...flags);
    if (kind === 0) return [flag];
    if (kind === 1) return [`${flag}=${randomValue(random)}`];
    if (kind === 2) return [mutateText(random, flag, flags)];
    if (kind === 3)
      return [pick(random, randomValue(random), '--', '-', '--=', '--no-help', '-wx')];
    return [flag, randomValue(random)];
  }).flat();
}

/** Asserts that an error is a `UsageError` with a readable message. */
function checkMessage(error: unknown): void {
  assert.ok(error instanceof UsageError, `unexpected error: ${String(error)}`);
  assert.ok(error.message.trim() !== '', 'the error message must not be empty');
  assert.doesNotMatch(
    error.message,
    /^\s+at .*[:(]\d+/m,
    'the message must not contain a stack trace',
  );
  assert.doesNotMatch(
    error.message,
    /undefined|\[object|is not a function/,
    'the message must not leak JavaScript internals',
  );
}

/** Runs the CLI, and returns its exit status and output. */
async function runQuietly(args: readonly string[]): Promise<{ status: number; output: string }> {
  const { stdout, stderr } = process;
  const writes = [stdout.write, stderr.write] as const;
  let output = '';
  const capture = (text: string): boolean => {
    output += text;
    return true;
  };
  stdout.write = capture as typeof stdout.write;
  stderr.write = capture as typeof stderr.write;
  try {
    return { status: await main(args), output };
  } finally {
    [stdout.write, stderr.write] = writes;
  }
}

fuzz<string[]>({
  name: 'the CLI exits with a status and a message for arbitrary arguments',
  file: import.meta.url,
  seeds: 375,
  generate(random) {
    const command = pick(random, 'test', 'test', 'check', 'help', '--help', randomText(random));
    if (withProbability(random, 0.2)) return ['check', pick(random, ...files, randomText(random))];
    const args = randomArguments(random, testFlags);
    return withProbability(random, 0.95) ? [command, ...args] : args;
  },
  async check(args) {
    // Long-running commands are not executed. The targets below fuzz only their flag parsing.
    if (args[0] === 'test' && !args.some((arg) => ['--help', '-h'].includes(arg))) return;
    if (args[0] === 'test' && args.includes('--')) return;
    const { status, output } = await runQuietly(args);
    assert.ok([0, 254].includes(status), `unexpected exit status ${status}`);
    assert.ok(output.trim() !== '', 'the CLI must print a message');
    assert.doesNotMatch(output, /^\s+at .*[:(]\d+/m, 'the CLI must not print a stack trace');
    const isHelpOrVersion = ['help', '-h', '--help', '--version'].some((word) =>
      args.includes(word),
    );
    assert.ok(status === 254 || isHelpOrVersion, 'invalid arguments must exit with status 254');
  },
});

fuzz<string[]>({
  name: 'fuzzed test harness flags are rejected or parsed within their limits',
  file: import.meta.url,
  seeds: 625,
  generate(random) {
    const args = randomArguments(random, testFlags);
    return withProbability(random, 0.7) ? ['--bin', repositoryFile('bin/lin-kv'), ...args] : args;
  },
  check(args) {
    let flags: ReturnType<typeof parseTestFlags>;
    try {
      flags = parseTestFlags(args, () => {});
    } catch (error) {
      return checkMessage(error);
    }
    const { options, testCount } = flags;
    const { nodes, concurrency, rate, timeLimitSeconds, latency, seed } = options;
    const within = (value: number, min: number, max: number): boolean =>
      value >= min && value <= max;
    assert.ok(Number.isInteger(testCount) && within(testCount, 1, 1e6), 'test-count');
    assert.ok(Number.isInteger(seed) && within(seed, 0, 2 ** 32 - 1), 'seed');
    assert.ok(within(nodes.length, 1, 1000) && !nodes.includes(''), 'nodes');
    assert.equal(new Set(nodes).size, nodes.length, 'node names must be unique');
    assert.ok(within(rate, 0, 1e6) && within(timeLimitSeconds, 0.1, 1e6), 'rate, time-limit');
    assert.ok(within(latency.meanMs, 0, 1e6), 'latency');
    assert.ok(within(options.nemesisIntervalSeconds, 0.001, 1e6), 'nemesis-interval');
    const isMultiple = concurrency % (2 * nodes.length) === 0;
    assert.ok(within(concurrency, 1, 100_000) && isMultiple, 'concurrency');
  },
});

fuzz<string[]>({
  name: 'fuzzed node flags are rejected or parsed within their limits',
  file: import.meta.url,
  seeds: 250,
  generate: (random) => randomArguments(random, nodeFlags),
  async check(args) {
    let flags: ReturnType<typeof parseNodeFlags>;
    try {
      flags = parseNodeFlags(args, {});
    } catch (error) {
      return checkMessage(error);
    }
    if (flags === null) return;
    const { metricsPort, requestTimeoutMs, seed } = flags;
    const within = (value: number, min: number, max: number): boolean =>
      Number.isInteger(value) && value >= min && value <= max;
    assert.ok(metricsPort === null || within(metricsPort, 0, 65_535), 'metrics-port');
    assert.ok(
      requestTimeoutMs === null || within(requestTimeoutMs, 1, 3_600_000),
      'request-timeout',
    );
    assert.ok(seed === null || within(seed, 0, 2 ** 32 - 1), 'seed');
  },
});

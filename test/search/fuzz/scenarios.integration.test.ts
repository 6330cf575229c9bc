/** Fuzzes scenario scripts. Each must be rejected with a file and line number, or run deterministically. */

import assert from 'node:assert/strict';
import { expectations, nodeExpectations } from '../../../src/lab/simulate/scenario/expectations.ts';
import { messageKinds } from '../../../src/lab/simulate/scenario/messages.ts';
import { commands, runScenario } from '../../../src/lab/simulate/scenario/run.ts';
import { parseScenario, type Scenario } from '../../../src/lab/simulate/scenario/script.ts';
import { ScriptError } from '../../../src/lab/simulate/scenario/script-error.ts';
import { nextInteger, type Random } from '../../../src/raft/index.ts';
import { readScenarios } from '../../scenarios/collection.ts';
import {
  edgeCaseNumerals,
  pick,
  randomArray,
  specialNames,
  withProbability,
} from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateText } from './mutators.ts';

const path = 'topic/name.txt';

const header = [
  '# rule: A rule is a sentence.',
  '# source: paper 5.2; dissertation 9.6',
  '# code: src/raft/elections.ts handleVoteRequest, handleVoteResponse',
];

/** Generates a value for an upper-case placeholder in a usage string. */
function wordFor(random: Random, name: string): string {
  const number = (): string =>
    String(nextInteger(random, 0, withProbability(random, 0.1) ? 40 : 5));
  const position = `${number()}@${number()}`;
  switch (name.replace(/[^A-Z=]/g, '')) {
    case 'NODE':
    case 'PEER':
      return pick(random, 'n1', 'n2', 'n3', 'n1', 'n4');
    case 'KIND':
      return pick(random, ...messageKinds);
    case 'FIELD':
      return pick(
        random,
        `term=${number()}`,
        'granted',
        `last=${position}`,
        `prev=${position}`,
        'last',
      );
    case 'ENTRY':
      return pick(
        random,
        number(),
        position,
        `1..${number()}@1`,
        `${position}:noop`,
        '1@1:{n1}',
        '2:a',
      );
    case 'SETTING=VALUE':
      return pick(random, `seed=${number()}`, 'electionTimeoutTicks=10..20', 'leaseReads=true');
    case 'TOPIC':
      return pick(random, 'all', 'messages', 'disk', 'snapshots', 'persist', ...messageKinds);
    case 'COMMAND':
    case 'NAME':
      return pick(random, 'a', 'b', 'c', 'r1', 'best');
    default:
      return number();
  }
}

/** Generates a line from a usage string, randomly omitting optional parts and repeating repeatable ones. */
function lineFor(random: Random, usage: string): string {
  const branch = pick(random, ...usage.split(' | '));
  const chosen = branch
    .replace(/\[[^\][]*\](\.\.\.)?/g, (part) =>
      withProbability(random, 0.4) ? part.replace(/[\][]/g, '') : '',
    )
    .replace(/\S+\|\S+/g, (choice) => pick(random, ...choice.split('|')));
  return chosen
    .split(/\s+/)
    .filter((word) => word !== '' && word !== '...')
    .flatMap((word) => {
      if (!/[A-Z]{2}|\bN\b/.test(word)) return [word];
      const times = word.endsWith('...') ? nextInteger(random, 1, 4) : 1;
      return Array.from({ length: times }, () =>
        word
          .replace(/[A-Z]{2,}(=VALUE)?|\bN\b/, (name) => wordFor(random, name))
          .replace('...', ''),
      );
    })
    .join(' ');
}

const usages = Object.values(commands).map(({ usage }) => usage);
const expectationUsages = [
  ...Object.values(expectations).map(({ usage }) => usage),
  ...nodeExpectations,
];

function randomLine(random: Random): string {
  const kind = nextInteger(random, 0, 10);
  if (kind < 2) return `expect ${lineFor(random, pick(random, ...expectationUsages))}`;
  if (kind < 5)
    return pick(random, 'tick 3', 'settle', 'elect n1', 'propose n1 x', 'run 5', 'deliver');
  if (kind === 5 && withProbability(random, 0.4)) return edgeCaseLine(random);
  const line = lineFor(random, pick(random, ...usages));
  return withProbability(random, 0.1) ? `quiet ${line}` : line;
}

/** Generates a script line that contains a huge number, or the name of a property of `Object.prototype`. */
function edgeCaseLine(random: Random): string {
  const name = pick(random, 'constructor', 'toString', '__proto__', 'hasOwnProperty', 'valueOf');
  const number = pick(random, '99999999', '9007199254740993', '1e9', '4294967296');
  const lines = [`${name} n1`, `expect ${name} 1`, `expect n1 ${name} 1`, `cluster n1 ${name}=1`];
  const large = [`log n1 1..${number}@1`, `tick ${number}`, `term ${number}`, `log n2 ${number}@1`];
  return pick(random, ...lines, `expect disk n1 ${name} 1`, `show ${name}`, ...large);
}

const tokens = [
  ...[
    'n1',
    'n9',
    'quiet',
    'expect',
    'as',
    'to',
    'from',
    'by',
    'learners',
    'outside',
    '|',
    '=',
    '..',
  ],
  ...[
    '@',
    '{n1,n2>n3+n4}',
    '{',
    '}',
    '+',
    '>',
    'n1,n2',
    '1..99999999@1',
    '1..999999999999999999999@1',
  ],
  ...[
    '99999999',
    '9007199254740993',
    '  ',
    '\t',
    '#',
    '# rule: x',
    ...specialNames,
    ...edgeCaseNumerals,
  ],
  ...Object.keys(commands),
];

const existingScenarios: readonly string[] = readScenarios().map(({ text }) => text);

fuzz<string>({
  name: 'a fuzzed scenario is rejected with a line number, or runs deterministically',
  file: import.meta.url,
  seeds: 125,
  generate(random) {
    const lines = ['cluster n1 n2 n3', ...randomArray(random, 14, () => randomLine(random))];
    const fresh = `${[...header, ...lines].join('\n')}\n`;
    let text = withProbability(random, 0.5) ? fresh : pick(random, ...existingScenarios);
    while (withProbability(random, 0.6)) text = mutateText(random, text, tokens);
    return text;
  },
  check(text) {
    const parsed = nullIfRejected(() => parseScenario(path, text));
    if (parsed === null) return;
    const scenario: Scenario = parsed;
    const outcome = nullIfRejected(() => runScenario(scenario));
    if (outcome === null) return;
    const again = runScenario(parseScenario(path, outcome.text));
    assert.equal(again.text, outcome.text, 'a second run must produce the same trace');
    assert.equal(
      again.failures.length,
      outcome.failures.length,
      'a second run must produce as many failures',
    );
    const steps = scenario.lines.filter(({ step }) => step?.command === 'expect');
    assert.equal(outcome.expectations, steps.length, 'every expectation must be evaluated');
    const kept = outcome.text.split('\n').filter((row) => !row.startsWith(' '));
    const inputLines = text.replace(/\n$/, '').split('\n');
    assert.deepEqual(
      kept.slice(0, -1),
      inputLines.filter((row) => !row.startsWith(' ')),
      'the output must keep every script line',
    );
  },
});

/** Returns the result of `action`, or null if it rejects the scenario. */
function nullIfRejected<T>(action: () => T): T | null {
  try {
    return action();
  } catch (error) {
    assert.ok(error instanceof ScriptError, `unexpected error: ${String(error)}`);
    assert.match(
      error.message,
      /^topic\/name\.txt:[1-9]\d*: /,
      'the error must name the file and line',
    );
    let reason: unknown = error;
    while (reason instanceof Error && reason.cause !== undefined) reason = reason.cause;
    const isIntended =
      reason instanceof ScriptError || (reason as Error).name === 'InvariantViolation';
    assert.ok(isIntended, `unexpected root cause: ${String(reason)}`);
    return null;
  }
}

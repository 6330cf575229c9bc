/** Tests that option validation rejects misspelt options but allows unrelated properties. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkOptionTypes, closestName, type OptionKinds } from '../../src/common/options.ts';

interface Options {
  readonly timeoutMs?: number;
  readonly cluster?: string;
  readonly seed?: number;
  readonly observer?: object;
  readonly onHalted?: () => void;
}

const known: OptionKinds<Options> = {
  timeoutMs: 'number',
  cluster: 'text',
  seed: 'number',
  observer: 'object',
  onHalted: 'function',
};

const check = (options: object): void => checkOptionTypes<Options>('start', options, known);

const misspelt: readonly [given: object, meant: string][] = [
  [{ timeoutMS: 1 }, 'timeoutMs'],
  [{ timeout: 1 }, 'timeoutMs'],
  [{ timeoutSeconds: 1 }, 'timeoutMs'],
  [{ timeout_ms: 1 }, 'timeoutMs'],
  [{ tiemoutMs: 1 }, 'timeoutMs'],
  [{ clutser: 'x' }, 'cluster'],
  [{ clusters: 'x' }, 'cluster'],
  [{ onHalt: () => {} }, 'onHalted'],
];

test('a misspelt option is rejected with a suggestion', () => {
  for (const [options, suggestion] of misspelt) {
    assert.throws(() => check(options), {
      name: 'TypeError',
      message: `start: unknown option ${Object.keys(options)[0]}: did you mean ${suggestion}?`,
    });
  }
});

test('option validation also checks methods that the options object inherits from its class', () => {
  class Hooks {
    onHalt(): void {}
  }
  assert.throws(() => check(new Hooks()), /unknown option onHalt: did you mean onHalted/);
});

test('option validation ignores properties that resemble no known option', () => {
  const harmless: readonly object[] = [
    { host: 'localhost', port: 7000, name: 'x', log: () => {} },
    { timeout: 1, timeoutMs: 2 }, // the correctly spelt option is present too
    { seeds: ['10.0.0.1'] }, // resembles `seed`, but has a different type
    { server: {} },
    { timeoutMs: undefined },
  ];
  for (const options of harmless)
    assert.doesNotThrow(() => check(options), JSON.stringify(options));
});

test('an option of the wrong type is rejected, and the error shows its value', () => {
  const message = (options: object): string => {
    try {
      check(options);
    } catch (error) {
      return (error as Error).message;
    }
    return '';
  };
  assert.equal(message({ timeoutMs: '5' }), 'start: timeoutMs must be a number, not "5"');
  assert.equal(message({ observer: [] }), 'start: observer must be an object, not an array');
  assert.equal(message({ onHalted: true }), 'start: onHalted must be a function, not true');
  assert.match(
    message(undefined as never),
    /^start needs options: \{ timeoutMs, .* \}, not undefined$/,
  );
  assert.match(message('x' as never), /, not "x"$/);
});

test('the suggestion for a misspelt option is the closest known name', () => {
  assert.equal(closestName('comand', ['command', 'commend']), 'command');
  assert.equal(closestName('qeury', ['command', 'query']), 'query');
  assert.equal(closestName('delete', ['command', 'query']), null);
});

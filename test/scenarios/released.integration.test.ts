/** The scenario scripts of every release run on this version, except as docs/stability.md lists. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { runScenario } from '../../src/lab/simulate/scenario/run.ts';
import { parseScenario } from '../../src/lab/simulate/scenario/script.ts';
import { ScriptError } from '../../src/lab/simulate/scenario/script-error.ts';
import { extractRelease, releases } from '../store/server/earlier-version.ts';
import { repositoryFile } from '../support/process.ts';
import { scenarioPaths } from './collection.ts';

interface Exception {
  readonly versions: readonly string[];
  /** The lines that fail in the script as released. */
  readonly lines: readonly number[];
  /** The edit that docs/stability.md gives. The script must pass after it. */
  readonly edit: (script: string) => string;
}

const exceptions: Readonly<Record<string, Exception>> = {
  'rejoining-node-does-not-depose-the-leader': {
    versions: ['0.1.0', '0.2.0', '0.3.0', '0.4.0'],
    lines: [15],
    edit: (script) =>
      script
        .replace('timeout n3\n', '$&deliver preVoteRequest\ndeliver preVoteResponse\n')
        .replace('quiet drop preVoteRequest\n', ''),
  },
  'failed-campaigns-back-off': {
    versions: ['0.3.0', '0.4.0'],
    lines: [12, 20, 31],
    edit: (script) =>
      script
        .replace('count 4', 'count 3')
        .replace('count 1', 'count 0')
        .replace('count 4', 'count 2'),
  },
  'leader-with-a-quorum-stays': {
    versions: ['0.1.0', '0.2.0', '0.3.0'],
    lines: [19],
    edit: (script) => script.replace('run 11', 'run 10'),
  },
  'late-pre-vote-answers-lengthen-the-wait': {
    versions: ['0.1.0', '0.2.0'],
    lines: [26],
    edit: (script) => script.replace('electionTicks 17', 'electionTicks 20'),
  },
};

function failuresOf(path: string, script: string): readonly string[] {
  try {
    return runScenario(parseScenario(path, script)).failures;
  } catch (error) {
    if (!(error instanceof ScriptError)) throw error;
    return [error.message];
  }
}

for (const [version, commit] of Object.entries(releases)) {
  test(`the scenario scripts of ${version} pass, apart from the documented lines`, () => {
    const directory = join(extractRelease(commit, ['test/scenarios']), 'test/scenarios');
    const paths = scenarioPaths(directory);
    assert.ok(paths.length > 300, `only ${paths.length} scripts`);
    const failures = paths.flatMap((path) => {
      const script = readFileSync(join(directory, path), 'utf8');
      const asReleased = failuresOf(path, script);
      const exception = exceptions[basename(path, '.txt')];
      if (!exception?.versions.includes(version)) return asReleased;
      assert.deepEqual(
        asReleased.map((failure) => failure.split(': ')[0]),
        exception.lines.map((line) => `${path}:${line}`),
      );
      return failuresOf(path, exception.edit(script));
    });
    assert.deepEqual(failures, []);
  });
}

test('docs/stability.md lists each released scenario script that needs an edit', () => {
  const page = readFileSync(repositoryFile('docs/stability.md'), 'utf8');
  for (const [name, { versions }] of Object.entries(exceptions)) {
    const row = `| \`${name}\` | ${versions[0]} to ${versions.at(-1)} |`;
    assert.ok(page.includes(row), row);
  }
});

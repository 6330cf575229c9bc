/** All scenarios of the repository. */

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseScenario, type Scenario } from '../../src/lab/simulate/scenario/script.ts';
import { repositoryFile } from '../support/process.ts';

/** The absolute path of a scenario's file. */
export function scenarioFile(path: string): string {
  return repositoryFile(join('test/scenarios', path));
}

/** The sorted paths of all scenarios, relative to `directory`. Each is in the folder of its topic. */
export function scenarioPaths(
  directory: string = repositoryFile('test/scenarios'),
): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.txt') && dirname(path) !== '.')
    .sort();
}

/** @throws ScriptError if the file is not a valid scenario */
export function readScenario(path: string): Scenario {
  return parseScenario(path, readFileSync(scenarioFile(path), 'utf8'));
}

/** Reads all scenarios, each with its rule, sources, code references and topic. */
export function readScenarios(): readonly Scenario[] {
  return scenarioPaths().map(readScenario);
}

/** All scenarios of the repository. */

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseScenario, type Scenario } from '../../src/lab/simulate/scenario/script.ts';
import { repositoryFile } from '../support/process.ts';

/** Where a scenario's file is. */
export function scenarioFile(path: string): string {
  return repositoryFile(join('test/scenarios', path));
}

/** The paths of all scenarios, seen from their folder, in the order of their names. Each is in the folder of its topic. */
export function scenarioPaths(
  directory: string = repositoryFile('test/scenarios'),
): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.txt') && dirname(path) !== '.')
    .sort();
}

/** @throws ScriptFault when it is not in the form of a scenario. */
export function readScenario(path: string): Scenario {
  return parseScenario(path, readFileSync(scenarioFile(path), 'utf8'));
}

/** All of them, each with its rule, sources, code and topic. */
export function readScenarios(): readonly Scenario[] {
  return scenarioPaths().map(readScenario);
}

/** Runs the scenario runner or the command line with one seeded bug. */

import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import type { ScenarioRun } from '../../../src/lab/simulate/scenario/run.ts';
import { mutate, type SeededBug } from '../../search/museum/seeded-bug.ts';
import { repositoryFile } from '../../support/process.ts';

export type Runner = new () => ScenarioRun;

const runnerCache = new Map<number, Promise<Runner>>();

/**
 * Builds a scenario runner with a seeded bug.
 *
 * @throws Error if the bug is in a file that scenarios do not use
 */
export function runnerWith(bug: SeededBug): Promise<Runner> {
  const runner = runnerCache.get(bug.number) ?? makeRunner(bug);
  runnerCache.set(bug.number, runner);
  return runner;
}

async function makeRunner(bug: SeededBug): Promise<Runner> {
  const module = await importWith(bug, 'src/lab/simulate/scenario/run.ts');
  if (module === null) {
    throw new Error(`no scenario runs src/${bug.file}, which seeded bug ${bug.number} changes`);
  }
  return module['ScenarioRun'] as Runner;
}

/** Bundles a module with the seeded bug and imports it. Returns null if the bundle does not include the buggy file. */
export async function importWith(
  bug: SeededBug,
  file: string,
): Promise<{ readonly [name: string]: unknown } | null> {
  const changed = repositoryFile(`src/${bug.file}`);
  let isReached = false;
  const mutationPlugin: Plugin = {
    name: 'defect',
    setup(bundle) {
      bundle.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (path !== changed) return null;
        isReached = true;
        return { contents: mutate(bug, readFileSync(path, 'utf8')), loader: 'ts' };
      });
    },
  };
  const { outputFiles } = await build({
    entryPoints: [repositoryFile(file)],
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
    plugins: [mutationPlugin],
    // The bundle has no file of its own, but src/common must find the files of the package.
    define: {
      'import.meta.url': JSON.stringify(pathToFileURL(repositoryFile(file)).href),
      'import.meta.dirname': JSON.stringify(repositoryFile('src/common')),
    },
  });
  const [output] = outputFiles;
  if (!isReached || output === undefined) return null;
  const code = Buffer.from(output.contents).toString('base64');
  return import(`data:text/javascript;base64,${code}`);
}

/** Runs Jest, Vitest and webpack on the files of ./project, with the packed package installed. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { startStore } from '../../../src/store/embedded/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs, repositoryFile } from '../../support/process.ts';
import { installInto, pack, temporaryDirectory } from '../package/packed.ts';

const project = temporaryDirectory();
installInto(project, pack());
cpSync(repositoryFile('test/system/tools/project'), project, { recursive: true });

const tool = (path: string): string => repositoryFile(`test/system/tools/node_modules/${path}`);

/** Returns the standard output. Rejects unless the exit status is 0. */
async function runNode(cwd: string, args: readonly string[]): Promise<string> {
  const env = { ...process.env, TIMEOUT_MS: `${hangMs}`, PORTS: (await freePorts(3)).join() };
  return (await promisify(execFile)(process.execPath, args, { cwd, env })).stdout;
}

// The runners mostly wait for timers, so they can share the CPU with webpack.
describe('tools', { concurrency: true }, () => {
  test('the package works in Jest', async () => {
    const config = JSON.stringify({ transform: {}, testTimeout: hangMs, watchman: false });
    const flags = ['--runInBand', '--config', config];
    await runNode(project, ['--experimental-vm-modules', tool('jest/bin/jest.js'), ...flags]);
  });

  for (const pool of ['forks', 'vmThreads']) {
    test(`the package works in Vitest's pool ${pool}`, async () => {
      const flags = ['--globals', `--pool=${pool}`, '--no-file-parallelism'];
      const limits = [`--testTimeout=${hangMs}`, `--hookTimeout=${hangMs}`];
      await runNode(project, [tool('vitest/vitest.mjs'), 'run', ...flags, ...limits]);
    });
  }

  for (const filename of ['main.cjs', 'main.mjs']) {
    const [path, module] = [temporaryDirectory(), filename.endsWith('.mjs')];
    test(`in webpack's ${filename}, a node and the client work, and the store fails with BUNDLED`, async () => {
      const webpack = promisify(createRequire(import.meta.url)(tool('webpack')));
      const stats = await webpack({
        mode: 'production',
        target: 'node',
        context: project,
        entry: './bundled.js',
        experiments: { outputModule: module },
        output: { path, filename, module },
      });
      assert.ok(!stats.hasErrors() && !stats.hasWarnings(), stats.toString('errors-warnings'));
      await using store = await startStore({ timeoutMs: hangMs });
      const stdout = await runNode(path, [join(path, filename), ...store.endpoints]);
      assert.equal(stdout, 'node\nOperationError\nclient\nBUNDLED\nBUNDLED\n');
    });
  }
});

/** Runs `on-windows.ts` with the Node.js and the Python for Windows, under Wine. `make deep` installs them. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFile } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { temporaryDirectory } from '../package/packed.ts';

deepTest('the course, startStore, startNode and lin-kv work under Wine', (t) => {
  const [directory, programs] = [temporaryDirectory(), repositoryFile('.tools/windows')];
  const env = {
    PATH: process.env['PATH'],
    HOME: directory,
    LANG: 'C.UTF-8',
    WINEPATH: `Z:${programs.replaceAll('/', '\\')}`,
    WINEDEBUG: '-all',
    NODE_OPTIONS: `--no-warnings --import file:///Z:${repositoryFile('test/system/platforms/as-node-26.ts')}`,
    // These settings keep Wine from offering to download .NET and a browser, and from opening its debugger on a crash.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winedbg.exe=',
  };
  execFileSync('wine', ['winecfg', '-v', 'win10'], { env, stdio: 'ignore' });
  // Send the output to a file, because Node.js under Wine cannot write to a Linux pipe.
  const path = join(directory, 'output');
  const output = openSync(path, 'w');
  const tests = repositoryFile('test/system/platforms/on-windows.ts');
  const args = [join(programs, 'node.exe'), '--test-reporter=spec', '--test-force-exit', tests];
  const { status } = spawnSync('wine', args, { env, stdio: ['ignore', output, output] });
  // Kill only this test's Wine processes. `HOME` in `env` selects the Wine instance.
  spawnSync('wineserver', ['--kill'], { env });
  const report = readFileSync(path, 'utf8');
  assert.equal(status, 0, report);
  assert.match(report, /pass [1-9]/);
  t.diagnostic(report);
});

/** How a node identifies its test run. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TestRun, testRunOf } from '../../src/maelstrom/quirks/test-run.ts';

/** Takes the command lines of a node's ancestors, parent first. Their PIDs count down from 100. */
function runAmong(commands: readonly string[], env: NodeJS.ProcessEnv = {}): TestRun {
  return testRunOf(
    env,
    commands.map((command, at) => ({ pid: 100 - at, command })),
  );
}

const maelstrom = '/usr/bin/java -Djava.awt.headless=true -jar lib/maelstrom.jar test -w lin-kv';

test('a node finds Maelstrom among its ancestor processes, however Maelstrom was started', () => {
  for (const command of [
    maelstrom,
    'java -cp classes maelstrom.core test',
    '/My Tools/bin/java -jar /My Tools/renamed.jar test -w lin-kv --bin wrap.py',
    'java -classpath src -Dmaelstrom.version=0.2.4 clojure.main -i /tmp/form-init1.clj',
  ]) {
    const direct = runAmong([command, '-zsh']);
    assert.equal(direct.launcher, 'maelstrom');
    assert.match(`${direct.directory}`, /^100(@\d+)?-maelstrom$/);
    const behind = runAmong(['sh -c lin-kv', 'npm exec lin-kv', 'python3 wrap.py', command]);
    assert.match(`${behind.directory}`, /^97(@\d+)?-maelstrom$/);
  }
});

test('a shell, script or IDE is not mistaken for a launcher just because its command line mentions one', () => {
  const ide = '/opt/idea/jbr/bin/java -cp lib/app.jar com.intellij.idea.Main /home/ada/maelstrom';
  for (const commands of [
    [],
    ['-bash', 'tmux'],
    ['bash try.sh', 'python3 try.py', '-zsh'],
    ['/bin/bash -i', ide],
    [ide],
    ['java -jar /home/ada/maelstrom/editor.jar'],
    [`bash -c ${maelstrom}; bin/lin-kv < lines`],
    ['sh -c /usr/bin/node bin/raftwright test --bin bin/lin-kv; bin/lin-kv < lines'],
  ]) {
    const unnamed = { launcher: null, id: '', directory: null, results: null };
    assert.deepEqual(runAmong(commands), unnamed, commands.join());
  }
});

test('the harness identifies itself through the environment, even if Java started it', () => {
  const run = runAmong([maelstrom], { RAFTWRIGHT_RUN: 'name', RAFTWRIGHT_HARNESS: '7-label' });
  assert.deepEqual(run, { launcher: 'harness', id: 'name', directory: '7-label', results: null });
});

test('the directory of a named run depends only on its name, which cannot escape it', () => {
  const env = { RAFTWRIGHT_RUN: '../1' };
  for (const commands of [[], ['python3 test.py'], ['node relay.js', 'sh wrap', 'node test.js']])
    assert.equal(runAmong(commands, env).directory, 'named/..%2F1');
});

test('under Maelstrom, an inherited name does not change the directory of the run', () => {
  const { directory } = runAmong([maelstrom], { RAFTWRIGHT_RUN: 'inherited' });
  assert.equal(directory, runAmong([maelstrom]).directory);
});

/** How a node classifies the process that has started it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isTestHarness,
  type Launcher,
  launcherOf,
  type ProcessContext,
} from '../../src/maelstrom/quirks/launcher.ts';

/** Classifies a chain of ancestor command lines, parent first. Their PIDs count down from 100. */
function launcherAmong(
  commands: readonly string[],
  more: Partial<ProcessContext> = {},
): Launcher | null {
  const ancestors = commands.map((command, at) => ({ pid: 100 - at, command, sharesInput: false }));
  return launcherOf({
    ancestors,
    parentPid: 100,
    hasRunName: false,
    isInputSocket: () => false,
    ...more,
  });
}

const maelstrom = '/usr/bin/java -Djava.awt.headless=true -jar lib/maelstrom.jar test -w lin-kv';

test('a node finds Maelstrom among its ancestor processes, however Maelstrom was started', () => {
  for (const command of [
    maelstrom,
    'java -cp classes maelstrom.core test',
    '/My Tools/bin/java -jar /My Tools/renamed.jar test -w lin-kv --bin wrap.py',
    'java -classpath src -Dmaelstrom.version=0.2.4 clojure.main -i /tmp/form-init1.clj',
  ]) {
    assert.deepEqual(launcherAmong([command, '-zsh']), { pid: 100, kind: 'maelstrom' });
    const behind = launcherAmong(['sh -c lin-kv', 'npm exec lin-kv', 'python3 wrap.py', command]);
    assert.deepEqual(behind, { pid: 97, kind: 'maelstrom' });
  }
});

test('a node finds raftwright test among its ancestor processes, even if Java started it', () => {
  const harness = 'node bin/raftwright test --bin wrap.py';
  const found = launcherAmong(['python3 wrap.py', harness, 'java -jar ide.jar maelstrom']);
  assert.deepEqual(found, { pid: 99, kind: 'bench' });
});

test('with RAFTWRIGHT_RUN set, the nearest ancestor that is not a shell script is the test harness', () => {
  const commands = ['/bin/sh ./wrap', 'bash wrap', 'python3 test.py', 'java -jar ci.jar'];
  assert.deepEqual(launcherAmong(commands, { hasRunName: true }), { pid: 98, kind: 'named' });
  assert.deepEqual(launcherAmong([], { hasRunName: true }), { pid: 100, kind: 'named' });
});

test('a shell, script or IDE is not mistaken for a test harness just because its command line mentions one', () => {
  const ide = '/opt/idea/jbr/bin/java -cp lib/app.jar com.intellij.idea.Main /home/ada/maelstrom';
  for (const commands of [
    ['-bash', 'tmux'],
    ['bash try.sh', 'python3 try.py', '-zsh'],
    ['/bin/bash -i', ide],
    [ide],
    ['java -jar /home/ada/maelstrom/editor.jar'],
    [`bash -c ${maelstrom}; bin/lin-kv < lines`],
    ['sh -c /usr/bin/node bin/raftwright test --bin bin/lin-kv; bin/lin-kv < lines'],
  ]) {
    assert.equal(isTestHarness(launcherAmong(commands)), false, commands.join());
  }
});

test('a node started from an interactive shell belongs to no test run', () => {
  for (const command of [
    'bash',
    '-zsh',
    '-/bin/zsh',
    '/bin/zsh -il',
    '/opt/homebrew/bin/fish --login',
    '/bin/bash --init-file /Applications/Visual Studio Code.app/integration.sh',
    '/bin/bash --rcfile /opt/idea/integration.bash -i',
  ]) {
    assert.equal(launcherAmong([command, 'tmux']), null, command);
  }
});

test('an unrecognized ancestor program identifies the test run, even behind shell scripts', () => {
  assert.deepEqual(launcherAmong(['python3 test.py', '-zsh']), { pid: 100, kind: 'program' });
  for (const script of [
    'sh ./wrap',
    'bash -eu wrap',
    'sh -c cat lines | lin-kv',
    'bash -lc lin-kv',
  ]) {
    assert.deepEqual(launcherAmong([script, 'python3 test.py']), { pid: 99, kind: 'script' });
  }
});

test('a shell that only forwards stdin is skipped when finding the process that started a node', () => {
  const program = { pid: 99, kind: 'program' };
  assert.deepEqual(launcherAmong(['/bin/sh -c lin-kv', 'python3 test.py']), program);
  assert.deepEqual(
    launcherAmong(['sh wrap', 'node test.js'], { isInputSocket: () => true }),
    program,
  );
  assert.equal(launcherAmong(['sh -c lin-kv', '-zsh'])?.kind, 'script');
});

test('the parent PID identifies the test run if the process table cannot be read', () => {
  assert.deepEqual(launcherAmong([]), { pid: 100, kind: 'script' });
});

test('a wrapper program that shares the input of a node is not its launcher', () => {
  const ancestors = [
    { pid: 100, command: 'timeout 60 lin-kv', sharesInput: true },
    { pid: 99, command: 'python3 test.py', sharesInput: false },
  ];
  assert.deepEqual(launcherAmong([], { ancestors }), { pid: 99, kind: 'program' });
});

test('each script that is started from an interactive shell is a run of its own', () => {
  assert.deepEqual(launcherAmong(['sh wrap', 'sh try.sh', '-zsh']), { pid: 99, kind: 'script' });
});

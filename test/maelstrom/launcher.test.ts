/** The launcher of a node is found in the table that `ps` prints. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Launcher, launcherIn } from '../../src/maelstrom/launcher.ts';

/** The parent comes first, and has the id 100; its parent has 99. */
function launcherAmong(...commands: readonly string[]): Launcher {
  const rows = commands.map((command, at) => `  ${100 - at}    ${99 - at} ${command}\n`);
  return launcherIn(`    7     1 java -jar another/maelstrom.jar\n${rows.join('')}`, 100);
}

const maelstrom = '/usr/bin/java -Djava.awt.headless=true -jar lib/maelstrom.jar test -w lin-kv';

test('Maelstrom is found behind any wrapper', () => {
  assert.deepEqual(launcherAmong(maelstrom, '-zsh'), { pid: 100, kind: 'maelstrom' });
  const behind = launcherAmong('sh -c lin-kv', 'npm exec lin-kv', 'python3 wrap.py', maelstrom);
  assert.deepEqual(behind, { pid: 97, kind: 'maelstrom' });
});

test('the bench is found behind any wrapper, also when Java has started it', () => {
  const bench = 'node bin/raftwright test --bin wrap.py';
  const found = launcherAmong('python3 wrap.py', bench, 'java -jar ide.jar maelstrom');
  assert.deepEqual(found, { pid: 99, kind: 'other' });
});

test('any other program is the launcher, unless it is a shell script', () => {
  const found = launcherAmong('/bin/sh ./wrap', 'bash wrap', 'python3 test.py', 'java -jar ci.jar');
  assert.deepEqual(found, { pid: 98, kind: 'other' });
  assert.deepEqual(launcherAmong('-bash', 'tmux'), { pid: 100, kind: 'other' });
});

test('without a table, it is the parent', () => {
  assert.deepEqual(launcherIn('', 100), { pid: 100, kind: 'unknown' });
  assert.deepEqual(launcherIn('0 0 sh kernel\n', 0), { pid: 0, kind: 'unknown' });
});

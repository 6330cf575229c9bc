/** Tests the code paths for Windows, on any system. `windows.deep.test.ts` runs them with the Node.js for Windows. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { shellQuote } from '../../../src/common/shell-quote.ts';
import { launchOf } from '../../../src/lab/teach/course/launch.ts';
import { nodeDisk } from '../../../src/persistence/index.ts';
import { replaceFile } from '../../../src/store/server/directory/files.ts';
import { temporaryDirectory } from '../package/packed.ts';

const directory = temporaryDirectory();

function pretendWindows(t: TestContext): void {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'win32' });
  t.after(() => Object.defineProperty(process, 'platform', { value: platform }));
}

const failure = (code: string): Error => Object.assign(new Error(code), { code });

test('an unsupported directory fsync is ignored only on Windows, and I/O errors are never ignored', async (t) => {
  let code = 'EPERM';
  const handle = { sync: () => Promise.reject(failure(code)), close: async () => {} };
  const open = t.mock.method(fs.promises, 'open', async () => handle);
  const disk = nodeDisk(directory);
  await assert.rejects(disk.syncNames(), { code });
  pretendWindows(t);
  await disk.syncNames();
  assert.deepEqual(
    open.mock.calls.map((call) => call.arguments.at(1)),
    ['r', 'r+'],
  );
  code = 'EIO';
  await assert.rejects(disk.syncNames(), { code });
});

test('on Windows, a rename is retried while the file is open', async (t) => {
  pretendWindows(t);
  const refuse = (): never => {
    throw failure('EPERM');
  };
  t.mock.method(fs, 'renameSync').mock.mockImplementationOnce(refuse);
  t.mock.method(fs.promises, 'rename').mock.mockImplementationOnce(refuse);
  replaceFile(join(directory, 'first'), 'text');
  await nodeDisk(directory).rename('first', 'second');
  assert.equal(fs.readFileSync(join(directory, 'second'), 'utf8'), 'text');
  await assert.rejects(nodeDisk(directory).rename('first', 'second'), { code: 'ENOENT' });
});

test('on Windows, the course grader finds programs by their executable file extensions', (t) => {
  pretendWindows(t);
  const { PATH } = process.env;
  process.env['PATH'] = directory;
  t.after(() => Object.assign(process.env, { PATH }));
  // npm installs a Unix script `npx` next to `npx.cmd`. The grader must choose the batch file.
  for (const name of ['java.exe', 'npx', 'npx.cmd', 'raft.exe']) {
    fs.writeFileSync(join(directory, name), 'MZ', { mode: 0o755 });
  }
  const commandOf = (...words: string[]): string => {
    const { file, args, shell } = launchOf(words, directory);
    return [shell ? 'shell' : 'direct', file, ...args].join(' ').replace(`${directory}/`, '');
  };
  assert.equal(commandOf('java', 'Node'), 'direct java.exe Node');
  assert.equal(commandOf('java.exe', 'Node'), 'direct java.exe Node');
  const npx = directory.includes(' ') ? '"npx.cmd"' : 'npx.cmd';
  assert.equal(commandOf('npx', 'my raft'), `shell ${npx} "my raft"`);
  assert.equal(commandOf(join(directory, 'raft')), 'direct raft.exe');
  assert.equal(commandOf(directory), 'direct raft.exe');
});

test('on Windows, printed commands use Windows quoting', (t) => {
  pretendWindows(t);
  assert.deepEqual(['C:\\a\\node.py', 'my raft'].map(shellQuote), ['C:\\a\\node.py', '"my raft"']);
});

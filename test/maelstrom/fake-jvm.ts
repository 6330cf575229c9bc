/**
 * A fake Maelstrom process, which starts one node at a time and has Maelstrom's command line in `ps`. Each line of
 * stdin is either a node's command line as a JSON array, `kill`, or a message for the node.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';

process.title = 'java -jar maelstrom.jar';
const cwd = process.platform === 'linux' || !existsSync(tmpdir()) ? '/tmp' : tmpdir();
let node: ChildProcess | undefined;

for await (const line of createInterface({ input: process.stdin })) {
  if (line.startsWith('[')) {
    const [file = '', ...args] = JSON.parse(line) as string[];
    node = spawn(file, args, { cwd, stdio: ['pipe', 'inherit', 'inherit'] });
    node.stdin?.on('error', () => {});
    node.on('exit', () => process.stdout.write('\nended\n'));
  } else if (line === 'kill') node?.kill('SIGKILL');
  else node?.stdin?.write(`${line}\n`);
}
node?.kill('SIGKILL');

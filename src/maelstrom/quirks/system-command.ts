/** Runs commands such as `ps` and `lsof` to inspect processes on systems without /proc, such as macOS. */

import { existsSync } from 'node:fs';

/** The command timeout. It must be well below the 10 s that Maelstrom waits for the reply to `init`. */
const timeoutMs = 5000;

export function hasProc(): boolean {
  return existsSync('/proc/self/stat');
}

/** Returns a command's stdout regardless of its exit status, or an empty string if the command is missing. */
export function outputOf(command: string, args: readonly string[]): string {
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  // Pass only PATH, because variables such as COLUMNS change the output. On macOS, lsof is in /usr/sbin.
  const env = { PATH: `${process.env['PATH'] ?? '/bin:/usr/bin'}:/usr/sbin` };
  return spawnSync(command, args, { env, encoding: 'utf8', timeout: timeoutMs }).stdout ?? '';
}

/** Systems without /proc, such as macOS, describe processes only through commands. */

import { existsSync } from 'node:fs';

/** Maelstrom waits 10 s for the reply to `init`. */
const timeoutMs = 5000;

export function hasProc(): boolean {
  return existsSync('/proc/self/stat');
}

/** Returns a command's stdout regardless of its exit status, or an empty string if the command is missing. */
export function outputOf(command: string, args: readonly string[]): string {
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  // Other variables, such as COLUMNS, change the output. On macOS, lsof is in /usr/sbin.
  const env = { PATH: `${process.env['PATH'] ?? '/bin:/usr/bin'}:/usr/sbin` };
  return spawnSync(command, args, { env, encoding: 'utf8', timeout: timeoutMs }).stdout ?? '';
}

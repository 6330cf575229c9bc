import { isWindows } from './is-windows.ts';

/** A text as one word of a shell command. On Windows, the word suits both cmd and PowerShell. */
export function shellWord(text: string): string {
  if (isWindows()) return /^[\w+:.~/\\-]+$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

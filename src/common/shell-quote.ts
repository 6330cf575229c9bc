import { isWindows } from './is-windows.ts';

/** Quotes a string as one shell argument. On Windows, the result works in both cmd and PowerShell. */
export function shellQuote(text: string): string {
  if (isWindows()) return /^[\w+:.~/\\-]+$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

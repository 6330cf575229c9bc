/** Locates the course's files, in either a Git checkout or the installed package. */

import { basename, delimiter, dirname, relative, sep } from 'node:path';
import { isWindows } from '../../../common/is-windows.ts';
import { packageFile } from '../../../common/package-file.ts';
import { shellQuote } from '../../../common/shell-quote.ts';

function displayPath(path: string): string {
  const relativePath = relative('.', path);
  if (relativePath.startsWith('..')) return path;
  return relativePath.includes(sep) ? relativePath : `./${relativePath}`;
}

/** Returns the path of a page in docs/learn, relative to the working directory if the page is inside it. */
export function pagePath(page: string): string {
  const [file, ...section] = page.split('#');
  return [displayPath(packageFile(`docs/learn/${file}`)), ...section].join('#');
}

/** Returns the shell command that invokes this CLI: its bare name if it is on PATH, and otherwise its path. */
export function cliCommand(): string {
  const path = process.argv[1] ?? 'raftwright';
  // Windows ignores the shebang line.
  if (isWindows()) return `node ${shellQuote(displayPath(path))}`;
  const isInPath = (process.env['PATH'] ?? '').split(delimiter).includes(dirname(path));
  // node_modules/.bin is on PATH only under npm and npx, not in the user's shell.
  if (dirname(path).endsWith('node_modules/.bin')) return 'npx raftwright';
  return isInPath ? basename(path) : shellQuote(displayPath(path));
}

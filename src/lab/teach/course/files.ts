/** Locates the course's files, in either a Git checkout or the installed package. */

import { basename, delimiter, dirname, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isWindows } from '../../../common/is-windows.ts';
import { shellWord } from '../../../common/shell-word.ts';

const root = new URL('../../../../../', import.meta.url);

export const packageFile = (path: string): string => fileURLToPath(new URL(path, root));

function shortest(path: string): string {
  const near = relative('.', path);
  if (near.startsWith('..')) return path;
  return near.includes(sep) ? near : `./${near}`;
}

/** Returns the path of a page in docs/learn, relative to the working directory if the page is inside it. */
export function pagePath(page: string): string {
  const [file, ...section] = page.split('#');
  return [shortest(packageFile(`docs/learn/${file}`)), ...section].join('#');
}

/** Returns the shell command that invokes this CLI: its bare name if it is on PATH, and otherwise its path. */
export function ownCommand(): string {
  const path = process.argv[1] ?? 'raftwright';
  // Windows ignores the shebang line.
  if (isWindows()) return `node ${shellWord(shortest(path))}`;
  const isInPath = (process.env['PATH'] ?? '').split(delimiter).includes(dirname(path));
  // node_modules/.bin is on PATH only under npm and npx, not in the user's shell.
  if (dirname(path).endsWith('node_modules/.bin')) return 'npx raftwright';
  return isInPath ? basename(path) : shellWord(shortest(path));
}

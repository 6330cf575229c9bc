/** The package's entry points, with their import paths and source files. */

import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = resolve(dirname(fileURLToPath(import.meta.url)), '../../..');

/** Lower layers come first, because a type that several entry points export is documented on the first one's page. */
const order = ['raft', 'machine', 'storage', 'maelstrom', 'metrics', 'checker'];

const { exports } = JSON.parse(readFileSync(resolve(root, 'package.json'), 'utf8'));

const place = (path) => {
  const at = order.indexOf(path.replace('./', ''));
  return path === '.' ? order.length + 1 : at === -1 ? order.length : at;
};

/** The opening comment of a source file, without comment markers. */
function headOf(file) {
  const [, comment = ''] = /^\/\*\*([\s\S]*?)\*\//.exec(readFileSync(file, 'utf8')) ?? [];
  return comment.replaceAll(/^[ ]*\*?[ ]?/gm, '').trim();
}

/**
 * The package's entry points. Each has its import specifier (`path`), its source `file`, that file's opening comment
 * (`head`), its `page` in the API reference, and its TypeDoc module `name`.
 */
export const entries = Object.keys(exports)
  .filter((path) => typeof exports[path] !== 'string')
  .sort((a, b) => place(a) - place(b))
  .map((path) => {
    const file = resolve(
      root,
      exports[path].types.replace(/^\.\/dist\/types\/(.*)\.d\.ts$/, 'src/$1.ts'),
    );
    return {
      path: path.replace(/^\./, 'raftwright'),
      page: path === '.' ? 'raftwright' : path.slice(2),
      file,
      head: headOf(file),
      name: relative(resolve(root, 'src'), file).replace(/(\/index)?\.ts$/, ''),
    };
  });

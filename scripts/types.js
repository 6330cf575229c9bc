/**
 * Copies the declarations that the package's entries reach from dist/src to dist/types. A file's other declarations are
 * left out, and so are the files that only they import.
 */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { manifest } from './plugins.js';

/** A statement begins in the first column, with its doc comment or its keyword, and lasts until the next. */
const start = /(?:\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)*(?:import|export|declare|type|interface) /
  .source;
const statement = new RegExp(`^${start}.*\\n(?:(?!${start}).*\\n)*`, 'gm');
const list = /^((?:import|export) (?:type )?)\{(.*)\}(.*;)$/m;
const declaration = /^(?:export )?(?:declare )?(?:abstract )?\w+ (\w+)/m;

/** Splits a file into parts that each declare, import or re-export one name. */
function partsOf(file) {
  const statements = readFileSync(join('dist/src', file), 'utf8').match(statement);
  return statements.flatMap((text) => {
    const code = text.replace(/\/\*[\s\S]*?\*\//g, '');
    const fileOf = (path) => join(dirname(file), path.replace(/\.ts$/, '.d.ts'));
    const [, path] = /from '(\..*)';$/m.exec(code) ?? [];
    if (/^export (type )?\*/m.test(code)) return [{ star: fileOf(path), text: code.trimStart() }];
    const [, before, names, after] = list.exec(code) ?? [];
    if (names === undefined) {
      const imported = [...code.matchAll(/import\(["'](\..*?)["']\)\.(\w+)/g)];
      const needs = [
        ...code.match(/\w+/g).map((word) => [file, word]),
        ...imported.map(([, from, name]) => [fileOf(from), name]),
      ];
      return [{ name: declaration.exec(code)[1], text, needs }];
    }
    return (names.match(/\w[\w ]*\w|\w/g) ?? []).map((item) => {
      const [original, name = original] = item.replace(/^type /, '').split(' as ');
      const needs = path === undefined ? [[file, original]] : [[fileOf(path), original]];
      return { name, text: `${before}{ ${item} }${after}\n`, needs };
    });
  });
}

const files = new Map();
const kept = new Set();

/** Keeps the parts of a file that have this name, with all that they need. Returns whether there are any. */
function keep(file, name) {
  if (!files.has(file)) files.set(file, partsOf(file));
  const parts = files
    .get(file)
    .filter((part) => part.name === name || (part.star !== undefined && keep(part.star, name)));
  for (const part of parts.filter((it) => !kept.has(it))) {
    kept.add(part);
    for (const need of part.needs ?? []) keep(...need);
  }
  return parts.length > 0;
}

for (const { types } of Object.values(manifest.exports).filter((it) => typeof it !== 'string')) {
  const file = relative('dist/types', types);
  for (const { name, text } of partsOf(file)) if (/^export /m.test(text)) keep(file, name);
}

rmSync('dist/types', { recursive: true, force: true });
for (const [file, parts] of files) {
  const text = parts.flatMap((part) => (kept.has(part) ? part.text : [])).join('');
  if (text === '') continue;
  mkdirSync(join('dist/types', dirname(file)), { recursive: true });
  // Without `export {}`, a declaration file exports even the names that are not marked.
  writeFileSync(join('dist/types', file), `${text}export {};\n`);
}

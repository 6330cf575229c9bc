/** The options and plugins of esbuild for code that runs on Node.js. */

import { readFileSync } from 'node:fs';
import { dirname, posix, relative, sep } from 'node:path';
import { transform } from 'esbuild';

export const manifest = JSON.parse(readFileSync('package.json', 'utf8'));

export const programs = 'dist/programs';

export const forNode = { bundle: true, platform: 'node', target: 'node26', logLevel: 'warning' };

/** Writes the version into the programs, so that they do not need package.json. */
export function withVersion(text, path) {
  return path === 'src/common/version.ts' ? `export const version = '${manifest.version}';` : text;
}

/** Lets a bundled module find the files that it would find from dist/src. Workers are bundled beside it. */
export function withUrls(text, path) {
  const place = posix.join('..', dirname(path));
  return text.replace(/new URL\('(.*?)', import\.meta\.url\)/g, (call, file) =>
    /^\.\/[\w-]+-(worker|thread)\.js$/.test(file)
      ? call
      : `new URL('${posix.join(place, file)}', import.meta.url)`,
  );
}

/**
 * Node.js defines the global `Buffer` by a getter, which V8 calls at each use. So the store's code imports it.
 * Other folders must load without Node.js.
 */
export function withBufferImport(text, path) {
  if (!/^src\/(store|persistence|cluster\/transport)\//.test(path)) return text;
  const usesGlobal = /\bBuffer\.\w+\(/.test(text) && !text.includes("'node:buffer'");
  return usesGlobal ? `import { Buffer } from 'node:buffer';${text}` : text;
}

/** esbuild keeps the doc comments of members. Editors read them from the type declarations, so the bundles need none. */
export async function withoutDocComments(text) {
  const comment = /^ +\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n/gm;
  const stripped = text.replace(comment, '');
  if (stripped === text) return text;
  const codeOf = async (source) =>
    (await transform(source, { loader: 'ts', minifyWhitespace: true })).code;
  // The pattern may also match inside a template literal.
  return (await codeOf(stripped)) === (await codeOf(text)) ? stripped : text;
}

/** A plugin that applies these edits to each source file. */
export function editing(...edits) {
  return {
    name: 'editing',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, async (file) => {
        const path = relative('.', file.path).replaceAll(sep, '/');
        let contents = readFileSync(path, 'utf8');
        for (const edit of edits) contents = await edit(contents, path);
        return { contents, loader: 'ts' };
      });
    },
  };
}

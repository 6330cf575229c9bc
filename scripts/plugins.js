/** The plugins of esbuild for code that runs on Node.js. */

import { readFileSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { transform } from 'esbuild';

export const manifest = JSON.parse(readFileSync('package.json', 'utf8'));

/** Writes the version into the programs, so that they do not need package.json. */
export function withVersion(text, path) {
  return path === 'src/common/version.ts' ? `export const version = '${manifest.version}';` : text;
}

/**
 * Makes a module start the bundle of its worker, which is beside its own. webpack copies such a file into its output,
 * without the chunks that it imports. With `.mjs`, the copy still parses as a module, so it fails on a missing import,
 * which `startStore` reports as BUNDLED.
 */
export function withWorkerBundles(text) {
  return text.replace(
    /new URL\('[\w./]*\/([\w-]+-(?:worker|thread))\.ts', import\.meta\.url\)/g,
    "new URL('./$1.mjs', import.meta.url)",
  );
}

/**
 * Node.js defines the global `Buffer` by a getter, which V8 calls at each use. So the code of servers imports it.
 * Other folders must load without Node.js.
 */
export function withBufferImport(text, path) {
  if (!/^src\/(store|library|persistence|cluster\/transport)\//.test(path)) return text;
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

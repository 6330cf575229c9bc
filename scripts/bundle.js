/** Bundles the browser scripts, the programs in bin, and the package entry points. The last two share their chunks. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { build } from 'esbuild';
import {
  editing,
  forNode,
  manifest,
  programs,
  withBufferImport,
  withoutDocComments,
  withUrls,
  withVersion,
} from './plugins.js';

await build({
  entryPoints: [
    'src/observe/pages/browser/*.ts',
    'src/lab/show/pages/browser/*.ts',
    'src/lab/teach/theatre/main.ts',
  ],
  bundle: true,
  minify: true,
  target: 'es2022',
  outbase: 'src',
  outdir: 'dist/src',
  logLevel: 'warning',
});

const entries = Object.values(manifest.exports)
  .filter((entry) => typeof entry !== 'string')
  .map((entry) => [
    basename(entry.default, '.js'),
    entry.types.replace(/^\.\/dist\/types\/(.*)\.d\.ts$/, 'src/$1.ts'),
  ]);

// The names of shared chunks change with their content.
rmSync(programs, { recursive: true, force: true });

const { outputFiles } = await build({
  ...forNode,
  entryPoints: {
    ...Object.fromEntries(entries),
    'raftwright-modules': 'src/main.ts',
    'raft-node-modules': 'src/maelstrom/cli/raft-node.ts',
    'maelstrom-presets': 'src/lab/cli/maelstrom-presets/main.ts',
    'member-thread': 'src/store/thread/main.ts',
    'short-raft': 'course/raft.ts',
    'message-cost-thread': 'src/lab/run/harness/message-cost-thread.ts',
    'soak-worker': 'src/lab/simulate/raft/soak-worker.ts',
  },
  // An entry, or a command of `raftwright`, loads only the code that it needs.
  splitting: true,
  format: 'esm',
  outdir: programs,
  plugins: [editing(withVersion, withUrls, withBufferImport, withoutDocComments)],
  write: false,
});

/** esbuild renames a class that mentions itself to `_Name`. Its option `keepNames` would slow down each closure. */
function withClassNames(text) {
  const renamed = new Set(
    Array.from(text.matchAll(/^var (\w+) = class _\1\b/gm), ([, name]) => name),
  );
  return text.replace(/\b_([A-Z]\w*)/g, (word, name) => (renamed.has(name) ? name : word));
}

/**
 * webpack copies the member's worker into its output, without the chunks that it imports. With `.mjs`, the copy still
 * parses as a module, so it fails on a missing import, which `startStore` reports as BUNDLED.
 */
const withExtension = (path) => path.replace(/member-thread\.js$/, 'member-thread.mjs');

mkdirSync(programs);
for (const { path, text } of outputFiles) writeFileSync(withExtension(path), withClassNames(text));

/** Writes a program's launcher, which checks the Node.js version before it loads code that needs a recent one. */
function writeLauncher(name, code) {
  return build({
    ...forNode,
    target: 'node12.20',
    // The package's `sideEffects: false` would drop the check.
    ignoreAnnotations: true,
    stdin: { contents: `import './scripts/check-node.cjs'; ${code}`, resolveDir: '.' },
    external: [`./${name}-modules.js`],
    format: 'esm',
    outfile: `${programs}/${name}.js`,
  });
}

await writeLauncher(
  'raftwright',
  "export const main = async (...args) => (await import('./raftwright-modules.js')).main(...args);",
);
// The node prefers the precompiled bundle from bytecode.js, which exists only in a clone.
await writeLauncher(
  'raft-node',
  `import { runBundle } from './src/cli/compiled-bundle.ts';
  const bundle = new URL('raft-node.cjs', import.meta.url);
  export async function main(...args) {
    const hasBundle = process.getBuiltinModule('node:fs').existsSync(bundle);
    return (hasBundle ? runBundle(bundle) : await import('./raft-node-modules.js')).main(...args);
  }`,
);

/** Bundles the browser scripts, the programs in bin, and the package entry points. The last two share their chunks. */

import { hash } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { build } from 'esbuild';
import {
  editing,
  manifest,
  withBufferImport,
  withoutDocComments,
  withVersion,
  withWorkerBundles,
} from './plugins.js';

const programs = 'dist/programs';

rmSync('dist/browser', { recursive: true, force: true });
const pages = globSync(['src/observe/pages/browser/*.ts', 'src/lab/show/pages/browser/*.ts']);
const { metafile } = await build({
  entryPoints: {
    ...Object.fromEntries(pages.map((file) => [basename(file, '.ts'), file])),
    theatre: 'src/lab/teach/theatre/main.ts',
  },
  bundle: true,
  minify: true,
  metafile: true,
  target: 'es2022',
  outdir: 'dist/browser',
  logLevel: 'warning',
});

// With these hashes, a clone notices that a script is out of date: see src/observe/pages/browser-script.ts.
for (const [script, { inputs }] of Object.entries(metafile.outputs)) {
  const hashes = Object.keys(inputs).map((file) => [file, hash('sha1', readFileSync(file))]);
  writeFileSync(script.replace(/js$/, 'json'), JSON.stringify(Object.fromEntries(hashes)));
}

const entries = Object.values(manifest.exports)
  .filter((entry) => typeof entry !== 'string')
  .map((entry) => [
    basename(entry.default, '.js'),
    entry.types.replace(/^\.\/dist\/types\/(.*)\.d\.ts$/, 'src/$1.ts'),
  ]);

// The names of shared chunks change with their content.
rmSync(programs, { recursive: true, force: true });

const { outputFiles } = await build({
  bundle: true,
  platform: 'node',
  target: 'node26',
  logLevel: 'warning',
  entryPoints: {
    ...Object.fromEntries(entries),
    raftwright: 'src/main.ts',
    'raft-node': 'src/maelstrom/cli/raft-node.ts',
    'maelstrom-presets': 'src/lab/cli/maelstrom-presets/main.ts',
    'member-thread': 'src/store/thread/member-thread.ts',
    'short-raft': 'course/raft.ts',
    'message-cost-thread': 'src/lab/run/harness/message-cost-thread.ts',
    'soak-worker': 'src/lab/simulate/raft/soak-worker.ts',
  },
  // An entry, or a command of `raftwright`, loads only the code that it needs.
  splitting: true,
  format: 'esm',
  outdir: programs,
  plugins: [editing(withVersion, withWorkerBundles, withBufferImport, withoutDocComments)],
  write: false,
});

/** esbuild renames a class that mentions itself to `_Name`. Its option `keepNames` would slow down each closure. */
function withClassNames(text) {
  const renamed = new Set(
    Array.from(text.matchAll(/^var (\w+) = class _\1\b/gm), ([, name]) => name),
  );
  return text.replace(/\b_([A-Z]\w*)/g, (word, name) => (renamed.has(name) ? name : word));
}

/** Workers have the extension that `withWorkerBundles` expects. */
const withExtension = (path) => path.replace(/-(thread|worker)\.js$/, '-$1.mjs');

mkdirSync(programs);
for (const { path, text } of outputFiles) writeFileSync(withExtension(path), withClassNames(text));

/** After the compiler: bundles the scripts of pages, and the programs in bin, which so start fast. */

import { readFile, rm } from 'node:fs/promises';
import { dirname, posix, relative, resolve, sep } from 'node:path';
import { build } from 'esbuild';

const programs = resolve('dist/programs');

/** Lets bundled modules find the files beside their originals, unless these are bundled too. */
const urls = {
  name: 'urls',
  setup({ onLoad }) {
    onLoad({ filter: /dist[\\/]src[\\/].*\.js$/ }, async ({ path }) => {
      const place = relative(programs, dirname(path)).replaceAll(sep, '/');
      const text = await readFile(path, 'utf8');
      const contents = text.replace(/new URL\('(.*?)', import\.meta\.url\)/g, (call, file) =>
        file.endsWith('soak-worker.js')
          ? call
          : `new URL('${posix.join(place, file)}', import.meta.url)`,
      );
      return { contents };
    });
  },
};

/** Writes the version into the programs, so that they do not need package.json. */
const version = {
  name: 'version',
  setup({ onLoad }) {
    onLoad({ filter: /dist[\\/]src[\\/]common[\\/]version\.js$/ }, async () => {
      const manifest = JSON.parse(await readFile('package.json', 'utf8'));
      return { contents: `export const version = '${manifest.version}';` };
    });
  },
};

await build({
  entryPoints: [
    'src/observe/pages/browser/*.ts',
    'src/lab/pages/browser/*.ts',
    'src/lab/theatre/main.ts',
  ],
  bundle: true,
  minify: true,
  target: 'es2022',
  outbase: 'src',
  outdir: 'dist/src',
  logLevel: 'warning',
});

// The names of shared chunks change with their content.
await rm(programs, { recursive: true, force: true });

await build({
  entryPoints: {
    raftwright: 'dist/src/main.js',
    'raft-node': 'dist/src/cli/raft-node.js',
    'maelstrom-presets': 'dist/src/lab/cli/maelstrom-presets/main.js',
    'member-thread': 'dist/src/store/thread/main.js',
    'short-raft': 'dist/course/raft.js',
    'soak-worker': 'dist/src/lab/simulation/soak-worker.js',
    'store-soak-worker': 'dist/src/lab/store-simulation/store-soak-worker.js',
    'jumping-clock': 'dist/src/lab/store/jumping-clock.js',
    'failing-disk': 'dist/src/lab/store/failing-disk.js',
  },
  bundle: true,
  // Each command of `raftwright` stays a file of its own.
  splitting: true,
  format: 'esm',
  inject: ['node-globals.js'],
  platform: 'node',
  target: 'node20.19',
  outdir: programs,
  plugins: [version, urls],
  logLevel: 'warning',
});

/** After the compiler: bundles the scripts of pages, and the programs in bin, which so start fast. */

import { readFile, rm } from 'node:fs/promises';
import { dirname, posix, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { saveBytecode } from '../dist/src/cli/compiled-bundle.js';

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

// The names of shared chunks change with their content.
await rm(programs, { recursive: true, force: true });

const forNode = { bundle: true, platform: 'node', target: 'node20.19', logLevel: 'warning' };

await build({
  ...forNode,
  entryPoints: {
    'raftwright-modules': 'dist/src/main.js',
    'raft-node-modules': 'dist/src/cli/raft-node.js',
    'maelstrom-presets': 'dist/src/lab/cli/maelstrom-presets/main.js',
    'member-thread': 'dist/src/store/thread/main.js',
    'short-raft': 'dist/course/raft.js',
    'soak-worker': 'dist/src/lab/simulate/raft/soak-worker.js',
    'store-soak-worker': 'dist/src/lab/simulate/store/store-soak-worker.js',
    'jumping-clock': 'dist/src/lab/run/store/jumping-clock.js',
    'failing-disk': 'dist/src/lab/run/store/failing-disk.js',
  },
  // Each command of `raftwright` stays a file of its own.
  splitting: true,
  format: 'esm',
  inject: ['build/node-globals.js'],
  outdir: programs,
  plugins: [version, urls],
});

/**
 * Also builds a program as one file, and compiles it in advance. The package leaves that out, because bytecode fits
 * only one version of Node.js.
 *
 * @param isCovered an expression that says whether the file has all code for `main(...args)`
 */
async function compile(name, entry, isCovered = 'true', plugins = []) {
  const outfile = resolve(programs, `${name}.cjs`);
  await build({
    ...forNode,
    entryPoints: [entry],
    format: 'cjs',
    define: { 'import.meta.url': 'bundleUrl' },
    supported: { 'dynamic-import': false },
    outfile,
    plugins: [version, urls, ...plugins],
  });
  saveBytecode(pathToFileURL(outfile));
  await build({
    ...forNode,
    stdin: {
      contents: `import { runBundle } from './dist/src/cli/compiled-bundle.js';
        const bundle = new URL('${name}.cjs', import.meta.url);
        export async function main(...args) {
          const hasBundle = ${isCovered} && process.getBuiltinModule('node:fs').existsSync(bundle);
          return (hasBundle ? runBundle(bundle) : await import('./${name}-modules.js')).main(...args);
        }`,
      resolveDir: '.',
    },
    external: [`./${name}-modules.js`],
    format: 'esm',
    outfile: resolve(programs, `${name}.js`),
  });
}

const onlyServe = {
  name: 'only-serve',
  setup({ onResolve }) {
    onResolve({ filter: /-command\.js$/ }, ({ path, kind }) =>
      kind === 'dynamic-import' && !path.endsWith('/serve-command.js') ? { external: true } : null,
    );
  },
};

// A test starts many nodes at once, and an upgrade waits for each member.
await compile('raft-node', 'dist/src/cli/raft-node.js');
await compile('raftwright', 'dist/src/main.js', "args[0][0] === 'serve'", [onlyServe]);

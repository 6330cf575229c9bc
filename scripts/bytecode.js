/**
 * Builds the Maelstrom node as one file, and compiles it in advance, because a test starts many nodes at once. The package
 * leaves these files out, because bytecode fits only one version of Node.js.
 */

import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { saveBytecode } from '../dist/src/cli/compiled-bundle.js';
import { editing, forNode, programs, withUrls, withVersion } from './plugins.js';

const outfile = `${programs}/raft-node.cjs`;
await build({
  ...forNode,
  entryPoints: ['src/maelstrom/cli/raft-node.ts'],
  format: 'cjs',
  define: { 'import.meta.url': 'bundleUrl' },
  supported: { 'dynamic-import': false },
  outfile,
  plugins: [editing(withVersion, withUrls)],
});
saveBytecode(pathToFileURL(outfile));

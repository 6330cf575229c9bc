/** Builds a variant of course/raft.ts as an executable for `raftwright test --bin`. */

import { chmodSync } from 'node:fs';
import { buildSync } from 'esbuild';
import { repositoryFile } from '../../../support/process.ts';
import { type Replacement, shortRaftSource } from './short-raft.ts';

/** Adds `wire.emit`, which sends a raw message, to the executable. short-raft.ts does the same for in-process runs. */
const withEmit: Replacement = [
  'new Raft(wire)',
  'new Raft({ ...wire, emit: (message) => console.log(JSON.stringify(message)) })',
];

/** Patches course/raft.ts and bundles it into the executable `outfile`, whose name must end with `.mjs`. */
export function buildShortRaft(outfile: string, replacements: readonly Replacement[]): void {
  const contents = `#!/usr/bin/env node\n${shortRaftSource([...replacements, withEmit])}`;
  const stdin = { contents, loader: 'ts', resolveDir: repositoryFile('course') } as const;
  buildSync({ stdin, outfile, bundle: true, format: 'esm', platform: 'node', logLevel: 'error' });
  chmodSync(outfile, 0o755);
}

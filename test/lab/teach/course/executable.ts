/** Builds a variant of the short Raft as a program for `raftwright test --bin`. */

import { chmodSync } from 'node:fs';
import { buildSync } from 'esbuild';
import { repositoryFile } from '../../../support/process.ts';
import { type Replacement, shortRaftSource } from './short-raft.ts';

/** Gives a real process the `emit` that short-raft.ts gives to a program in the test's process. */
const withEmit: Replacement = [
  'new Raft(wire)',
  'new Raft({ ...wire, emit: (message) => console.log(JSON.stringify(message)) })',
];

/** @param outfile must end with `.mjs` */
export function buildShortRaft(outfile: string, replacements: readonly Replacement[]): void {
  const contents = `#!/usr/bin/env node\n${shortRaftSource([...replacements, withEmit])}`;
  const stdin = { contents, loader: 'ts', resolveDir: repositoryFile('course') } as const;
  buildSync({ stdin, outfile, bundle: true, format: 'esm', platform: 'node', logLevel: 'error' });
  chmodSync(outfile, 0o755);
}

/** The skeletons (starter code) that `course start` provides for each language. */

import { chmodSync, constants, copyFileSync, lstatSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { packageFile } from './files.ts';

export interface Skeleton {
  /** The skeleton's directory in course/skeletons. */
  readonly language: string;
  readonly aliases: readonly string[];
  /** The file in which the student implements Raft. */
  readonly own: string;
  /** The file that implements input and output. */
  readonly wire: string;
  readonly others: readonly string[];
}

export const skeletons: readonly Skeleton[] = [
  { language: 'python', aliases: ['py', 'python3'], own: 'node.py', wire: 'wire.py', others: [] },
  {
    language: 'javascript',
    aliases: ['js', 'node'],
    own: 'node.mjs',
    wire: 'wire.mjs',
    others: [],
  },
  {
    language: 'typescript',
    aliases: ['ts'],
    own: 'node.ts',
    wire: 'wire.ts',
    others: ['package.json', 'tsconfig.json'],
  },
  { language: 'go', aliases: ['golang'], own: 'node.go', wire: 'wire.go', others: ['go.mod'] },
];

/**
 * Copies a skeleton into a directory, unless that would overwrite a file.
 *
 * @returns the files that already exist; if there are any, nothing was written
 */
export function copySkeleton(skeleton: Skeleton, directory: string): readonly string[] {
  const { language, own, wire, others } = skeleton;
  const names = [own, wire, ...others];
  const existing = names
    .map((name) => join(directory, name))
    .filter((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined);
  if (existing.length > 0) return existing;
  mkdirSync(directory, { recursive: true });
  for (const name of names) {
    const path = join(directory, name);
    copyFileSync(
      packageFile(`course/skeletons/${language}/${name}`),
      path,
      constants.COPYFILE_EXCL,
    );
    // The installed files may be read-only, and may have lost their modes.
    chmodSync(path, /^node\.(py|mjs)$/.test(name) ? 0o755 : 0o644);
  }
  return [];
}

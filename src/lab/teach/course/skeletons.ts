/** The skeletons (starter code) that `course start` provides for each language. */

import { chmodSync, constants, copyFileSync, lstatSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { packageFile } from '../../../common/package-file.ts';

export interface Skeleton {
  /** The skeleton's directory in course/skeletons. */
  readonly language: string;
  readonly aliases: readonly string[];
  /** The file in which the student implements Raft. */
  readonly nodeFile: string;
  /** The file that implements input and output. */
  readonly wireFile: string;
  readonly otherFiles: readonly string[];
}

export const skeletons: readonly Skeleton[] = [
  {
    language: 'python',
    aliases: ['py', 'python3'],
    nodeFile: 'node.py',
    wireFile: 'wire.py',
    otherFiles: [],
  },
  {
    language: 'javascript',
    aliases: ['js', 'node'],
    nodeFile: 'node.mjs',
    wireFile: 'wire.mjs',
    otherFiles: [],
  },
  {
    language: 'typescript',
    aliases: ['ts'],
    nodeFile: 'node.ts',
    wireFile: 'wire.ts',
    otherFiles: ['package.json', 'tsconfig.json'],
  },
  {
    language: 'go',
    aliases: ['golang'],
    nodeFile: 'node.go',
    wireFile: 'wire.go',
    otherFiles: ['go.mod'],
  },
];

/**
 * Copies a skeleton into a directory, unless that would overwrite a file.
 *
 * @returns the files that already exist; if there are any, nothing was written
 */
export function copySkeleton(skeleton: Skeleton, directory: string): readonly string[] {
  const { language, nodeFile, wireFile, otherFiles } = skeleton;
  const names = [nodeFile, wireFile, ...otherFiles];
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
    chmodSync(path, /^node\.(py|mjs|ts)$/.test(name) ? 0o755 : 0o644);
  }
  return [];
}

/** The chapters of the guide, as files. */

import { readdirSync, readFileSync } from 'node:fs';
import { repositoryFile } from '../../support/process.ts';

export interface Chapter {
  /** The chapter's path relative to the repository root, such as `docs/learn/guide/03-the-log.md`. */
  readonly path: string;
  readonly text: string;
}

const folder = 'docs/learn/guide';

/** Reads the guide's pages: README.md first, then the chapters in order. */
export function readGuide(): readonly Chapter[] {
  const names = readdirSync(repositoryFile(folder)).filter((name) => name.endsWith('.md'));
  const chapters = names.filter((name) => name !== 'README.md').sort();
  return ['README.md', ...chapters].map((name) => {
    const path = `${folder}/${name}`;
    return { path, text: readFileSync(repositoryFile(path), 'utf8') };
  });
}

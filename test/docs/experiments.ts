/** `make experiments`: runs the experiments of docs/learn/change-the-core.md, and writes their results into the page. */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { repositoryFile } from '../support/process.ts';

export const experimentsPage: string = repositoryFile('docs/learn/change-the-core.md');

/** Matches an experiment's commands, and the block with their results. */
export const experimentPattern: RegExp = /^(```sh\n(run default[^`]*)```\n\n```\n)[^`]*/gm;

if (import.meta.main) {
  const page = readFileSync(experimentsPage, 'utf8');
  const [, functions] = /```sh\n(run\(\)[^`]*)/.exec(page) ?? [];
  const updated = page.replace(experimentPattern, (_, head: string, commands: string) => {
    const script = `${functions}${commands.replace(/^run .*/gm, '$& >&2')}`;
    const options = { cwd: repositoryFile(''), encoding: 'utf8' } as const;
    return head + execFileSync('sh', ['-c', script], options);
  });
  writeFileSync(experimentsPage, updated);
}

/** Extracts commands and their expected output from a docs page. */

import { readFileSync } from 'node:fs';
import { repositoryFile } from '../../support/process.ts';

export interface DocumentedRun {
  /** The name of the program. */
  readonly name: string;
  readonly command: readonly string[];
  readonly output: RegExp;
}

/** Returns each code block that starts with a command. An ellipsis matches any text, including line breaks. */
export function documentedRunsIn(page: string): readonly DocumentedRun[] {
  const text = readFileSync(repositoryFile(page), 'utf8');
  return [...text.matchAll(/```\n\$ (.*)\n([^`]*)```/g)].map(([, command = '', output = '']) => ({
    name: /examples\/(?:(?:bin|store)\/)?([a-z-]+)/.exec(command)?.[1] ?? command,
    command: command.split(' '),
    output: patternOf(output),
  }));
}

function patternOf(output: string): RegExp {
  const parts = output.split('…').map((part) => RegExp.escape(part));
  return new RegExp(`^${parts.join('[\\s\\S]*')}$`);
}

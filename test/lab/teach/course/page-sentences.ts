/** The sentences under "What to build" on a page of the course, as plain text. */

import { readFileSync } from 'node:fs';
import { sectionsOf } from '../../../docs/guide/markdown.ts';
import { repositoryFile } from '../../../support/process.ts';

const tableHeader = /^\|.*\n\|[-|]+$/gm;
const blockStart = /\n\n|^(?:- |\d+\. |\| )/m;
const ruleNames = / \(`[a-z]+(?:-[a-z]+)*`(?:, `[a-z]+(?:-[a-z]+)*`)*\)/g;
const link = /\[([^\]]*)\]\([^)]*\)/g;

/** Returns the sentences in a course page's "What to build" section. A table row counts as one sentence. */
export function sentencesOf(page: string): string[] {
  const text = readFileSync(repositoryFile(`docs/learn/course/${page}`), 'utf8');
  const section = sectionsOf(text).find(({ title }) => title === 'What to build');
  if (section === undefined) throw new Error(`${page} has no section "What to build"`);
  return section.lines
    .join('\n')
    .replaceAll(tableHeader, '')
    .split(blockStart)
    .map(toPlainText)
    .flatMap((block) => block.split(/(?<=\.) /))
    .filter((sentence) => sentence !== '');
}

function toPlainText(markdown: string): string {
  return markdown
    .replaceAll(/\s+/g, ' ')
    .replaceAll(ruleNames, '')
    .replaceAll(link, '$1')
    .replaceAll(/[`*]/g, '')
    .trim();
}

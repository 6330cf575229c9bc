/** Checks the structure that all chapters share. */

import { basename } from 'node:path';
import { seededBugs } from '../../search/museum/bugs/index.ts';
import type { Chapter } from './chapter.ts';
import { linksOf, type Section, sectionsOf } from './markdown.ts';
import { widthMax } from './wrap.ts';

/** The maximum chapter length: about ten minutes of reading. Traces count, but answers to exercises do not. */
const lineCountMax = 300;

const closingSections = ['Files', 'Exercises', 'Next'];

/** Lists a chapter's deviations from the standard structure. `guide` holds README.md and all chapters, in order. */
export function structureProblems(chapter: Chapter, guide: readonly Chapter[]): readonly string[] {
  const { path, text } = chapter;
  const lines = text.split('\n');
  const long = lines.flatMap((line, at) =>
    line.length > widthMax && !/^\||^<!--|^\+ |\]\(/.test(line)
      ? [`line ${at + 1} has ${line.length} characters`]
      : [],
  );
  if (basename(path) === 'README.md') return [...long, ...contentsProblems(chapter, guide)];
  const { length } = text.replaceAll(/^<details>[\s\S]*?^<\/details>$/gm, '').split('\n');
  const tooMany = length > lineCountMax ? [`the chapter is too long: ${length} lines`] : [];
  return [...long, ...tooMany, ...sectionProblems(chapter), ...navigationProblems(chapter, guide)];
}

/** Checks that the guide's README.md lists each chapter by its title. */
function contentsProblems({ text }: Chapter, guide: readonly Chapter[]): readonly string[] {
  const listed = linksOf(text).filter(({ file }) => /^\d\d-/.test(file));
  return guide.slice(1).flatMap(({ path, text }, at) => {
    const link = listed[at];
    const title = titleOf(text);
    const isListed = link?.file === basename(path) && title === `${at + 1}. ${link.text}`;
    return isListed ? [] : [`chapter ${at + 1} of the list is not "${title}", ${basename(path)}`];
  });
}

function sectionProblems({ path, text }: Chapter): readonly string[] {
  const sections = sectionsOf(text);
  const number = Number(basename(path).slice(0, 2));
  const problems: string[] = [];
  if (!titleOf(text).startsWith(`${number}. `))
    problems.push(`the title is not "# ${number}. ..."`);
  const last = sections.filter(({ depth }) => depth === 2).slice(-closingSections.length);
  if (last.map(({ title }) => title).join() !== closingSections.join()) {
    problems.push(`the last sections are not ${closingSections.join(', ')}`);
  }
  return [...problems, ...exerciseProblems(sections)];
}

function exerciseProblems(sections: readonly Section[]): readonly string[] {
  const start = sections.findIndex(({ title }) => title === 'Exercises');
  const end = sections.findIndex(({ title }) => title === 'Next');
  const exercises = sections.slice(start + 1, end);
  const isCountValid = exercises.length >= 2 && exercises.length <= 4;
  const problems = exercises.flatMap(({ title, lines }) => {
    const answer = lines.join('\n').split('<details>')[1] ?? '';
    const numbers = [
      ...answer.matchAll(
        /\[seeded\sbug\s(\d+)\]\(\.\.\/\.\.\/\.\.\/test\/search\/museum\/README\.md\)/gi,
      ),
    ].map(numberIn);
    const unknown = numbers.filter(
      (number) => !seededBugs.some((other) => other.number === number),
    );
    return [
      ...(numbers.length === 0 ? [`the answer to "${title}" names no seeded bug`] : []),
      ...unknown.map((number) => `no seeded bug ${number} exists`),
    ];
  });
  return isCountValid
    ? problems
    : [...problems, `${exercises.length} exercises: expected two to four`];
}

function numberIn([, digits]: RegExpExecArray): number {
  return Number(digits);
}

/** "Next" must link to the next and previous chapters, or to the contents at either end. */
function navigationProblems(chapter: Chapter, guide: readonly Chapter[]): readonly string[] {
  const at = guide.findIndex(({ path }) => path === chapter.path);
  const next = sectionsOf(chapter.text).find(({ title }) => title === 'Next');
  const files = linksOf((next?.lines ?? []).join('\n')).map(({ file }) => file);
  return [guide[at - 1], guide[at + 1] ?? guide[0]]
    .map((other) => basename(other?.path ?? ''))
    .filter((name) => !files.includes(name))
    .map((name) => `"Next" does not lead to ${name}`);
}

function titleOf(text: string): string {
  return sectionsOf(text)[0]?.title ?? '';
}

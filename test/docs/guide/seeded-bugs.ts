/** Renders seeded bugs for the chapters. */

import { readFileSync } from 'node:fs';
import { seededBugs } from '../../search/museum/bugs/index.ts';
import { detectors } from '../../search/museum/detectors/index.ts';
import { isCaught, readRecord } from '../../search/museum/record.ts';
import type { SeededBug } from '../../search/museum/seeded-bug.ts';
import { repositoryFile } from '../../support/process.ts';
import { withoutComments } from '../../support/without-comments.ts';
import { wrap } from './wrap.ts';

/** Matches a named top-level definition. */
const definition = /^(?:export )?(?:async )?(?:function|const|class|interface|type) (\w+)/gm;

/**
 * Looks up a seeded bug by its number.
 *
 * @throws Error if there is none
 */
export function seededBugOf(number: number): SeededBug {
  const bug = seededBugs.find((other) => other.number === number);
  if (bug === undefined) throw new Error(`no seeded bug ${number} exists`);
  return bug;
}

/** The diff of a seeded bug, with the name of the enclosing definition. */
export function diffOf({ file, find, replace }: SeededBug): readonly string[] {
  const text = withoutComments(readFileSync(repositoryFile(`src/${file}`), 'utf8'));
  const at = text.indexOf(find);
  const start = text.lastIndexOf('\n', at) + 1;
  const next = text.indexOf('\n', at + find.length - 1);
  const [before, after] = [text.slice(start, at), text.slice(at + find.length, next)];
  const oldLines = linesOf(`${before}${find}${after}`);
  const newLines = linesOf(`${before}${replace}${after}`);
  const margin = Math.min(
    ...[...oldLines, ...newLines].map((line) => line.length - line.trimStart().length),
  );
  const names = [...text.slice(0, at + (oldLines[0]?.length ?? 0)).matchAll(definition)];
  const where = names.at(-1)?.[1];
  return [
    `@@ src/${file}${where === undefined ? '' : `, ${where}`} @@`,
    ...marked(oldLines, newLines).map(([mark, line]) => `${mark} ${line.slice(margin)}`),
  ];
}

/** Marks lines as removed or added. The common prefix and suffix appear once, as context. */
function marked(
  oldLines: readonly string[],
  newLines: readonly string[],
): readonly [string, string][] {
  const shorter = Math.min(oldLines.length, newLines.length);
  let first = 0;
  while (first < shorter && oldLines[first] === newLines[first]) first++;
  let last = 0;
  while (last < shorter - first && oldLines.at(-1 - last) === newLines.at(-1 - last)) last++;
  const rows = (mark: string, lines: readonly string[]): [string, string][] =>
    lines.map((line) => [mark, line]);
  return [
    ...rows(' ', oldLines.slice(0, first)),
    ...rows('-', oldLines.slice(first, oldLines.length - last)),
    ...rows('+', newLines.slice(first, newLines.length - last)),
    ...rows(' ', oldLines.slice(oldLines.length - last)),
  ];
}

/** The non-empty lines of a string. */
function linesOf(text: string): readonly string[] {
  return text.split('\n').filter((line) => line.trim() !== '');
}

/** Lists the test techniques that catch a seeded bug, each with its failing test, and then those that miss it. */
export function detectionsOf(bug: SeededBug): readonly string[] {
  const findings = readRecord()[bug.number] ?? {};
  const caught: string[] = [];
  const missed: string[] = [];
  for (const { name } of detectors.filter((detector) => detector.reaches(bug.file))) {
    const finding = findings[name];
    if (isCaught(finding)) caught.push(...wrap(finding.by, name.padEnd(15)));
    else if (finding !== undefined) missed.push(name);
  }
  return missed.length === 0 ? caught : [...caught, `missed by ${missed.join(', ')}`];
}

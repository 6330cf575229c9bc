/** Renders seeded bugs for the chapters. */

import { readFileSync } from 'node:fs';
import { seededBugs } from '../../search/museum/bugs/index.ts';
import { reaches } from '../../search/museum/detector.ts';
import { detectors } from '../../search/museum/detectors/index.ts';
import { isCaught, readRecord } from '../../search/museum/record.ts';
import type { SeededBug } from '../../search/museum/seeded-bug.ts';
import { repositoryFile } from '../../support/process.ts';
import { wrap } from './wrap.ts';

/** Matches a named top-level definition. */
const definition = /^(?:export )?(?:async )?(?:function|const|class|interface|type) (\w+)/gm;

/**
 * Looks up a seeded bug by its number.
 *
 * @throws Error if there is none
 */
export function exhibitOf(number: number): SeededBug {
  const exhibit = seededBugs.find((other) => other.number === number);
  if (exhibit === undefined) throw new Error(`no seeded bug ${number} exists`);
  return exhibit;
}

/** The diff of a seeded bug, with the name of the enclosing definition. */
export function diffOf({ file, find, replace }: SeededBug): readonly string[] {
  const text = readFileSync(repositoryFile(`src/${file}`), 'utf8');
  const at = text.indexOf(find);
  const start = text.lastIndexOf('\n', at) + 1;
  const next = text.indexOf('\n', at + find.length - 1);
  const [before, after] = [text.slice(start, at), text.slice(at + find.length, next)];
  const was = linesOf(`${before}${find}${after}`);
  const is = linesOf(`${before}${replace}${after}`);
  const margin = Math.min(...[...was, ...is].map((line) => line.length - line.trimStart().length));
  const names = [...text.slice(0, at + (was[0]?.length ?? 0)).matchAll(definition)];
  const where = names.at(-1)?.[1];
  return [
    `@@ src/${file}${where === undefined ? '' : `, ${where}`} @@`,
    ...marked(was, is).map(([mark, line]) => `${mark} ${line.slice(margin)}`),
  ];
}

/** Marks lines as removed or added. The common prefix and suffix appear once, as context. */
function marked(was: readonly string[], is: readonly string[]): readonly [string, string][] {
  const shorter = Math.min(was.length, is.length);
  let first = 0;
  while (first < shorter && was[first] === is[first]) first++;
  let last = 0;
  while (last < shorter - first && was.at(-1 - last) === is.at(-1 - last)) last++;
  const rows = (mark: string, lines: readonly string[]): [string, string][] =>
    lines.map((line) => [mark, line]);
  return [
    ...rows(' ', was.slice(0, first)),
    ...rows('-', was.slice(first, was.length - last)),
    ...rows('+', is.slice(first, is.length - last)),
    ...rows(' ', was.slice(was.length - last)),
  ];
}

/** The non-empty lines of a string. */
function linesOf(text: string): readonly string[] {
  return text.split('\n').filter((line) => line.trim() !== '');
}

/** Lists the test techniques that catch a seeded bug, each with its failing test, and then those that miss it. */
export function catchesOf(exhibit: SeededBug): readonly string[] {
  const findings = readRecord()[exhibit.number] ?? {};
  const caught: string[] = [];
  const missed: string[] = [];
  for (const { name } of detectors.filter((net) => reaches(net, exhibit))) {
    const finding = findings[name];
    if (isCaught(finding)) caught.push(...wrap(finding.by, name.padEnd(15)));
    else if (finding !== undefined) missed.push(name);
  }
  return missed.length === 0 ? caught : [...caught, `missed by ${missed.join(', ')}`];
}

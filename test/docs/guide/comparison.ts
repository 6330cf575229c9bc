/** Compares test techniques (detectors) by listing the seeded bugs that only some of the techniques catch. */

import { seededBugs, wellKnownCount } from '../../search/museum/bugs/index.ts';
import { detectors } from '../../search/museum/detectors/index.ts';
import { isCaught, readRecord } from '../../search/museum/record.ts';

const queryPattern = /^(\w+(?: or \w+)*), and (?:no other|not (\w+(?: or \w+)*))$/;

/**
 * Returns each query line, followed by the numbers of the matching seeded bugs.
 *
 * @param lines such as `rules or stories, and no other`, `specification, and not simulation`
 * @throws Error when a line is malformed or names an unknown detector.
 */
export function compare(lines: readonly string[]): readonly string[] {
  return lines
    .filter((line) => !line.startsWith(' '))
    .flatMap((line) => {
      const matches = parse(line);
      const numbers = seededBugs
        .map(({ number }) => number)
        .filter((number) => number <= wellKnownCount && matches(detectorsThatCaught(number)));
      return [line, `  ${numbers.length === 0 ? 'none' : numbers.join(' ')}`];
    });
}

function parse(line: string): (caught: readonly string[]) => boolean {
  const [, includedNames, excludedNames] = queryPattern.exec(line) ?? [];
  if (includedNames === undefined) {
    throw new Error(`"${line}" is neither "a or b, and no other" nor "a, and not b or c"`);
  }
  const included = detectorNamesIn(includedNames);
  const excluded =
    excludedNames === undefined
      ? detectors.map(({ name }) => name).filter((name) => !included.includes(name))
      : detectorNamesIn(excludedNames);
  return (caught) =>
    included.some((name) => caught.includes(name)) &&
    !excluded.some((name) => caught.includes(name));
}

function detectorNamesIn(words: string): readonly string[] {
  const names = words.split(' or ');
  for (const name of names) {
    if (!detectors.some((detector) => detector.name === name))
      throw new Error(`unknown detector "${name}"`);
  }
  return names;
}

function detectorsThatCaught(number: number): readonly string[] {
  const findings = readRecord()[number] ?? {};
  return Object.keys(findings).filter((detector) => isCaught(findings[detector]));
}

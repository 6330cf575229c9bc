/** The path and the generator of the committed theatre page. */

import { renderTheatre } from '../../../../src/lab/teach/theatre-page/theatre.ts';
import { readScenarios } from '../../../scenarios/collection.ts';
import { repositoryFile } from '../../../support/process.ts';

export const theatreFile: string = repositoryFile('docs/learn/theatre/index.html');

/** Generates the page from the current sources. */
export function makeTheatre(): string {
  const scenarios = readScenarios().map(({ path, lines }) => ({
    path,
    text: `${lines.map(({ text }) => text).join('\n')}\n`,
  }));
  return renderTheatre(scenarios);
}

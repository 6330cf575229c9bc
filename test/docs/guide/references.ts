/** Checks that the links, files and identifiers mentioned in a guide page exist. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { parseFragment } from '../../../src/lab/teach/theatre/url-fragment.ts';
import { scenarioFile } from '../../scenarios/collection.ts';
import { isDefined } from '../../scenarios/index/definitions.ts';
import { repositoryFile } from '../../support/process.ts';
import type { Chapter } from './chapter.ts';
import { anchorOf, bulletsOf, type Link, linksOf, sectionsOf } from './markdown.ts';

export function brokenReferences(chapter: Chapter): readonly string[] {
  const links = linksOf(chapter.text).flatMap((link) => linkProblems(chapter, link));
  return [...links, ...missingFiles(chapter), ...undefinedNames(chapter)];
}

function linkProblems({ path, text }: Chapter, { file, anchor }: Link): readonly string[] {
  const target = file === '' ? path : normalize(join(dirname(path), file));
  if (!existsSync(repositoryFile(target))) return [`a link to ${file}, which is not there`];
  if (anchor === null) return [];
  if (target.endsWith('.html')) return theatreLinkProblems(anchor);
  const page = file === '' ? text : readFileSync(repositoryFile(target), 'utf8');
  const anchors = sectionsOf(page).map(({ title }) => anchorOf(title));
  return anchors.includes(anchor)
    ? []
    : [`a link to ${file}#${anchor}, but no such heading exists`];
}

/** Checks that a link to the theatre (the in-browser simulator) names an existing scenario. */
function theatreLinkProblems(fragment: string): readonly string[] {
  const target = parseFragment(fragment);
  if (target === null) return [`invalid theatre link #${fragment}`];
  const exists = target.kind === 'script' || existsSync(scenarioFile(target.path));
  return exists ? [] : [`the theatre has no scenario of #${fragment}`];
}

/** Reports the file paths in a chapter's prose and commands that do not exist. */
function missingFiles({ text }: Chapter): readonly string[] {
  const paths = text.matchAll(/(?<![\w./-])((?:src|test|docs|bin)\/[\w./-]*\w)(?![\w*<])/g);
  return [...paths].flatMap(([, path = '']) => {
    return existsSync(repositoryFile(path)) ? [] : [`${path} is named, but does not exist`];
  });
}

/**
 * Checks a chapter's "Files" section. Each item starts with a link or path to a source file, and that file must define
 * the identifiers that the item lists.
 */
function undefinedNames({ path, text }: Chapter): readonly string[] {
  const files = sectionsOf(text).find(({ title }) => title === 'Files');
  return bulletsOf(files?.lines ?? []).flatMap((bullet) => {
    const link = bullet.startsWith('[') ? linksOf(bullet)[0] : undefined;
    const file = link
      ? normalize(join(dirname(path), link.file))
      : /^`((?:src|test)\/\S+)`/.exec(bullet)?.[1];
    if (file === undefined) return [`item must start with a link or path: "${bullet}"`];
    const names = [...bullet.matchAll(/`(\w+)`/g)].map(([, name = '']) => name);
    return names
      .filter((name) => file.endsWith('.ts') && !isDefined({ file, name }))
      .map((name) => `${file} does not define ${name}`);
  });
}

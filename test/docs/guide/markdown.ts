/** Parses a page's Markdown as far as the checks need it. */

export interface Section {
  /** The heading level, which is 1 for the page title. */
  readonly depth: number;
  readonly title: string;
  /** The section's lines, up to the next heading of any level. */
  readonly lines: readonly string[];
}

/** The page without its fenced blocks. */
export function proseOf(text: string): string {
  return text.replaceAll(/^```[\s\S]*?^```$/gm, '');
}

export function sectionsOf(text: string): readonly Section[] {
  const sections: { depth: number; title: string; lines: string[] }[] = [];
  for (const line of proseOf(text).split('\n')) {
    const [, marks, title = ''] = /^(#+) (.*)$/.exec(line) ?? [];
    if (marks !== undefined) sections.push({ depth: marks.length, title, lines: [] });
    else sections.at(-1)?.lines.push(line);
  }
  return sections;
}

/** The anchor that GitHub generates for a heading. */
export function anchorOf(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

export interface Link {
  readonly text: string;
  /** The link's target file, without the anchor; empty for a link within the page. */
  readonly file: string;
  /** The link's anchor without the `#`; null if there is none. */
  readonly anchor: string | null;
}

/** Links to other files, or within the page; not those to other sites. */
export function linksOf(text: string): readonly Link[] {
  return [...proseOf(text).matchAll(/\[([^\]]*)\]\(([^)\s]*)\)/g)].flatMap(
    ([, words = '', to = '']) => {
      if (/^https?:/.test(to)) return [];
      const [file = '', anchor = null] = to.split('#');
      return [{ text: words.replaceAll(/\s+/g, ' '), file, anchor }];
    },
  );
}

/** The items of a bullet list, each with its continuation lines. */
export function bulletsOf(lines: readonly string[]): readonly string[] {
  const bullets: string[] = [];
  for (const line of lines) {
    if (line.startsWith('- ')) bullets.push(line.slice(2));
    else if (line.startsWith('  ') && bullets.length > 0)
      bullets.push(`${bullets.pop()} ${line.trim()}`);
  }
  return bullets;
}

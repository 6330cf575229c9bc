/** Edits docs/benchmarks.md and README.md. */

/** Replaces the section that has the same heading as the given one, or else adds it at the end. */
export function withSection(page: string, section: string): string {
  const heading = section.slice(0, section.indexOf('\n') + 1);
  const parts = page.split(/\n(?=## )/);
  const at = parts.findIndex((part) => part.startsWith(heading));
  return (at === -1 ? [...parts, section] : parts.with(at, section)).join('\n');
}

/**
 * Replaces the text between the lines `<!-- COMMAND -->` and `<!-- end -->`.
 *
 * @throws Error if the page lacks one of these markers
 */
export function withMarkedText(page: string, command: string, text: string): string {
  const [opening, closing] = [`<!-- ${command} -->\n`, '<!-- end -->\n'];
  const start = page.indexOf(opening);
  const end = page.indexOf(closing, start);
  if (start === -1 || end === -1)
    throw new Error(`the page lacks the markers ${opening.trim()} and ${closing.trim()}`);
  return `${page.slice(0, start)}${opening}\n${text}\n\n${page.slice(end)}`;
}

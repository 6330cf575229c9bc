/** Edits docs/benchmarks.md. */

/** Replaces the section that has the same heading as the given one, or else adds it at the end. */
export function withSection(page: string, section: string): string {
  const heading = section.slice(0, section.indexOf('\n') + 1);
  const parts = page.split(/\n(?=## )/);
  const at = parts.findIndex((part) => part.startsWith(heading));
  return (at === -1 ? [...parts, section] : parts.with(at, section)).join('\n');
}

/** Replaces the first commit and machine on the page, which are those of its introduction. */
export function withRun(page: string, run: string): string {
  return page.replace(/^- Commit: .*\n- Machine: .*$/m, () => run);
}

/** Selects an excerpt by the prefixes of its first and last lines. */

export interface Excerpt {
  /** The prefix of the first line, which must be unique; null to start at the beginning. */
  readonly from: string | null;
  /** The prefix of the last line (the first match from the start line on); null to continue to the end. */
  readonly to: string | null;
}

/** Returns the excerpt, including any lines indented under its last line. */
export function takeExcerpt(lines: readonly string[], part: Excerpt | null): readonly string[] {
  const { from, to } = part ?? { from: null, to: null };
  const start = from === null ? 0 : lineOf(lines, from);
  const last =
    to === null
      ? lines.length - 1
      : lines.findIndex((line, at) => at >= start && line.trimStart().startsWith(to));
  if (last < 0) throw new Error(`no line begins with "${to}" at or after the start line`);
  const depth = depthOf(lines[last] ?? '');
  const isBelow = (line: string): boolean => line.trim() !== '' && depthOf(line) > depth;
  let end = last + 1;
  while (end < lines.length && isBelow(lines[end] ?? '')) end++;
  return withoutMargin(withoutEmptyEnds(lines.slice(start, end)));
}

function lineOf(lines: readonly string[], prefix: string): number {
  const found = [...lines.keys()].filter((at) => lines[at]?.trimStart().startsWith(prefix));
  const [first, second] = found;
  if (first === undefined) throw new Error(`no line begins with "${prefix}"`);
  if (second !== undefined) {
    throw new Error(`${found.length} lines begin with "${prefix}": use a unique prefix`);
  }
  return first;
}

function depthOf(line: string): number {
  return line.length - line.trimStart().length;
}

function withoutEmptyEnds(lines: readonly string[]): readonly string[] {
  const first = lines.findIndex((line) => line !== '');
  const last = lines.findLastIndex((line) => line !== '');
  return first < 0 ? [] : lines.slice(first, last + 1);
}

function withoutMargin(lines: readonly string[]): readonly string[] {
  const margin = Math.min(...lines.filter((line) => line !== '').map(depthOf));
  return lines.map((line) => line.slice(margin));
}

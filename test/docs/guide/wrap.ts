/** Wraps text to the width of a page. */

export const widthMax = 100;

/** Wraps a long line with a deeper indent. The continuation of a comment remains a comment. */
export function fold(line: string): readonly string[] {
  if (line.length <= widthMax) return [line];
  const [label = ''] = /^ *(# )?/.exec(line) ?? [];
  const rows = wrap(line.slice(label.length), label.includes('#') ? label : `${label}    `);
  return rows.map((row, at) => (at > 0 ? row : `${label}${row.trimStart().replace(/^# /, '')}`));
}

/** Wraps text after a label, with a hanging indent of the label's width. */
export function wrap(text: string, label: string): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && label.length + last.length + 1 + word.length <= widthMax) {
      lines[lines.length - 1] = `${last} ${word}`;
    } else lines.push(word);
  }
  return lines.map(
    (line, at) => (at === 0 || label.startsWith('#') ? label : ' '.repeat(label.length)) + line,
  );
}

import { escapeControlsInLines } from '../common/escape-controls.ts';

/** Prints a line to stdout. Control characters are escaped, because the text may come from a node or a file. */
export function print(text: string): void {
  process.stdout.write(`${escapeControlsInLines(text)}\n`);
}

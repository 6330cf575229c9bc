/**
 * The generated blocks of a chapter. Each is a directive comment, followed by a fenced code block with its output.
 *
 *     <!-- scenario: guided/figure-8-d.txt from "crash n1" to "restart n1" -->
 *     ```text
 *     ...
 *     ```
 */

import type { Excerpt } from './excerpt.ts';
import type { Bug } from './scripts.ts';

export interface Block {
  /** The 1-based line number of the directive. */
  readonly line: number;
  /** The directive's kind, such as `scenario` or `play`. */
  readonly kind: string;
  /** The directive's argument, such as `guided/figure-8-d.txt`; empty if there is none. */
  readonly subject: string;
  readonly bug: Bug | null;
  /** The excerpt to show, or null for the whole output. */
  readonly part: Excerpt | null;
  /** The current contents of the fenced block. */
  readonly lines: readonly string[];
}

/** A directive in a chapter is invalid or has failed. */
export class GuideError extends Error {}

/** A piece of a chapter: literal text or a generated block. */
type Piece =
  | { readonly kind: 'text'; readonly lines: readonly string[] }
  | {
      readonly kind: 'block';
      readonly comment: string;
      readonly fence: string;
      readonly block: Block;
    };

const directivePattern =
  /^<!-- ([a-z]+)(?:: (.*?))?(?: with exhibit (\d+)( unjudged)?)?(?: from "([^"]+)")?(?: to "([^"]+)")? -->$/;

/**
 * The chapter with all its blocks regenerated.
 *
 * @param generate generates the lines of a block; it is called for the blocks in order
 * @throws GuideError naming file and line.
 */
export async function regenerateBlocks(
  path: string,
  text: string,
  generate: (block: Block) => Promise<readonly string[]>,
): Promise<string> {
  const lines: string[] = [];
  for (const piece of pieces(path, text)) {
    if (piece.kind === 'text') {
      lines.push(...piece.lines);
      continue;
    }
    const { comment, fence, block } = piece;
    try {
      lines.push(comment, fence, ...(await generate(block)), '```');
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new GuideError(`${path}:${block.line}: ${comment}\n  ${reason}`, { cause: error });
    }
  }
  return lines.join('\n');
}

/**
 * Parses a chapter's generated blocks.
 *
 * @throws GuideError if a directive is invalid or has no fenced block
 */
export function blocksOf(path: string, text: string): readonly Block[] {
  return pieces(path, text).flatMap((piece) => (piece.kind === 'block' ? [piece.block] : []));
}

function pieces(path: string, text: string): readonly Piece[] {
  const rows = text.split('\n');
  const found: Piece[] = [];
  for (let at = 0; at < rows.length; at++) {
    const row = rows[at] ?? '';
    if (!row.startsWith('<!--')) {
      found.push({ kind: 'text', lines: [row] });
      continue;
    }
    const location = `${path}:${at + 1}`;
    const end = rows.indexOf('```', at + 2);
    const fence = rows[at + 1] ?? '';
    if (!/^```[a-z]+$/.test(fence) || end < 0) {
      throw new GuideError(
        `${location}: the directive must be followed by a block of code with a language tag:\n${row}`,
      );
    }
    const block = { ...parseComment(location, row), line: at + 1, lines: rows.slice(at + 2, end) };
    found.push({ kind: 'block', comment: row, fence, block });
    at = end;
  }
  return found;
}

function parseComment(location: string, row: string): Omit<Block, 'line' | 'lines'> {
  const [, kind, subject = '', exhibit, unjudged, from, to] = directivePattern.exec(row) ?? [];
  if (kind === undefined) throw new GuideError(`${location}: invalid guide directive: ${row}`);
  return {
    kind,
    subject,
    bug:
      exhibit === undefined ? null : { exhibit: Number(exhibit), isJudged: unjudged === undefined },
    part: from === undefined && to === undefined ? null : { from: from ?? null, to: to ?? null },
  };
}

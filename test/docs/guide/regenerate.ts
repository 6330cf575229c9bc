/** Regenerates the blocks of a chapter. `BlockGenerator` lists the kinds of blocks. */

import { readFileSync } from 'node:fs';
import { scenarioFile } from '../../scenarios/collection.ts';
import { type Block, regenerateBlocks } from './blocks.ts';
import type { Chapter } from './chapter.ts';
import { Shell } from './commands.ts';
import { compare } from './comparison.ts';
import { definitionOf } from './definition.ts';
import { takeExcerpt } from './excerpt.ts';
import { type Bug, playScript } from './scripts.ts';
import { detectionsOf, diffOf, seededBugOf } from './seeded-bugs.ts';
import { fold } from './wrap.ts';

type Lines = readonly string[];

/**
 * Returns a chapter's text with all its generated blocks updated.
 *
 * @throws GuideError if generating a block fails
 */
export async function regenerate({ path, text }: Chapter): Promise<string> {
  const generator = new BlockGenerator();
  try {
    return await regenerateBlocks(path, text, async (block) => {
      const lines = takeExcerpt(await generator.generate(block), partOf(block));
      return block.kind === 'exhibit' ? lines : withoutStars(lines).flatMap(fold);
    });
  } finally {
    generator.close();
  }
}

/** Strips the leading `*` from an excerpt of a doc comment. */
function withoutStars(lines: Lines): Lines {
  const isInside = lines.every((line) => line.startsWith('*') && line !== '*/');
  return isInside ? lines.map((line) => line.slice(2)) : lines;
}

/**
 * Returns the excerpt that a block selects. Inline scripts and command lists cannot be excerpted, because the block is
 * also their input, and the omitted lines would be lost.
 */
function partOf({ kind, part }: Block): Block['part'] {
  if (part !== null && (kind === 'play' || kind === 'commands')) {
    throw new Error('"from" and "to" cannot be used with inline scripts or commands');
  }
  return part;
}

/** Generates the blocks of one chapter. It keeps state, because a block may continue an earlier one. */
class BlockGenerator {
  /** The chapter's current inline script, up to this block. */
  #script: Lines = [];
  #shell: Shell | null = null;

  async generate(block: Block): Promise<Lines> {
    const { kind, subject, bug } = block;
    switch (kind) {
      case 'scenario':
        return scenario(subject, bug);
      case 'play':
        return this.#play(block);
      case 'replay':
        return playScript(this.#script, bug);
      case 'code': {
        const [file = '', name = ''] = subject.split(' ');
        return definitionOf(file, name);
      }
      case 'commands':
        this.#shell ??= new Shell();
        return this.#shell.run(block.lines);
      case 'exhibit':
        return diffOf(seededBugOf(Number(subject)));
      case 'caught':
        return detectionsOf(seededBugOf(Number(subject)));
      case 'compare':
        return compare(block.lines);
      default:
        throw new Error(
          `unknown block kind "${kind}"; known: scenario play replay code commands exhibit caught compare`,
        );
    }
  }

  /** `play` starts a new scenario, and `play: on` continues the last one. */
  async #play({ subject, bug, lines }: Block): Promise<Lines> {
    if (subject !== '' && subject !== 'on')
      throw new Error(`unknown directive "play: ${subject}"; expected "play" or "play: on"`);
    const written = lines.filter((line) => !line.startsWith(' '));
    const before = subject === 'on' ? this.#script : [];
    this.#script = [...before, ...written];
    const played = await playScript(this.#script, bug);
    return played.slice(startOfLast(played, before.length));
  }

  close(): void {
    this.#shell?.close();
  }
}

/** The position in the output after the first `count` script lines and their traces. */
function startOfLast(played: Lines, count: number): number {
  let seen = 0;
  const start = played.findIndex((line) => !line.startsWith(' ') && seen++ === count);
  return start < 0 ? played.length : start;
}

/** Returns the checked-in trace, which another test verifies, or reruns the scenario with a seeded bug. */
function scenario(path: string, bug: Bug | null): Lines | Promise<Lines> {
  const lines = readFileSync(scenarioFile(path), 'utf8').trimEnd().split('\n');
  return bug === null ? lines : playScript(lines, bug);
}

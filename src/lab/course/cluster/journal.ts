/** All that has happened in a run, and the choice of the few happenings that explain a failure. */

import type { Message } from '../program.ts';
import type { Happening, Mistake } from '../stage.ts';

/** A line that a node or a client has written. */
export interface Line {
  readonly kind: 'message';
  readonly atMs: number;
  readonly message: Message;
  /** Null while it has not arrived. */
  arrivesMs: number | null;
}

/** A mistake, and the lines that prove it. It is thrown to end the run. */
export class Breach extends Error {
  readonly mistake: Mistake;
  readonly evidence: readonly Line[];

  constructor(mistake: Mistake, evidence: readonly Line[]) {
    super(mistake.message);
    this.mistake = mistake;
    this.evidence = evidence;
  }
}

const maxEvidence = 16;
const maxBackground = 20;

export class Journal {
  readonly #happenings: Happening[] = [];
  /** Faults and elections, which every story tells. */
  readonly #background: Happening[] = [];

  line(atMs: number, message: Message): Line {
    const line: Line = { kind: 'message', atMs, message, arrivesMs: null };
    this.#happenings.push(line);
    return line;
  }

  /** A second arrival becomes a line of its own, so that a story can show the duplicate. */
  arrive(line: Line, atMs: number): void {
    if (line.arrivesMs === null) line.arrivesMs = atMs;
    else
      this.#happenings.splice(this.#happenings.lastIndexOf(line) + 1, 0, {
        ...line,
        arrivesMs: atMs,
      });
  }

  /** The lines that have reached a node and match, in the order of their arrival. */
  arrivals(node: string, matches: (line: Line) => boolean = () => true): Line[] {
    return this.lines(
      (it) => it.message.dest === node && it.arrivesMs !== null && matches(it),
    ).sort((a, b) => Number(a.arrivesMs) - Number(b.arrivesMs));
  }

  event(happening: Happening): void {
    this.#happenings.push(happening);
    this.#background.push(happening);
  }

  /** The lines so far that match, in order. */
  lines(matches: (line: Line) => boolean): Line[] {
    return this.#happenings.filter((it): it is Line => it.kind === 'message' && matches(it));
  }

  /** The evidence among the latest faults and elections. */
  story(evidence: readonly Line[]): Happening[] {
    const background = this.#background.slice(-maxBackground);
    const told = new Set([...background, ...evidence.slice(-maxEvidence)]);
    const story = this.#happenings.filter((it) => told.has(it));
    const [first] = this.#background;
    if (first === undefined || told.has(first)) return story;
    const text = `${this.#background.length - maxBackground} earlier faults and elections are left out`;
    return [{ kind: 'remark', atMs: 0, text }, ...story];
  }
}
